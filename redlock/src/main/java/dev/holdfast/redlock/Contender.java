package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.internal.acquire.InternalContender;
import java.time.Duration;
import java.util.Optional;

/**
 * One caller's asynchronous acquisition of a lock. It tries until it succeeds, times out or is withdrawn. Thread-safe.
 *
 * <p>The wait duration limits the wait for a live holder. If the holder's lease has expired by the wall clock when that
 * duration ends, the contender waits for up to one more lease, to be certain that the holder is gone, and takes over.
 *
 * <p>A lock with several holders has a slot for each, and the contender takes any that is or becomes free.
 */
public sealed interface Contender permits InternalContender {

    /** The wait duration that means no timeout. */
    Duration FOREVER = Duration.ofNanos(Long.MAX_VALUE);

    /**
     * The wait duration that selects a try-lock, which waits only while the holder seems to have crashed. It gives up
     * when the holder renews, and waits at most slightly longer than that holder's lease.
     */
    Duration WHILE_VANISHED = FOREVER.minusNanos(1);

    /**
     * The wait duration that selects a try-lock like {@link #WHILE_VANISHED}, but waits only if the holder's lease has
     * already expired by the wall clock. If the holder is alive, the caller is therefore refused at once. If the wall
     * clocks are skewed, a live holder's lease may look expired. The caller is then refused when that holder next
     * renews or releases the lock.
     */
    Duration WHILE_OVERDUE = FOREVER.minusNanos(2);

    /** Starts contending. Call it once. */
    void start();

    /** Stops contending. A lease that was acquired is released. */
    void withdraw();

    /**
     * Returns the lock's holder as last reported by a quorum of nodes, or one of the holders if there are several. A
     * holder with this process's own name is never returned. Such a record in Redis may belong to an earlier process in
     * this pod, or to a lease that the caller has not received yet.
     */
    Optional<Holder> holder();

    /** Receives a contender's progress, in order, on the environment's {@linkplain Environment#callbacks callbacks}. */
    interface Listener {

        /** Receives the result. It is called once, and only {@link #onLease} is called after it. */
        void onResult(Acquisition acquisition);

        /** Receives each event of the lease after it was acquired. */
        default void onLease(LeaseEvent event) {}

        /** Called when an attempt has failed and the contender keeps waiting. */
        default void onRefusal(Acquisition refusal) {}

        /**
         * Called when the lock's holder changes, with an empty value if no other process holds it. If many contenders
         * of this process wait for one lock, only the first four are notified of each change. {@link Contender#holder}
         * is current for all of them.
         */
        default void onHolder(Optional<Holder> holder) {}
    }
}
