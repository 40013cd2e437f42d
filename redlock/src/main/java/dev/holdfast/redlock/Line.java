package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.SequencedSet;

/**
 * The waiters of one process for one slot of a lock, in the order of their arrival. Only the first few stand in the
 * queue on the nodes. The others send and receive nothing, so a hand-over costs the same however many they are.
 *
 * <p>Only tasks call its methods, except for {@link #holder}.
 */
final class Line {

    /**
     * How many waiters of a process stand in the queue on the nodes. It must be above {@link WaitQueue#NEARLY_FIRST} by
     * two, so that other processes see that more follow, even while one of these acquires the lock.
     */
    static final int FRONT = 4;

    /**
     * The waiters at the front keep it up to date. With its own watch, each waiter would begin to time a crashed holder only
     * at the front, and might give up before the lease is over.
     */
    final RecordWatch watch;

    private final Tick since;
    private final SequencedSet<Waiter> behind = new LinkedHashSet<>(0);
    private int atFront;
    private volatile Optional<Holder> holder = Optional.empty();

    /** @param since when the first waiter began to contend */
    Line(RecordWatch watch, Tick since) {
        this.watch = watch;
        this.since = since;
    }

    /**
     * A process has one line for each of these.
     *
     * @param comesLast whether its waiters let all others go first
     */
    record Entrance(String slot, boolean comesLast) {}

    interface Waiter {
        /** The waiter has reached the front, behind so many others. */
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

    /** The watch has seen something. */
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
