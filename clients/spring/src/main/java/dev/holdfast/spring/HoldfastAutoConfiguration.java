package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.shedlock.HoldfastLockProvider;
import java.net.URI;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockProvider;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationEventPublisher;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Conditional;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportRuntimeHints;
import org.springframework.core.env.Environment;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Auto-configures a {@link Holdfast} client and its Spring integrations. It is activated by the property
 * {@code holdfast.url}, or by a bean that is an {@link InMemoryLocks} or a client from {@link InMemoryLocks#pod}. In a
 * pod with a sidecar, the environment variable {@code HOLDFAST_URL} sets the property.
 *
 * <p>A Spring AOT build defines all beans. Those whose properties are not set at startup are then null.
 */
@AutoConfiguration
@Import(GuardConfiguration.class)
public class HoldfastAutoConfiguration {

    @Bean
    IgnoredPropertyWarnings holdfastMissingBeans(
            ApplicationContext application, GuardedMethodRegistry guardedMethodRegistry, JoinedElections elections) {
        return new IgnoredPropertyWarnings(application, guardedMethodRegistry, elections);
    }

    @Bean
    KeyWorkShutdown holdfastKeyWorkShutdown(ObjectProvider<Holdfast> clients) {
        return new KeyWorkShutdown(clients);
    }

    @Bean
    LockConfigurationCheck holdfastLockCheck(
            ObjectProvider<Holdfast> clients,
            Environment environment,
            GuardedMethodRegistry guardedMethodRegistry,
            JoinedElections elections) {
        return new LockConfigurationCheck(clients, environment, guardedMethodRegistry, elections);
    }

    @Bean
    @ConditionalOnSettings(StarterProperties.SIDECAR_URL_PROPERTY)
    @ConditionalOnMissingBean
    @Nullable
    Holdfast holdfast(Environment environment, ObjectProvider<InMemoryLocks> inMemory) {
        InMemoryLocks locks = inMemory.getIfAvailable();
        return locks != null
                ? locks.pod()
                : StarterProperties.read(environment, StarterProperties.SIDECAR_URL_PROPERTY)
                        .map(url -> Holdfast.connect(URI.create(url)))
                        .orElse(null);
    }

    /**
     * Returns the lock name that a property contains. Empty if the property is not set, or if the starter's properties
     * have no effect (see {@link StarterProperties#isStarterEnabled}).
     */
    private static Optional<String> configuredLockName(
            @Nullable Holdfast holdfast, Environment environment, String property) {
        return StarterProperties.isStarterEnabled(environment, holdfast)
                ? StarterProperties.read(environment, property)
                : Optional.empty();
    }

    /** Keeps keys from being released before the commit of a transaction. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(TransactionSynchronizationManager.class)
    static class TransactionBeans {

        @Bean
        static SpringTransactions holdfastTransactions() {
            return new SpringTransactions();
        }
    }

    /**
     * Adds the tracking of {@code @Async} listeners that every {@link HoldfastLeaderInitiator} uses, including one that
     * the application declares itself.
     */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    @ImportRuntimeHints(TermEventPublisher.ReflectionRuntimeHints.class)
    static class ListenerBeans {

        @Bean
        static AsyncListenerTracker holdfastAsyncListeners() {
            return new AsyncListenerTracker();
        }

        @Bean
        SmartInitializingSingleton holdfastListenerCheck(
                AsyncListenerTracker tracker, ObjectProvider<HoldfastLeaderInitiator> initiators) {
            return () -> tracker.rejectUnawaitedListeners(initiators);
        }
    }

    /**
     * Creates a ShedLock provider if {@code holdfast.shedlock} names a DistributedLock of mode Mutex and the
     * application has no provider of its own.
     */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    @ConditionalOnSettings({StarterProperties.SIDECAR_URL_PROPERTY, StarterProperties.SHEDLOCK_LOCK_NAME_PROPERTY})
    static class ShedLockBeans {

        @Bean
        @ConditionalOnMissingBean(LockProvider.class)
        @Nullable
        HoldfastLockProvider holdfastLockProvider(
                @Autowired(required = false) @Nullable Holdfast holdfast, Environment environment) {
            Optional<String> lock =
                    configuredLockName(holdfast, environment, StarterProperties.SHEDLOCK_LOCK_NAME_PROPERTY);
            return holdfast == null || lock.isEmpty() ? null : new HoldfastLockProvider(holdfast, lock.get());
        }
    }

    /**
     * Makes each ShedLock {@code LockProvider} of the application take a Holdfast lock in addition to its own. It
     * applies if {@code holdfast.shedlock-migration} names a DistributedLock of mode Mutex.
     */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockProvider.class)
    @ConditionalOnSettings({StarterProperties.SIDECAR_URL_PROPERTY, StarterProperties.SHEDLOCK_MIGRATION_PROPERTY})
    static class ShedLockMigrationBeans {

        @Bean
        static ShedLockMigration holdfastShedLockMigration(ApplicationContext application) {
            return new ShedLockMigration(application);
        }
    }

    /** Creates a LockRegistry if {@code holdfast.lock} names a DistributedLock of mode Mutex. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    @ConditionalOnSettings({StarterProperties.SIDECAR_URL_PROPERTY, StarterProperties.MUTEX_LOCK_NAME_PROPERTY})
    @ImportRuntimeHints(DistributedLockAdapter.ProxyRuntimeHints.class)
    static class LockBeans {

        @Bean
        @ConditionalOnMissingBean(LockRegistry.class)
        @Nullable
        HoldfastLockRegistry holdfastLockRegistry(
                @Autowired(required = false) @Nullable Holdfast holdfast, Environment environment) {
            Optional<String> lock =
                    configuredLockName(holdfast, environment, StarterProperties.MUTEX_LOCK_NAME_PROPERTY);
            return holdfast == null || lock.isEmpty() ? null : new HoldfastLockRegistry(holdfast, lock.get());
        }
    }

    /** Publishes leadership events if {@code holdfast.leader} names a DistributedLock of mode Leader. */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(LockRegistry.class)
    @ConditionalOnSettings({StarterProperties.SIDECAR_URL_PROPERTY, StarterProperties.LEADER_LOCK_NAME_PROPERTY})
    static class ElectionBeans {

        @Bean
        @ConditionalOnMissingBean
        @Nullable
        HoldfastLeaderInitiator holdfastLeaderInitiator(
                @Autowired(required = false) @Nullable Holdfast holdfast,
                Environment environment,
                ApplicationEventPublisher events) {
            Optional<String> lock =
                    configuredLockName(holdfast, environment, StarterProperties.LEADER_LOCK_NAME_PROPERTY);
            return holdfast == null || lock.isEmpty()
                    ? null
                    : new HoldfastLeaderInitiator(holdfast, lock.get(), events);
        }
    }

    /**
     * Creates the health indicator for Spring Boot 3, which shows the state of each lock. It is down if the sidecar
     * does not respond or lacks a lock, or if the Redis nodes have no quorum.
     */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
    @ConditionalOnSettings(StarterProperties.SIDECAR_URL_PROPERTY)
    @Conditional(HealthIsEnabled.class)
    static class HealthOfBoot3 {

        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.actuate.health.@Nullable HealthIndicator holdfastHealthIndicator(
                @Autowired(required = false) @Nullable Holdfast holdfast,
                Environment environment,
                LockConfigurationCheck locks) {
            if (holdfast == null || !StarterProperties.isStarterEnabled(environment, holdfast)) {
                return null;
            }
            return () -> {
                try {
                    LockConfigurationCheck.HealthResult result = locks.checkHealth(holdfast);
                    return (result.isUp()
                                    ? org.springframework.boot.actuate.health.Health.up()
                                    : org.springframework.boot.actuate.health.Health.down())
                            .withDetails(result.details())
                            .build();
                } catch (HoldfastException e) {
                    return org.springframework.boot.actuate.health.Health.down(e)
                            .build();
                }
            };
        }
    }

    /**
     * Creates the health indicator for Spring Boot 4, which has the health types in a different package than Boot 3.
     */
    @Configuration(proxyBeanMethods = false)
    @ConditionalOnClass(org.springframework.boot.health.contributor.HealthIndicator.class)
    @ConditionalOnSettings(StarterProperties.SIDECAR_URL_PROPERTY)
    @Conditional(HealthIsEnabled.class)
    static class HealthOfBoot4 {

        @Bean
        @ConditionalOnMissingBean(name = "holdfastHealthIndicator")
        org.springframework.boot.health.contributor.@Nullable HealthIndicator holdfastHealthIndicator(
                @Autowired(required = false) @Nullable Holdfast holdfast,
                Environment environment,
                LockConfigurationCheck locks) {
            if (holdfast == null || !StarterProperties.isStarterEnabled(environment, holdfast)) {
                return null;
            }
            return () -> {
                try {
                    LockConfigurationCheck.HealthResult result = locks.checkHealth(holdfast);
                    return (result.isUp()
                                    ? org.springframework.boot.health.contributor.Health.up()
                                    : org.springframework.boot.health.contributor.Health.down())
                            .withDetails(result.details())
                            .build();
                } catch (HoldfastException e) {
                    return org.springframework.boot.health.contributor.Health.down(e)
                            .build();
                }
            };
        }
    }
}
