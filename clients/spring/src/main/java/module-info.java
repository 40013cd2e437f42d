/*
 * The starter for Spring Boot.
 *
 * Released programs know this jar as an automatic module, which let them read all other automatic ones. So it keeps that
 * name, is open to reflection, and passes on Holdfast's modules and one of Spring's.
 */
@SuppressWarnings("requires-transitive-automatic")
open module holdfast.spring.boot.starter {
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
}
