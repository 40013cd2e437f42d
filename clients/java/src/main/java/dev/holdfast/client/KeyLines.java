package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer.NotHeld;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The client-side queues of calls for keys, one for each key and kind of call. They limit how many calls for one key
 * wait in the sidecar, where each occupies a connection and counts toward the pod's key limit. {@link QueuedCall} has
 * the design note. Thread-safe.
 */
final class KeyLines {

    /**
     * The part of the shared permits that is kept for multi-key calls, so that they seldom wait for a key that they do
     * not need.
     */
    private static final int GROUP_PLACES = 64;

    /** Which calls a queue holds. Calls of different kinds never wait behind each other. */
    enum Kind {

        /** Calls for one key that wait for a given time. */
        WAIT(1, 4),

        /** Calls for one key without a wait, which wait only until the holder renews or releases the key. */
        WATCH(1, 4),

        /** Calls for several keys. Such a call joins the queue of each of its keys. */
        GROUP(1, 32),

        /** Calls whose wait has ended in another queue, and that send one non-waiting request. */
        EXPIRED(4, 4),
        /** Non-waiting first requests, which calls send under load. One queue serves all keys. */
        FIRST(64, 64);

        /** How many permits a new queue has. Each permit lets one call go to the sidecar. */
        final int size;

        /** How many permits a queue can reach by taking them from the shared pool. */
        final int most;

        Kind(int size, int most) {
            this.size = size;
            this.most = most;
        }
    }

    /**
     * Identifies one queue.
     *
     * @param isNested whether the caller holds another key. Such callers have their own queues, to avoid deadlocks.
     */
    record Id(Kind kind, String key, boolean isNested) {}

    /**
     * The sidecar's response that a key is held, with the {@link System#nanoTime} of the request and of the response.
     */
    record LastRefusal(NotHeld answer, long askedAt, long answeredAt) {}

    /**
     * The error of a call for which the sidecar was unavailable, with the {@link System#nanoTime} at which it failed.
     */
    record Failure(HoldfastException exception, long at) {}

    /** How many calls, other than tries, have reserved their keys and have no outcome yet. */
    final AtomicInteger asking = new AtomicInteger();

    private final Map<Id, KeyLine> lines = new ConcurrentHashMap<>();

    /**
     * The pool of extra permits from which all queues grow. It keeps waiting requests from exhausting the pod's keys.
     */
    private final Semaphore extraPlaces = new Semaphore(256);

    private final TimeSource clock;

    KeyLines(TimeSource clock) {
        this.clock = clock;
    }

    /**
     * Registers a call with a queue, which it creates if needed. If the queue has more calls than permits, it gets one
     * more permit from the shared pool, if any is left. The caller must close the result exactly once.
     */
    KeyLine join(Id id) {
        return lines.compute(id, (same, present) -> {
            KeyLine line = present == null ? new KeyLine(id) : present;
            line.calls++;
            if (id.kind.size + line.extra < Math.min(line.calls, id.kind.most)
                    && (id.kind == Kind.GROUP || extraPlaces.availablePermits() > GROUP_PLACES)
                    && extraPlaces.tryAcquire()) {
                line.extra++;
                line.room.release();
            }
            return line;
        });
    }

    /**
     * A FIFO semaphore for the calls of one kind for one key. It also remembers their last refusal and last failure.
     */
    final class KeyLine implements AutoCloseable {
        volatile @Nullable LastRefusal refusal;
        volatile @Nullable Failure failure;
        private final Id id;
        private final Semaphore room;

        // These two counters are modified only inside ConcurrentHashMap.compute, which serializes the updates.
        private int calls;
        private int extra;

        private KeyLine(Id id) {
            this.id = id;
            this.room = new Semaphore(id.kind.size, true);
        }

        /** Returns whether the call got a permit within the timeout. If so, the caller must call {@link #exit}. */
        boolean enter(long nanos) throws InterruptedException {
            return clock.tryAcquire(room, nanos);
        }

        void exit() {
            room.release();
        }

        @Override
        public void close() {
            if (lines.compute(id, (same, present) -> --calls == 0 ? null : this) == null) {
                extraPlaces.release(extra);
            }
        }
    }
}
