package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import dev.holdfast.client.Lease;
import dev.holdfast.client.Quoting;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The Holdfast key that is held for one run of a ShedLock task. If its lease is lost, the key is reacquired, until this
 * object is closed. Thread-safe.
 *
 * <p>Reacquiring is needed because ShedLock cannot stop a running task, and its other providers keep their locks
 * through an outage or a process pause. A reacquisition waits for the key like any other caller, so it preempts neither
 * another pod's run nor that run's {@code lockAtLeastFor}.
 *
 * <p>The lock's {@code maxHold} limits how long a key may be held. The sidecar applies it to each lease separately, so
 * this class enforces it from the first acquisition. A key whose lease was revoked is not reacquired either.
 */
final class ReacquiringKey {

    private static final Logger LOG = System.getLogger(HoldfastLockProvider.class.getName());

    private static final Duration ACQUIRE_TIMEOUT = Duration.ofSeconds(10);
    private static final Duration RETRY_DELAY = Duration.ofMillis(500);

    /** The shortest time for which the sidecar can keep a released key locked ({@code keepFor}). */
    private static final Duration MIN_TIME_LOCKED_AFTER_RELEASE = Duration.ofSeconds(1);

    private static final String MAX_HOLD_HAS_PASSED = "the lock's maxHold has passed";

    private final Holdfast holdfast;
    private final String lockName;
    private final String key;
    private final long firstAcquiredAtNanos = System.nanoTime();
    private final CompletableFuture<Void> closedFuture = new CompletableFuture<>();

    // Guarded by this.
    private Lease lease;
    private @Nullable Thread reacquireThread;

    private ReacquiringKey(Holdfast holdfast, String lockName, String key, Lease lease) {
        this.holdfast = holdfast;
        this.lockName = lockName;
        this.key = key;
        this.lease = lease;
    }

    static ReacquiringKey of(Holdfast holdfast, String lockName, String key, Lease lease) {
        ReacquiringKey held = new ReacquiringKey(holdfast, lockName, key, lease);
        held.trySetCurrentLease(lease);
        return held;
    }

    /** Returns whether the key is held, after waiting for a pending reacquisition. */
    synchronized boolean awaitHeld(Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        try {
            while (!closedFuture.isDone() && !lease.isHeld() && deadline - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return !closedFuture.isDone() && lease.isHeld();
    }

    /**
     * Releases the key, but keeps other pods from acquiring it for the given delay of at most 24 hours. The Redis nodes
     * enforce the delay, even if this pod exits. If the delay is below {@link #MIN_TIME_LOCKED_AFTER_RELEASE}, or the release fails,
     * this process enforces the delay itself: it holds or reacquires the key until the delay has passed.
     */
    void releaseAndKeepLockedFor(Duration delay) {
        long deadline = System.nanoTime() + delay.toNanos();
        Lease last = lease();
        boolean canRedisEnforceDelay = delay.compareTo(MIN_TIME_LOCKED_AFTER_RELEASE) >= 0;
        if (delay.isNegative() || delay.isZero() || (canRedisEnforceDelay && last.release(delay))) {
            close();
            return;
        }
        if (canRedisEnforceDelay) {
            LOG.log(
                    Level.WARNING,
                    "{0} could not be kept for lockAtLeastFor, so another pod may run it again",
                    toString());
            startReacquiring(last);
        }
        scheduleUnlessClosed(deadline - System.nanoTime(), this::close);
    }

    /**
     * Releases the key, and cancels any background attempt to reacquire it. Such an attempt could otherwise take the
     * key after the task has ended, so that all pods would skip the task's next run.
     */
    void close() {
        Lease last;
        synchronized (this) {
            closedFuture.complete(null);
            if (reacquireThread != null) {
                reacquireThread.interrupt();
            }
            notifyAll();
            last = lease;
        }
        last.close();
    }

    private synchronized Lease lease() {
        return lease;
    }

    /** Makes a lease the current one. Returns false if the key is already closed. */
    private synchronized boolean trySetCurrentLease(Lease next) {
        if (closedFuture.isDone()) {
            return false;
        }
        lease = next;
        reacquireThread = null;
        notifyAll();
        next.lost().thenAccept(reason -> {
            LOG.log(Level.WARNING, "{0} was lost, so another pod may run it now: {1}", toString(), reason);
            startReacquiring(next);
        });
        return true;
    }

    private synchronized void startReacquiring(Lease lost) {
        if (!closedFuture.isDone() && reacquireThread == null && lease.equals(lost)) {
            Thread thread = new Thread(() -> reacquire(lost), "holdfast-shedlock");
            thread.setDaemon(true);
            reacquireThread = thread;
            thread.start();
        }
    }

    private void reacquire(Lease lost) {
        closeWhenMaxHoldHasPassed();
        try {
            if (retryUntilPresent(() -> Optional.of(lost.wasEndedByMaxHoldOrRevocation()))) {
                warnAndClose(lost.wasRevoked() ? "its lease was revoked" : MAX_HOLD_HAS_PASSED);
                return;
            }
            lost.close();
            Lease next = retryUntilPresent(() -> holdfast.acquire(lockName, key, ACQUIRE_TIMEOUT));
            if (trySetCurrentLease(next)) {
                LOG.log(Level.INFO, "{0} is held again", toString());
                closeWhenMaxHoldHasPassed();
            } else {
                next.close();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt(); // The key was closed.
        }
    }

    private interface RetriedCall<T> {
        Optional<T> run() throws InterruptedException;
    }

    /** Repeats a call until it has a result, or until {@link #close} interrupts this thread. */
    private <T> T retryUntilPresent(RetriedCall<T> call) throws InterruptedException {
        Level level = Level.WARNING;
        while (!closedFuture.isDone()) {
            try {
                Optional<T> result = call.run();
                if (result.isPresent()) {
                    return result.get();
                }
            } catch (HoldfastException e) {
                LOG.log(level, "{0} cannot be acquired again yet: {1}", toString(), e.getMessage());
                level = Level.DEBUG;
                Thread.sleep(RETRY_DELAY.toMillis());
            }
        }
        throw new InterruptedException();
    }

    /**
     * Closes the key once {@code maxHold} has passed since the first acquisition. The limit is read again when the
     * timer fires, because it may have changed.
     */
    private void closeWhenMaxHoldHasPassed() {
        lease().maxHold().ifPresent(limit -> {
            long remainingNanos = TimeUnit.NANOSECONDS.convert(limit) - (System.nanoTime() - firstAcquiredAtNanos);
            if (remainingNanos > 0) {
                scheduleUnlessClosed(remainingNanos, this::closeWhenMaxHoldHasPassed);
            } else {
                warnAndClose(MAX_HOLD_HAS_PASSED);
            }
        });
    }

    private void warnAndClose(String reason) {
        LOG.log(Level.WARNING, "{0} stays unlocked, because {1}", toString(), reason);
        close();
    }

    /** Runs the action after a delay. Closing the key cancels the timer. */
    private void scheduleUnlessClosed(long delayNanos, Runnable action) {
        closedFuture
                .copy()
                .completeOnTimeout(null, delayNanos, TimeUnit.NANOSECONDS)
                .thenRunAsync(() -> {
                    if (!closedFuture.isDone()) {
                        action.run();
                    }
                });
    }

    @Override
    public String toString() {
        return Quoting.describeKeys(lockName, List.of(key));
    }
}
