package dev.holdfast.redlock;

import java.util.Optional;
import java.util.function.Consumer;

/**
 * One independent node, as the protocol sees it. Strictly for use by the engine. Thread-safe.
 *
 * <p>Requests of one process reach the node in the order in which they were sent, unless the connection broke in
 * between. Callbacks may run on any thread.
 *
 * @hidden
 */
public interface LockNode extends AutoCloseable {

    /** The address, for people. */
    String address();

    /**
     * Queues a request; {@link #flush} sends it. Never blocks on the node.
     *
     * @param reply is called exactly once, soon after the request's timeout at the latest
     */
    void send(Request request, Consumer<Reply> reply);

    /** Sends the queued requests, now or together with later ones. */
    void flush();

    /** False if no request has left for the node since that time. Then none that has failed since can still arrive. */
    default boolean hasSentSince(Tick time) {
        return true;
    }

    /**
     * The cause of the last {@link Reply.Unreachable}; empty if it has none, or if the node has responded since. The reply
     * cannot carry it, because a new component of a released record would break record patterns.
     */
    default Optional<FailureCause> failureCause() {
        return Optional.empty();
    }

    /**
     * Notifies the observer of changes of a lock's record, at most once each, while the connection lasts. A
     * notification is a hint to try, never a vote.
     *
     * @param missed is called when the observer may have missed a change. This is the case when notifications begin,
     *     also after a reconnect, and when a notification cannot be read
     */
    Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer);

    /**
     * Reports when the connection is lost or made again. The node's status may have changed then.
     *
     * @param changed is called after each change. A second call of this method replaces it
     */
    void observe(Runnable changed);

    @Override
    void close();

    /**
     * Ends the notifications.
     *
     * @hidden
     */
    @FunctionalInterface
    interface Subscription {
        void cancel();
    }
}
