package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import java.net.URI;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.core.env.Environment;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Creates a {@link Holdfast}, and the beans that connect it to Spring. It does nothing unless {@code holdfast.url} is
 * set. In a pod with a sidecar, the environment variable {@code HOLDFAST_URL} sets it.
 *
 * <p>A build with Spring AOT defines all beans. At the start, those whose properties are not set are null.
 */
@AutoConfiguration
public class HoldfastAutoConfiguration {

    @Bean
    MissingBeans holdfastMissingBeans(ApplicationContext application) {
        return new MissingBeans(application);
    }

    @Bean
    @ConditionalOnSettings(StarterProperties.URL)
    @ConditionalOnMissingBean
    @Nullable
    Holdfast holdfast(Environment environment) {
        return StarterProperties.read(environment, StarterProperties.URL)
                .map(url -> Holdfast.connect(URI.create(url)))
                .orElse(null);
    }

    /** Returns the lock that a property names, if the application has a sidecar. */
    private static Optional<String> lockOf(Environment environment, String property) {
        return StarterProperties.read(environment, StarterProperties.URL)
                .flatMap(url -> StarterProperties.read(environment, property));
    }

    /** Creates a LockRegistry if {@code holdfast.lock} names a DistributedLock of mode Mutex. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    @ConditionalOnSettings({StarterProperties.URL, StarterProperties.LOCK})
    @ImportRuntimeHints(DistributedLocks.Hints.class)
    static class LockBeans {

        @Bean
        @ConditionalOnMissingBean(LockRegistry.class)
        @Nullable
        HoldfastLockRegistry holdfastLockRegistry(
                @Autowired(required = false) @Nullable Holdfast holdfast, Environment environment) {
            Optional<String> lock = lockOf(environment, StarterProperties.LOCK);
            return holdfast == null || lock.isEmpty() ? null : new HoldfastLockRegistry(holdfast, lock.get());
        }
    }

    /** Publishes leadership events if {@code holdfast.leader} names a DistributedLock of mode Leader. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    @ConditionalOnSettings({StarterProperties.URL, StarterProperties.LEADER})
    static class ElectionBeans {

        @Bean
        @ConditionalOnMissingBean
        @Nullable
        HoldfastLeaderInitiator holdfastLeaderInitiator(
                @Autowired(required = false) @Nullable Holdfast holdfast,
                Environment environment,
                ApplicationEventPublisher events) {
            Optional<String> lock = lockOf(environment, StarterProperties.LEADER);
            return holdfast == null || lock.isEmpty()
                    ? null
                    : new HoldfastLeaderInitiator(holdfast, lock.get(), events);
        }
    }

    /** Shows the state of each lock. Health is down if the sidecar does not answer, or if too few Redis nodes vote. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
    @ConditionalOnSettings(StarterProperties.URL)
    @Conditional(HealthIsEnabled.class)
    static class HealthOfBoot3 {

        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.actuate.health.@Nullable HealthIndicator holdfastHealthIndicator(
                @Autowired(required = false) @Nullable Holdfast holdfast, Environment environment) {
            if (holdfast == null
                    || StarterProperties.read(environment, StarterProperties.URL)
                            .isEmpty()) {
                return null;
            }
            return () -> {
                try {
                    Map<String, String> states = holdfast.states();
                    boolean isUp = !states.containsValue("NoQuorum");
                    return (isUp
                                    ? org.springframework.boot.actuate.health.Health.up()
                                    : org.springframework.boot.actuate.health.Health.down())
                            .withDetails(states)
                            .build();
                } catch (HoldfastException e) {
                    return org.springframework.boot.actuate.health.Health.down(e)
                            .build();
                }
            };
        }
    }

    /** Does the same for Spring Boot 4, which has these types in another package. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.health.contributor.HealthIndicator.class)
    @ConditionalOnSettings(StarterProperties.URL)
    @Conditional(HealthIsEnabled.class)
    static class HealthOfBoot4 {

        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.health.contributor.@Nullable HealthIndicator holdfastHealthIndicator(
                @Autowired(required = false) @Nullable Holdfast holdfast, Environment environment) {
            if (holdfast == null
                    || StarterProperties.read(environment, StarterProperties.URL)
                            .isEmpty()) {
                return null;
            }
            return () -> {
                try {
                    Map<String, String> states = holdfast.states();
                    boolean isUp = !states.containsValue("NoQuorum");
                    return (isUp
                                    ? org.springframework.boot.health.contributor.Health.up()
                                    : org.springframework.boot.health.contributor.Health.down())
                            .withDetails(states)
                            .build();
                } catch (HoldfastException e) {
                    return org.springframework.boot.health.contributor.Health.down(e)
                            .build();
                }
            };
        }
    }
}
