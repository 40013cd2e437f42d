/*
 * The starter for Spring Boot.
 *
 * Earlier releases of this jar were automatic modules, which let applications read all other automatic modules. For
 * compatibility, the module keeps that name, stays open to reflection, and transitively requires Holdfast's modules and
 * one of Spring's.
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
