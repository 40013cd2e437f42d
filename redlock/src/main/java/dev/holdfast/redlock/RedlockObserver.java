package dev.holdfast.redlock;

/**
 * Counts and times the leases and requests of one node set, for metrics. Thread-safe.
 *
 * <p>The engine calls it often, and on its own threads, so an implementation must be fast, never block, and never
 * throw. Durations are in nanoseconds.
 */
public interface RedlockObserver {

    /** Counts nothing. */
    RedlockObserver NONE = new RedlockObserver() {};

    /** A contender of this process has joined the lock's queue. */
    default void joinedQueue(String lock) {}

    /** A contender of this process has left the lock's queue. */
    default void leftQueue(String lock) {}

    /** A contender has its result. {@code took} includes the time for which it waited. */
    default void contended(String lock, Acquisition result, long took) {}

    /**
     * A waiter acquired the lock after its holder released it.
     *
     * @param took from the moment when the waiter could acquire a quorum of nodes to the moment when it had the lock
     */
    default void handedOver(String lock, long took) {}

    /**
     * A round of renewal that asked a quorum of nodes or more is decided. {@code took} counts from its first request.
     */
    default void renewed(String lock, Lease.Renewal outcome, long took) {}

    /** A lease is over. {@code held} does not include the time after its validity. */
    default void ended(String lock, LeaseEvent.Ending ending, long held) {}

    /**
     * A request has its reply, which is {@link Reply.Unreachable} if the node did not answer in time.
     *
     * @hidden
     */
    default void answered(int node, Request request, Reply reply, long took) {}
}
