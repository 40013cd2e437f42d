package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer.NotHeld;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Makes calls for the same key wait in the client instead of in the sidecar, where each would need a connection and one
 * of the pod's keys. The README of the conformance suite explains these queues, which all clients share. Thread-safe.
 */
final class KeyLines {

    /** Calls of different kinds never wait behind each other. */
    enum Kind {
        WAIT(4),
        WATCH(4),
        GROUP(32),
        EXPIRED(4),
        /** For all keys together. */
        FIRST(64);

        /** How many of its calls for one key may be at the sidecar. */
        final int size;

        Kind(int size) {
            this.size = size;
        }
    }

    /** @param isNested whether the caller holds another key */
    record Id(Kind kind, String key, boolean isNested) {}

    /** The times are readings of {@link System#nanoTime}. */
    record Refusal(NotHeld answer, long askedAt, long answeredAt) {}

    /** The time is a reading of {@link System#nanoTime}. */
    record Failure(HoldfastException exception, long at) {}

    /** How many calls have room in the pod, and no outcome yet. */
    final AtomicInteger asking = new AtomicInteger();

    private final Map<Id, Line> lines = new ConcurrentHashMap<>();

    /** The caller must close the line once. */
    Line join(Id id) {
        return lines.compute(id, (same, present) -> {
            Line line = present == null ? new Line(id) : present;
            line.calls++;
            return line;
        });
    }

    /** The calls of one kind for one key, and how the latest ones have ended without it. */
    final class Line implements AutoCloseable {
        volatile @Nullable Refusal refusal;
        volatile @Nullable Failure failure;
        private final Id id;
        private final Semaphore room;

        /** Changes only within an update of the map. */
        private int calls;

        private Line(Id id) {
            this.id = id;
            this.room = new Semaphore(id.kind.size, true);
        }

        /** After true, call {@link #exit}. */
        boolean enter(long nanos) throws InterruptedException {
            return room.tryAcquire(nanos, TimeUnit.NANOSECONDS);
        }

        void exit() {
            room.release();
        }

        @Override
        public void close() {
            lines.compute(id, (same, present) -> --calls == 0 ? null : this);
        }
    }
}
