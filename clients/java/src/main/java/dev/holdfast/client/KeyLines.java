package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer.NotHeld;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Makes calls for the same key wait in the client instead of in the sidecar, where each would need a connection and one
 * of the pod's keys. The README of the conformance suite explains these queues, which all clients share. Thread-safe.
 */
final class KeyLines {

    /** So many extra places are only for groups, which may otherwise wait for a key that they do not need. */
    private static final int GROUP_PLACES = 64;

    /** Calls of different kinds never wait behind each other. */
    enum Kind {
        WAIT(1, 4),
        WATCH(1, 4),
        GROUP(1, 32),
        EXPIRED(4, 4),
        /** For all keys together. */
        FIRST(64, 64);

        /** How many of its calls for one key may be at the sidecar. */
        final int size;

        /** The same while extra places are left. */
        final int most;

        Kind(int size, int most) {
            this.size = size;
            this.most = most;
        }
    }

    /** @param isNested whether the caller holds another key */
    record Id(Kind kind, String key, boolean isNested) {}

    /** The times are readings of {@link System#nanoTime}. */
    record LastRefusal(NotHeld answer, long askedAt, long answeredAt) {}

    /** The time is a reading of {@link System#nanoTime}. */
    record Failure(HoldfastException exception, long at) {}

    /** How many calls have room in the pod, and no outcome yet. */
    final AtomicInteger asking = new AtomicInteger();

    private final Map<Id, KeyLine> lines = new ConcurrentHashMap<>();

    /** All lines share these, so that requests that wait do not fill the pod. */
    private final Semaphore extraPlaces = new Semaphore(256);

    private final TimeSource clock;

    KeyLines(TimeSource clock) {
        this.clock = clock;
    }

    /** The caller must close the line once. */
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

    /** The calls of one kind for one key, and how the latest ones have ended without it. */
    final class KeyLine implements AutoCloseable {
        volatile @Nullable LastRefusal refusal;
        volatile @Nullable Failure failure;
        private final Id id;
        private final Semaphore room;

        // Both change only within an update of the map.
        private int calls;
        private int extra;

        private KeyLine(Id id) {
            this.id = id;
            this.room = new Semaphore(id.kind.size, true);
        }

        /** After true, call {@link #exit}. */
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
