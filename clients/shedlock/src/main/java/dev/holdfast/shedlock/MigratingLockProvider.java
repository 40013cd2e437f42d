package dev.holdfast.shedlock;

import dev.holdfast.client.PinnedKey;
import dev.holdfast.client.Quoting;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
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
        Duration provisional =
                Collections.max(List.of(terms.getLockAtMostFor(), MIN_HOLD_TIME_WHILE_AWAITING_PREVIOUS_PROVIDER));
        PinnedKey key = holdfastProvider
                .tryPin(terms.getName(), provisional, Duration.ZERO)
                .orElse(null);
        if (key == null) {
            return Optional.empty();
        }
        Optional<SimpleLock> lockOfPreviousProvider = Optional.empty();
        try {
            lockOfPreviousProvider = previousProvider.lock(terms);
        } finally {
            if (lockOfPreviousProvider.isEmpty()) {
                key.release();
            }
        }
        if (lockOfPreviousProvider.isEmpty()) {
            return Optional.empty();
        }
        try {
            // Restart the times of Holdfast's lock. They then begin later than those of the previous provider's lock,
            // so Holdfast's lock is the last to become free.
            if (!HoldfastLockProvider.extend(key, terms)) {
                throw new LockException("cannot lock " + Quoting.quote(terms.getName())
                        + ": Holdfast's lock has ended while the previous provider took its own");
            }
        } catch (LockException failure) {
            key.release();
            try {
                unlockPreviousProviderForSkippedTask(lockOfPreviousProvider.get(), terms);
            } catch (RuntimeException e) {
                failure.addSuppressed(e);
            }
            throw failure;
        }
        return Optional.of(new CombinedLock(key, lockOfPreviousProvider.get(), terms));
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

    private final class CombinedLock extends AbstractSimpleLock {

        private final PinnedKey key;
        private final KeyKeeper keeper;
        private SimpleLock lockOfPreviousProvider;

        CombinedLock(PinnedKey key, SimpleLock lockOfPreviousProvider, LockConfiguration config) {
            super(config);
            this.key = key;
            this.lockOfPreviousProvider = lockOfPreviousProvider;
            this.keeper = KeyKeeper.start(key, previousProvider, config);
        }

        /** Unlocks in reverse order, so that a pod that gets Holdfast's lock also finds the other one free. */
        @Override
        protected void doUnlock() {
            keeper.stop();
            try {
                lockOfPreviousProvider.unlock();
            } finally {
                key.release();
            }
        }

        /**
         * Extends both locks. If either provider throws, the caller can still unlock both. If either extension is
         * refused, the other lock is released.
         */
        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration config) {
            HoldfastLockProvider.requireSupportedLockAtLeastFor(config);
            Optional<SimpleLock> extendedPrevious =
                    lockOfPreviousProvider.extend(config.getLockAtMostFor(), config.getLockAtLeastFor());
            keeper.stop();
            if (extendedPrevious.isEmpty()) {
                key.release();
                return Optional.empty();
            }
            lockOfPreviousProvider = extendedPrevious.get(); // ShedLock forbids any further use of the old object.
            if (!HoldfastLockProvider.extend(key, config)) {
                lockOfPreviousProvider.unlock();
                return Optional.empty();
            }
            return Optional.of(new CombinedLock(key, lockOfPreviousProvider, config));
        }
    }
}
