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
 * Makes each {@link LockProvider} bean of the application also take Holdfast's lock, if {@code holdfast.shedlock-migration}
 * is set. It replaces the beans instead of adding a primary one, so ShedLock finds both locks by type, by {@code @Primary},
 * and by the name in {@code @LockProviderToUse}. Thread-safe.
 */
final class ShedLockMigration implements BeanPostProcessor, SmartInitializingSingleton {

    private final ApplicationContext application;

    /**
     * Set while a thread is inside a wrapped provider. One provider bean may delegate to another, which must not take
     * Holdfast's lock a second time.
     */
    private final ThreadLocal<Boolean> isLocking = new ThreadLocal<>();

    ShedLockMigration(ApplicationContext application) {
        this.application = application;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        if (bean instanceof LockProvider previous && !usesHoldfast(previous)) {
            Optional<HoldfastLockProvider> holdfast = holdfastProvider();
            if (holdfast.isPresent()) {
                return new Replacement(new MigratingLockProvider(holdfast.get(), previous), previous);
            }
        }
        return bean;
    }

    /** Fails the startup if a task would take only one of the locks, although the property promises both. */
    @Override
    public void afterSingletonsInstantiated() {
        if (holdfastProvider().isEmpty()) {
            return;
        }
        Optional<String> finalLock = read(StarterProperties.SHEDLOCK);
        if (finalLock.isPresent() && !finalLock.equals(read(StarterProperties.SHEDLOCK_MIGRATION))) {
            throw new IllegalStateException(
                    "holdfast.shedlock and holdfast.shedlock-migration name different locks; name the same lock in both steps");
        }
        Map<String, LockProvider> providers = application.getBeansOfType(LockProvider.class);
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
                || provider instanceof Replacement;
    }

    /**
     * Returns a provider for the migration lock, or empty if migration is not configured. That can happen because a
     * Spring AOT build always includes this bean.
     */
    private Optional<HoldfastLockProvider> holdfastProvider() {
        return read(StarterProperties.SHEDLOCK_MIGRATION)
                .flatMap(lock -> Optional.ofNullable(
                                application.getBeanProvider(Holdfast.class).getIfAvailable())
                        .filter(holdfast -> StarterProperties.isOn(application.getEnvironment(), holdfast))
                        .map(holdfast -> new HoldfastLockProvider(holdfast, lock)));
    }

    private Optional<String> read(String property) {
        return StarterProperties.read(application.getEnvironment(), property);
    }

    /** Wraps one provider bean. It takes both locks, or only the previous one when called from another wrapped bean. */
    private final class Replacement implements ExtensibleLockProvider {

        private final LockProvider both;
        private final LockProvider previous;

        Replacement(LockProvider both, LockProvider previous) {
            this.both = both;
            this.previous = previous;
        }

        @Override
        public Optional<SimpleLock> lock(LockConfiguration terms) {
            if (isLocking.get() != null) {
                return previous.lock(terms);
            }
            isLocking.set(true);
            try {
                return both.lock(terms);
            } finally {
                isLocking.remove();
            }
        }
    }
}
