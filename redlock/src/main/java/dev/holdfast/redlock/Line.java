package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.SequencedSet;

/**
 * A FIFO queue of this process's waiters for one slot of a lock. Only the first few, the <i>front</i>, join the queue
 * on the Redis nodes. The others send and receive nothing, so the cost of a hand-over does not grow with their number.
 *
 * <p>Only engine tasks call its methods, except for {@link #holder()}.
 */
final class Line {

    /**
     * How many of a process's waiters join the queue on the Redis nodes. It must exceed {@link WaitQueue#NEARLY_FIRST}
     * by two, so that other processes see that more waiters follow, even while one of these acquires the lock.
     */
    static final int FRONT = 4;

    /**
     * The observations of the lock, shared by all waiters and updated by those at the front. With a watch of its own, a
     * waiter would start timing a crashed holder only at the front, and might time out before the lease expires.
     */
    final RecordWatch watch;

    private final Tick since;
    private final SequencedSet<Waiter> behind = new LinkedHashSet<>(0);
    private int atFront;
    private volatile Optional<Holder> holder = Optional.empty();

    /**
     * Creates an empty queue.
     *
     * @param since when the first waiter began to contend
     */
    Line(RecordWatch watch, Tick since) {
        this.watch = watch;
        this.since = since;
    }

    /**
     * Identifies a local queue. Try-locks and ordinary waiters for the same slot have separate queues.
     *
     * @param slot the slot's name on the Redis nodes
     * @param comesLast whether the waiters are try-locks, which let all other waiters go first
     */
    record Entrance(String slot, boolean comesLast) {}

    interface Waiter {
        /** Called when the waiter reaches the front, with the number of this process's waiters that are ahead of it. */
        void advance(int ahead);
    }

    void enter(Waiter waiter) {
        if (atFront < FRONT) {
            waiter.advance(atFront++);
        } else {
            behind.add(waiter);
            observed();
        }
    }

    void leave(Waiter waiter) {
        if (behind.remove(waiter)) {
            return;
        }
        atFront--;
        if (!behind.isEmpty()) {
            enter(behind.removeFirst());
        }
    }

    boolean hasOneWaiter() {
        return atFront == 1;
    }

    boolean isEmpty() {
        return atFront == 0;
    }

    /** Refreshes the cached holder after the shared watch was updated. */
    void observed() {
        if (!behind.isEmpty()) {
            holder = watch.holder(since);
        }
    }

    /** The slot's holder, for the waiters behind the front. Thread-safe. */
    Optional<Holder> holder() {
        return holder;
    }
}
