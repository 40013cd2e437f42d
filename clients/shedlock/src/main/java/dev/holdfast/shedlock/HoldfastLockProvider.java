package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import dev.holdfast.client.PinnedKey;
import dev.holdfast.client.Quoting;
import java.time.Duration;
import java.util.Optional;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;

/**
 * A ShedLock provider that stores each lock as a key of a DistributedLock of mode Mutex. Thread-safe.
 *
 * <p>A task that is running in another pod is skipped without waiting. A task keeps its lock until it unlocks or
 * {@code lockAtMostFor} has passed, even if its JVM or its sidecar freezes or is cut off. The lock ends earlier if the
 * pod has provably ended, or at the {@code maxHold} of the DistributedLock.
 */
public final class HoldfastLockProvider implements ExtensibleLockProvider {

    private static final Duration MAX_TIME_LOCKED_AFTER_RELEASE = Duration.ofHours(24);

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
     * Returns the lock, or empty if another task holds it.
     *
     * @throws LockException if the sidecar is unavailable or too old, the DistributedLock allows several holders, or
     *     {@code lockAtLeastFor} exceeds 24 hours, or if the thread is interrupted. The lock is not held then.
     */
    @Override
    public Optional<SimpleLock> lock(LockConfiguration terms) {
        requireSupportedLockAtLeastFor(terms);
        return tryPin(terms.getName(), terms.getLockAtMostFor(), terms.getLockAtLeastFor())
                .map(key -> new HeldTaskLock(key, terms));
    }

    Optional<PinnedKey> tryPin(String name, Duration atMost, Duration atLeast) {
        return callSidecar("lock", name, () -> holdfast.tryPin(lockName, name, atMost, atLeast));
    }

    /** Applies the times of the configuration from now on. Returns false if the key is not held any more. */
    static boolean extend(PinnedKey key, LockConfiguration terms) {
        requireSupportedLockAtLeastFor(terms);
        return callSidecar(
                "extend", terms.getName(), () -> key.extend(terms.getLockAtMostFor(), terms.getLockAtLeastFor()));
    }

    private interface SidecarCall<T> {
        T run() throws InterruptedException;
    }

    private static <T> T callSidecar(String verb, String name, SidecarCall<T> call) {
        try {
            return call.run();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LockException("cannot " + verb + " " + Quoting.quote(name) + ": the thread was interrupted", e);
        } catch (HoldfastException e) {
            throw new LockException("cannot " + verb + " " + Quoting.quote(name) + ": " + e.getMessage(), e);
        }
    }

    static void requireSupportedLockAtLeastFor(LockConfiguration terms) {
        if (terms.getLockAtLeastFor().compareTo(MAX_TIME_LOCKED_AFTER_RELEASE) > 0) {
            throw new LockException("cannot lock " + Quoting.quote(terms.getName()) + " for a lockAtLeastFor of "
                    + terms.getLockAtLeastFor() + "; use 24 hours at most, and schedule a rarer task with cron");
        }
    }

    private static final class HeldTaskLock extends AbstractSimpleLock {

        private final PinnedKey key;

        HeldTaskLock(PinnedKey key, LockConfiguration config) {
            super(config);
            this.key = key;
        }

        @Override
        protected void doUnlock() {
            key.release();
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration config) {
            return HoldfastLockProvider.extend(key, config)
                    ? Optional.of(new HeldTaskLock(key, config))
                    : Optional.empty();
        }
    }
}
