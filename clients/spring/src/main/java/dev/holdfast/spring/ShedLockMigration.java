package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.shedlock.HoldfastLockProvider;
import dev.holdfast.shedlock.MigratingLockProvider;
import java.util.Map;
import java.util.Optional;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.context.ApplicationContext;

/**
 * Makes each {@link LockProvider} bean of the application also take Holdfast's lock, if
 * {@code holdfast.shedlock-migration} is set. It replaces the beans instead of adding a primary one, so a task takes
 * both locks whether ShedLock selects its provider by type, by {@code @Primary}, or by the name in
 * {@code @LockProviderToUse}. Thread-safe.
 */
final class ShedLockMigration implements BeanPostProcessor, SmartInitializingSingleton {

    private final ApplicationContext applicationContext;

    /**
     * Set while a thread is inside a wrapped provider. One provider bean may delegate to another, which must not take
     * Holdfast's lock a second time.
     */
    private final ThreadLocal<Boolean> isInsideWrappedProvider = new ThreadLocal<>();

    ShedLockMigration(ApplicationContext applicationContext) {
        this.applicationContext = applicationContext;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof LockProvider previousProvider && !usesHoldfast(previousProvider)) {
            Optional<HoldfastLockProvider> holdfast = holdfastProviderIfMigrationIsConfigured();
            if (holdfast.isPresent()) {
                return new MigratingProviderWrapper(
                        new MigratingLockProvider(holdfast.get(), previousProvider), previousProvider);
            }
        }
        return bean;
    }

    /**
     * Fails the startup if {@code holdfast.shedlock-migration} is set, but a task would not take both Holdfast's lock
     * and the previous provider's, or if {@code holdfast.shedlock} names a different lock.
     */
    @Override
    public void afterSingletonsInstantiated() {
        if (holdfastProviderIfMigrationIsConfigured().isEmpty()) {
            return;
        }
        Optional<String> finalLock = readProperty(StarterProperties.SHEDLOCK_LOCK_NAME_PROPERTY);
        if (finalLock.isPresent() && !finalLock.equals(readProperty(StarterProperties.SHEDLOCK_MIGRATION_PROPERTY))) {
            throw new IllegalStateException(
                    "holdfast.shedlock and holdfast.shedlock-migration name different locks; name the same lock in both steps");
        }
        Map<String, LockProvider> providers = applicationContext.getBeansOfType(LockProvider.class);
        providers.forEach((name, provider) -> {
            if (!usesHoldfast(provider)) {
                throw new IllegalStateException("holdfast.shedlock-migration cannot add Holdfast's lock to the bean "
                        + name + ", which was created too early or is replaced later; wrap it in a"
                        + " MigratingLockProvider yourself");
            }
        });
        if (providers.values().stream().allMatch(HoldfastLockProvider.class::isInstance)) {
            throw new IllegalStateException("holdfast.shedlock-migration needs the LockProvider bean that Holdfast"
                    + " replaces; keep that bean, or set holdfast.shedlock instead if no pod uses it any more");
        }
    }

    private static boolean usesHoldfast(LockProvider provider) {
        return provider instanceof HoldfastLockProvider
                || provider instanceof MigratingLockProvider
                || provider instanceof MigratingProviderWrapper;
    }

    /**
     * Returns a provider for the lock that {@code holdfast.shedlock-migration} names. Empty if that property is not
     * set, or the starter is disabled. This post-processor can exist in those cases too, because a Spring AOT build
     * always includes it.
     */
    private Optional<HoldfastLockProvider> holdfastProviderIfMigrationIsConfigured() {
        return readProperty(StarterProperties.SHEDLOCK_MIGRATION_PROPERTY)
                .flatMap(lock -> Optional.ofNullable(applicationContext
                                .getBeanProvider(Holdfast.class)
                                .getIfAvailable())
                        .filter(holdfast ->
                                StarterProperties.isStarterEnabled(applicationContext.getEnvironment(), holdfast))
                        .map(holdfast -> new HoldfastLockProvider(holdfast, lock)));
    }

    private Optional<String> readProperty(String property) {
        return StarterProperties.read(applicationContext.getEnvironment(), property);
    }

    /**
     * Wraps one of the application's ShedLock providers, so that a task takes both Holdfast's lock and that provider's
     * lock. If another wrapper delegates to this one, this one takes only the provider's lock, because the outer
     * wrapper takes Holdfast's.
     */
    private final class MigratingProviderWrapper implements ExtensibleLockProvider {

        private final LockProvider migratingProvider;
        private final LockProvider previousProvider;

        MigratingProviderWrapper(LockProvider migratingProvider, LockProvider previousProvider) {
            this.migratingProvider = migratingProvider;
            this.previousProvider = previousProvider;
        }

        @Override
        public Optional<SimpleLock> lock(LockConfiguration config) {
            if (isInsideWrappedProvider.get() != null) {
                return previousProvider.lock(config);
            }
            isInsideWrappedProvider.set(true);
            try {
                return migratingProvider.lock(config);
            } finally {
                isInsideWrappedProvider.remove();
            }
        }
    }
}
