package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import dev.holdfast.client.Lease;
import dev.holdfast.client.Quoting;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;

/**
 * A ShedLock provider that stores each lock as a key of a DistributedLock of mode Mutex. Thread-safe.
 *
 * <p>A task that is running in another pod is skipped without waiting. If a pod dies, its locks become free after the
 * {@code leaseDuration} of the DistributedLock, even if {@code lockAtMostFor} is longer. A running task that loses its
 * lock reacquires it, but not beyond {@code lockAtMostFor} or the lock's {@code maxHold}, and not after a revocation.
 */
public final class HoldfastLockProvider implements ExtensibleLockProvider {

    private static final Logger LOG = System.getLogger(HoldfastLockProvider.class.getName());

    private static final Duration MAX_TIME_LOCKED_AFTER_RELEASE = Duration.ofHours(24);

    /** How long {@code SimpleLock.extend} waits for a lost key to be reacquired before it gives up. */
    private static final Duration REACQUIRE_TIMEOUT_WHEN_EXTENDING = Duration.ofSeconds(10);

    private final Holdfast holdfast;
    private final String lockName;

    /**
     * Creates a provider whose locks are keys of one DistributedLock.
     *
     * @param lock the name of a DistributedLock of mode Mutex that is listed in this pod's annotation. It must have
     *     {@code holders: 1}.
     */
    public HoldfastLockProvider(Holdfast holdfast, String lock) {
        this.holdfast = holdfast;
        this.lockName = lock;
    }

    /**
     * Returns the lock, or empty if another pod holds it.
     *
     * @throws LockException if the sidecar is unavailable, the DistributedLock allows several holders, or
     *     {@code lockAtLeastFor} exceeds 24 hours. The lock is not held then.
     */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration terms) {
        requireSupportedLockAtLeastFor(terms);
        try {
            Optional<Lease> acquired = holdfast.tryAcquire(lockName, terms.getName());
            acquired.ifPresent(this::releaseAndFailIfSeveralHolders);
            return acquired.map(
                    lease -> new HeldTaskLock(ReacquiringKey.of(holdfast, lockName, terms.getName(), lease), terms));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Optional.empty();
        } catch (HoldfastException e) {
            throw new LockException("cannot lock " + Quoting.quote(terms.getName()), e);
        }
    }

    private void releaseAndFailIfSeveralHolders(Lease lease) {
        if (lease.allowsSeveralHolders()) {
            lease.close();
            throw new LockException(
                    "ShedLock needs a lock with holders: 1, but " + lockName + " allows several holders,"
                            + " so each task could run in several pods; give the provider a separate lock");
        }
    }

    static void requireSupportedLockAtLeastFor(LockConfiguration terms) {
        if (terms.getLockAtLeastFor().compareTo(MAX_TIME_LOCKED_AFTER_RELEASE) > 0) {
            throw new LockException("cannot lock " + Quoting.quote(terms.getName()) + " for a lockAtLeastFor of "
                    + terms.getLockAtLeastFor() + "; use 24 hours at most, and schedule a rarer task with cron");
        }
    }

    private static final class HeldTaskLock extends AbstractSimpleLock {

        private final ReacquiringKey key;
        private final long lockedAtNanos = System.nanoTime();

        /** Completes when the lock is unlocked or extended. */
        private final CompletableFuture<Void> unlockedOrExtended = new CompletableFuture<>();

        /**
         * Completes when the lock is unlocked or extended, or after {@code lockAtMostFor} has expired and the key has
         * been released.
         */
        private final CompletableFuture<Void> unlockedExtendedOrExpired;

        HeldTaskLock(ReacquiringKey key, LockConfiguration config) {
            super(config);
            this.key = key;
            unlockedExtendedOrExpired = unlockedOrExtended
                    .orTimeout(config.getLockAtMostFor().toNanos(), TimeUnit.NANOSECONDS)
                    .exceptionallyAsync(timeout -> {
                        LOG.log(Level.WARNING, "{0} was unlocked, because lockAtMostFor has passed", key.toString());
                        key.close();
                        return null;
                    });
        }

        @Override
        protected void doUnlock() {
            unlockedOrExtended.complete(null);
            key.releaseAndKeepLockedFor(lockConfiguration.getLockAtLeastFor().minus(heldDuration()));
        }

        private Duration heldDuration() {
            return Duration.ofNanos(System.nanoTime() - lockedAtNanos);
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration config) {
            requireSupportedLockAtLeastFor(config);
            // Compare the elapsed time too, because the expiry timer may fire late.
            boolean isExtended = key.awaitHeld(REACQUIRE_TIMEOUT_WHEN_EXTENDING)
                    && heldDuration().compareTo(lockConfiguration.getLockAtMostFor()) < 0
                    && unlockedOrExtended.complete(null);
            if (isExtended) {
                return Optional.of(new HeldTaskLock(key, config));
            }
            // The extension has failed. ShedLock forbids the caller to unlock a lock after calling extend on it, even
            // after a failure. So unlock here, or this process would keep holding or reacquiring the key.
            doUnlock();
            unlockedExtendedOrExpired.join();
            return Optional.empty();
        }
    }
}
