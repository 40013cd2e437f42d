package dev.holdfast.shedlock;

import dev.holdfast.client.Quoting;
import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.KeepAliveLockProvider;
import net.javacrumbs.shedlock.support.LockException;

/**
 * A lock provider for migrations, which runs a task only while it holds both Holdfast's lock and the lock of the
 * application's previous provider. Deploy it as an intermediate step between the previous provider and
 * {@link HoldfastLockProvider}, in either direction, so that any two pods that run at the same time have a lock in
 * common. Thread-safe if the previous provider is.
 *
 * <p>Every pod takes Holdfast's lock first, so two pods never end up with one lock each. {@code lockAtLeastFor} is
 * applied to Holdfast's lock only once both are held, so that lock is released immediately if the previous provider
 * refuses or throws.
 */
public final class MigratingLockProvider implements ExtensibleLockProvider {

    /**
     * The minimum time for which Holdfast's lock is held while the previous provider acquires its lock, even if
     * {@code lockAtMostFor} is shorter. Connection pools commonly wait 30 s for a connection.
     */
    private static final Duration MIN_HOLD_TIME_WHILE_AWAITING_PREVIOUS_PROVIDER = Duration.ofMinutes(1);

    private static final Duration UNLIMITED_LOCK_DURATION = Duration.ofDays(36_500);

    private final HoldfastLockProvider holdfastProvider;
    private final LockProvider previousProvider;

    /**
     * Creates a provider that takes both locks.
     *
     * @param previous the provider that the application has used so far. It must not itself take Holdfast's lock. Locks
     *     can be extended only if its locks can.
     * @throws IllegalArgumentException if {@code previous} is one of Holdfast's providers
     */
    public MigratingLockProvider(HoldfastLockProvider holdfast, LockProvider previous) {
        if (previous instanceof HoldfastLockProvider || previous instanceof MigratingLockProvider) {
            throw new IllegalArgumentException(
                    "the previous provider already uses Holdfast; pass the provider that Holdfast replaces");
        }
        this.holdfastProvider = holdfast;
        this.previousProvider = previous;
    }

    /**
     * Returns both locks as one, or empty if either is held elsewhere.
     *
     * @throws LockException as {@link HoldfastLockProvider#lock} does. Exceptions of the previous provider pass
     *     through. In both cases, neither lock stays held.
     */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration terms) {
        HoldfastLockProvider.requireSupportedLockAtLeastFor(terms);
        Duration atMost = holdfastLockAtMostFor(terms);
        Optional<SimpleLock> provisional = holdfastProvider.lock(new LockConfiguration(
                ClockProvider.now(),
                terms.getName(),
                atMost.compareTo(MIN_HOLD_TIME_WHILE_AWAITING_PREVIOUS_PROVIDER) > 0
                        ? atMost
                        : MIN_HOLD_TIME_WHILE_AWAITING_PREVIOUS_PROVIDER,
                Duration.ZERO));
        if (provisional.isEmpty()) {
            return Optional.empty();
        }
        Optional<SimpleLock> lockOfPreviousProvider = Optional.empty();
        try {
            lockOfPreviousProvider = previousProvider.lock(terms);
        } finally {
            if (lockOfPreviousProvider.isEmpty()) {
                provisional.get().unlock();
            }
        }
        if (lockOfPreviousProvider.isEmpty()) {
            return Optional.empty();
        }
        // Extend Holdfast's lock to restart its lockAtMostFor and lockAtLeastFor timers. Both timers then start later
        // than those of the previous provider's lock, so Holdfast's lock is the last to become free.
        Optional<SimpleLock> holdfastLock = provisional.get().extend(atMost, terms.getLockAtLeastFor());
        if (holdfastLock.isEmpty()) {
            LockException lost = new LockException("cannot lock " + Quoting.quote(terms.getName())
                    + ": Holdfast's lock was lost while the previous provider took its own; see the earlier warning");
            try {
                unlockPreviousProviderForSkippedTask(lockOfPreviousProvider.get(), terms);
            } catch (RuntimeException e) {
                lost.addSuppressed(e);
            }
            throw lost;
        }
        return Optional.of(new CombinedLock(holdfastLock.get(), lockOfPreviousProvider.get(), terms));
    }

    /**
     * Returns the {@code lockAtMostFor} of Holdfast's lock. A {@link KeepAliveLockProvider} holds its lock beyond the
     * configured value, so in that case Holdfast's lock must not expire either.
     */
    private Duration holdfastLockAtMostFor(LockConfiguration config) {
        return previousProvider instanceof KeepAliveLockProvider ? UNLIMITED_LOCK_DURATION : config.getLockAtMostFor();
    }

    /**
     * Releases the previous provider's lock immediately, for a task that will not run. A plain unlock would keep it
     * locked for {@code lockAtLeastFor}. So this first calls {@code extend} with a zero {@code lockAtLeastFor}, if the
     * provider supports extensions.
     */
    private static void unlockPreviousProviderForSkippedTask(
            SimpleLock lockOfPreviousProvider, LockConfiguration config) {
        Optional<SimpleLock> extended;
        try {
            extended = lockOfPreviousProvider.extend(config.getLockAtMostFor(), Duration.ZERO);
        } catch (UnsupportedOperationException e) {
            extended = Optional.of(lockOfPreviousProvider);
        }
        extended.ifPresent(SimpleLock::unlock);
    }

    private static final class CombinedLock extends AbstractSimpleLock {

        private final SimpleLock holdfastLock;
        private final SimpleLock lockOfPreviousProvider;

        CombinedLock(SimpleLock holdfastLock, SimpleLock lockOfPreviousProvider, LockConfiguration config) {
            super(config);
            this.holdfastLock = holdfastLock;
            this.lockOfPreviousProvider = lockOfPreviousProvider;
        }

        /** Unlocks in reverse order, so that a pod that gets Holdfast's lock also finds the other one free. */
        @Override
        protected void doUnlock() {
            try {
                lockOfPreviousProvider.unlock();
            } finally {
                holdfastLock.unlock();
            }
        }

        /**
         * Extends both locks. If the previous provider throws, both stay as they were. If either extension is refused,
         * the other lock is released.
         */
        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration config) {
            HoldfastLockProvider.requireSupportedLockAtLeastFor(config);
            Optional<SimpleLock> extendedPrevious =
                    lockOfPreviousProvider.extend(config.getLockAtMostFor(), config.getLockAtLeastFor());
            if (extendedPrevious.isEmpty()) {
                holdfastLock.unlock();
                return Optional.empty();
            }
            Optional<SimpleLock> extendedHoldfast =
                    holdfastLock.extend(config.getLockAtMostFor(), config.getLockAtLeastFor());
            if (extendedHoldfast.isEmpty()) {
                extendedPrevious.get().unlock();
                return Optional.empty();
            }
            return Optional.of(new CombinedLock(extendedHoldfast.get(), extendedPrevious.get(), config));
        }
    }
}
