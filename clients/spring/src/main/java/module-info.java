/*
 * The starter for Spring Boot.
 *
 * The module transitively requires Holdfast's modules and one of Spring's automatic modules, so that an application
 * that requires only the starter can read all of them.
 */
@SuppressWarnings("requires-transitive-automatic")
module holdfast.spring.boot.starter {
    requires transitive holdfast.client;
    requires transitive holdfast.jdbc;
    requires transitive spring.boot.autoconfigure;
    requires spring.aop;
    requires spring.beans;
    requires spring.boot;
    requires spring.context;
    requires spring.core;
    requires spring.expression;
    requires static com.fasterxml.jackson.annotation;
    requires static holdfast.shedlock;
    requires static jakarta.persistence;
    requires static net.javacrumbs.shedlock.core;
    requires static org.hibernate.orm.core;
    requires static org.jspecify;
    requires static spring.boot.actuator;
    requires static spring.boot.health;
    requires static spring.integration.core;
    requires static spring.orm;
    requires static spring.tx;

    exports dev.holdfast.spring;

    // Spring calls the package-private constructors and bean methods by reflection.
    opens dev.holdfast.spring to
            spring.core;
}
