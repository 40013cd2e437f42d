package dev.holdfast.shedlock;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.HoldfastException;
import dev.holdfast.client.Lease;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;

/**
 * The key of one run of a task. ShedLock cannot stop the task, and its other providers keep their locks through an outage.
 * So a key that an outage has cost is acquired again, before the next run is due in another pod. Thread-safe.
 */
final class TaskKey {

    private static final Logger LOG = System.getLogger(HoldfastLockProvider.class.getName());

    /** Of one request, so that the end of the task ends the requests soon. */
    private static final Duration WAIT = Duration.ofSeconds(10);

    private static final Duration POLL = Duration.ofMillis(100);

    private final Holdfast holdfast;
    private final String lock;
    private final String key;

    // Guarded by this.
    private Lease lease;
    private boolean isReleased;

    private TaskKey(Holdfast holdfast, String lock, String key, Lease lease) {
        this.holdfast = holdfast;
        this.lock = lock;
        this.key = key;
        this.lease = lease;
    }

    static TaskKey of(Holdfast holdfast, String lock, String key, Lease lease) {
        TaskKey held = new TaskKey(holdfast, lock, key, lease);
        held.keep(lease);
        return held;
    }

    synchronized boolean isHeld() {
        return lease.isHeld();
    }

    /** See {@link Lease#release}. */
    boolean release(Duration keepFor) {
        Lease last;
        synchronized (this) {
            isReleased = true;
            last = lease;
        }
        return last.release(keepFor);
    }

    void close() {
        release(Duration.ZERO);
    }

    /** Returns false if the task has ended. */
    private synchronized boolean keep(Lease next) {
        if (!isReleased) {
            lease = next;
            next.onClientClose(() -> {}); // The task's scheduler may wait for it.
            next.lost().thenAccept(reason -> onLost(next, reason));
        }
        return !isReleased;
    }

    private synchronized boolean isWanted() {
        return !isReleased;
    }

    /** Runs on a thread of its own. A key that {@code maxHold} has ended stays free. */
    private void onLost(Lease lost, String reason) {
        LOG.log(Level.WARNING, "the lock of {0} was lost, so another pod may run it now: {1}", key, reason);
        try {
            if (isOutage()) {
                lost.close();
                acquireAgain();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** The sidecar may need some seconds more to report Redis nodes that are frozen. */
    private boolean isOutage() throws InterruptedException {
        long end = System.nanoTime() + WAIT.toNanos();
        try {
            while (isWanted() && System.nanoTime() - end < 0) {
                if ("NoQuorum".equals(holdfast.states().get(lock))) {
                    return true;
                }
                Thread.sleep(POLL.toMillis());
            }
            return false;
        } catch (HoldfastException e) {
            return true;
        }
    }

    private void acquireAgain() throws InterruptedException {
        while (isWanted()) {
            try {
                Optional<Lease> acquired = holdfast.acquire(lock, key, WAIT);
                if (acquired.isPresent()) {
                    if (keep(acquired.get())) {
                        LOG.log(Level.INFO, "the lock of {0} is held again", key);
                    } else {
                        acquired.get().close();
                    }
                    return;
                }
            } catch (HoldfastException e) {
                if (!(e.getCause() instanceof IOException)) {
                    LOG.log(Level.WARNING, "the lock of {0} cannot be acquired again: {1}", key, e.getMessage());
                    return;
                }
            }
        }
    }
}
