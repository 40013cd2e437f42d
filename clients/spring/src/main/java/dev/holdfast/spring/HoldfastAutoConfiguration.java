package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import java.net.URI;
import java.util.Map;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Creates a {@link Holdfast}, and the beans that connect it to Spring. It does nothing unless {@code holdfast.url} is
 * set. In a pod with a sidecar, the environment variable {@code HOLDFAST_URL} sets it.
 */
@AutoConfiguration
public class HoldfastAutoConfiguration {

    /** Has no condition, because Spring AOT evaluates conditions in the build, where {@code HOLDFAST_URL} is not set. */
    @Bean
    MissingBeans holdfastMissingBeans(ApplicationContext application) {
        return new MissingBeans(application);
    }

    @Bean
    @ConditionalOnProperty("holdfast.url")
    @ConditionalOnMissingBean
    Holdfast holdfast(@Value("${holdfast.url}") URI url) {
        return Holdfast.connect(url);
    }

    /** Creates a LockRegistry if {@code holdfast.lock} names a DistributedLock of mode Mutex. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    @ConditionalOnProperty({"holdfast.url", "holdfast.lock"})
    static class Locks {

        @Bean
        @ConditionalOnMissingBean(LockRegistry.class)
        HoldfastLockRegistry holdfastLockRegistry(Holdfast holdfast, @Value("${holdfast.lock}") String lock) {
            return new HoldfastLockRegistry(holdfast, lock);
        }
    }

    /** Publishes leadership events if {@code holdfast.leader} names a DistributedLock of mode Leader. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    @ConditionalOnProperty({"holdfast.url", "holdfast.leader"})
    static class Election {

        @Bean
        @ConditionalOnMissingBean
        HoldfastLeaderInitiator holdfastLeaderInitiator(
                Holdfast holdfast, @Value("${holdfast.leader}") String lock, ApplicationEventPublisher events) {
            return new HoldfastLeaderInitiator(holdfast, lock, events);
        }
    }

    /** Shows the state of each lock. Health is down if the sidecar does not answer, or if too few Redis nodes vote. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
    @ConditionalOnProperty("holdfast.url")
    @ConditionalOnProperty(name = "management.health.holdfast.enabled", matchIfMissing = true)
    static class HealthOfBoot3 {

        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.actuate.health.HealthIndicator holdfastHealthIndicator(Holdfast holdfast) {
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
    @ConditionalOnProperty("holdfast.url")
    @ConditionalOnProperty(name = "management.health.holdfast.enabled", matchIfMissing = true)
    static class HealthOfBoot4 {

        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.health.contributor.HealthIndicator holdfastHealthIndicator(Holdfast holdfast) {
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
