package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response.NotHeld;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The client-side queues of acquire calls, one for each key and {@link QueueKind}. They limit how many calls for one
 * key wait in the sidecar, where each occupies a connection and counts toward the pod's key limit. {@link QueuedCall}
 * has the design note. Thread-safe.
 */
final class KeyQueues {

    /**
     * How many permits of {@link #sharedPermitPool} only the queues of multi-key calls may borrow. Each permit lets one
     * more acquire call go to the sidecar. With more permits in a queue, a multi-key call is less often stuck behind a
     * call that waits for an unrelated key.
     */
    private static final int SHARED_PERMITS_RESERVED_FOR_MULTI_KEY_CALLS = 64;

    /** Which calls a queue holds. Calls of different kinds never wait behind each other. */
    enum QueueKind {

        /** Calls for one key that wait for a given time. */
        TIMED_WAIT(1, 4),

        /**
         * Calls for one key with a zero wait. If the key is held, they still block until its holder renews it, releases
         * it, or turns out to have crashed.
         */
        WATCH_HOLDER(1, 4),

        /** Calls for several keys. Such a call joins the queue of each of its keys. */
        MULTI_KEY(1, 32),

        /** Calls that have timed out in another queue. Each sends one last request, which does not wait. */
        FINAL_ATTEMPT(4, 4),
        /**
         * Probes. While many calls are in flight, each call first tries to acquire its keys without waiting, and that
         * request is its probe. One queue serves all keys.
         */
        PROBE(64, 64);

        /** How many permits a new queue has. Each permit lets one call go to the sidecar. */
        final int initialPermits;

        /** How many permits a queue can reach by taking them from the shared pool. */
        final int maxPermits;

        QueueKind(int initialPermits, int maxPermits) {
            this.initialPermits = initialPermits;
            this.maxPermits = maxPermits;
        }
    }

    /**
     * Identifies one queue.
     *
     * @param holdsOtherKey whether the caller holds another key. Such callers have their own queues, to avoid deadlocks.
     */
    record QueueId(QueueKind kind, String key, boolean holdsOtherKey) {}

    /**
     * The sidecar's response that a key is held, with the {@link System#nanoTime} of the request and of the response.
     */
    record TimestampedRefusal(NotHeld response, long sentAtNanos, long receivedAtNanos) {}

    /**
     * The error of a call for which the sidecar was unavailable, with the {@link System#nanoTime} at which it failed.
     */
    record TimestampedFailure(HoldfastException exception, long failedAtNanos) {}

    /**
     * How many calls are being sent to the sidecar or await its response. Calls that skip the queues, such as
     * {@code tryAcquire} without a timeout, are not counted.
     */
    final AtomicInteger callsInFlight = new AtomicInteger();

    private final Map<QueueId, KeyQueue> queuesById = new ConcurrentHashMap<>();

    /**
     * The extra permits that busy queues borrow, to send more calls at once. The pool is limited, so that waiting
     * requests cannot use up the pod's key limit.
     */
    private final Semaphore sharedPermitPool = new Semaphore(256);

    private final TimeSource clock;

    KeyQueues(TimeSource clock) {
        this.clock = clock;
    }

    /**
     * Registers an acquire call with a queue, and creates the queue if needed. The caller must close the result exactly
     * once.
     *
     * <p>If the queue now has more calls than permits, it borrows one permit from {@link #sharedPermitPool}, up to
     * {@link QueueKind#maxPermits}. Only the queues of multi-key calls may borrow the pool's last
     * {@link #SHARED_PERMITS_RESERVED_FOR_MULTI_KEY_CALLS} permits.
     */
    KeyQueue join(QueueId id) {
        return queuesById.compute(id, (same, present) -> {
            KeyQueue queue = present == null ? new KeyQueue(id) : present;
            queue.joinedCallCount++;
            if (id.kind.initialPermits + queue.permitsBorrowedFromSharedPool
                            < Math.min(queue.joinedCallCount, id.kind.maxPermits)
                    && (id.kind == QueueKind.MULTI_KEY
                            || sharedPermitPool.availablePermits() > SHARED_PERMITS_RESERVED_FOR_MULTI_KEY_CALLS)
                    && sharedPermitPool.tryAcquire()) {
                queue.permitsBorrowedFromSharedPool++;
                queue.permits.release();
            }
            return queue;
        });
    }

    /**
     * A FIFO semaphore that limits how many acquire calls with the same key and {@link QueueKind} go to the sidecar at
     * once. It also stores their last "key is held" response and their last failure, for other calls to reuse.
     */
    final class KeyQueue implements AutoCloseable {
        volatile @Nullable TimestampedRefusal lastRefusal;
        volatile @Nullable TimestampedFailure lastFailure;
        private final QueueId id;
        private final Semaphore permits;

        // These two counters are modified only inside ConcurrentHashMap.compute, which serializes the updates.
        private int joinedCallCount;
        private int permitsBorrowedFromSharedPool;

        private KeyQueue(QueueId id) {
            this.id = id;
            this.permits = new Semaphore(id.kind.initialPermits, true);
        }

        /** Returns whether the call got a permit within the timeout. If so, the caller must call {@link #releasePermit}. */
        boolean acquirePermit(long timeoutNanos) throws InterruptedException {
            return clock.tryAcquire(permits, timeoutNanos);
        }

        void releasePermit() {
            permits.release();
        }

        @Override
        public void close() {
            if (queuesById.compute(id, (same, present) -> --joinedCallCount == 0 ? null : this) == null) {
                sharedPermitPool.release(permitsBorrowedFromSharedPool);
            }
        }
    }
}
