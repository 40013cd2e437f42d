package dev.holdfast.redlock;

/**
 * Counts and times the leases and requests of one node set, for metrics. Thread-safe.
 *
 * <p>The engine calls it often, and on its own threads, so an implementation must be fast, never block, and never
 * throw. Durations are in nanoseconds.
 */
public interface RedlockObserver {

    /** An observer that ignores all events. */
    RedlockObserver NONE = new RedlockObserver() {};

    /** A contender of this process has joined the lock's queue. */
    default void joinedQueue(String lock) {}

    /** A contender of this process has left the lock's queue. */
    default void leftQueue(String lock) {}

    /** Called when a contender has its result. {@code took} includes the time for which it waited. */
    default void contended(String lock, Acquisition result, long took) {}

    /**
     * A waiter acquired the lock after its holder released it.
     *
     * @param took from the moment when the waiter could acquire a quorum of nodes to the moment when it had the lock
     */
    default void handedOver(String lock, long took) {}

    /**
     * Called when a renewal that was sent to at least a quorum of nodes has succeeded or failed. {@code took} counts
     * from its first request.
     */
    default void renewed(String lock, Lease.Renewal outcome, long took) {}

    /** Called when a lease has ended. {@code held} excludes any time after its validity expired. */
    default void ended(String lock, LeaseEvent.Ending ending, long held) {}
}
