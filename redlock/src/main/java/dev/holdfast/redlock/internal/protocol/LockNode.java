package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Tick;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The engine's interface to one independent Redis node. Strictly for use by the engine. Thread-safe.
 *
 * <p>Requests of one process reach the node in the order in which they were sent, unless the connection broke in
 * between. Callbacks may run on any thread.
 */
public interface LockNode extends AutoCloseable {

    /** The node's address in human-readable form. */
    String address();

    /**
     * Queues a request; {@link #flush} sends it. Never blocks on the node.
     *
     * @param reply is called exactly once, soon after the request's timeout at the latest
     */
    void send(Request request, Consumer<Reply> reply);

    /** Sends the queued requests, now or together with later ones. */
    void flush();

    /**
     * Whether any request may have been sent to the node since this time. False means that a request that was queued
     * since then and has failed never left this process, so the node cannot execute it later.
     */
    default boolean hasSentSince(Tick time) {
        return true;
    }

    /**
     * The cause of the last {@link Reply.Unreachable}; empty if it is unknown, or if the node has responded since. The
     * cause is not part of the reply, because adding a component to that public record would break callers' record
     * patterns.
     */
    default Optional<FailureCause> failureCause() {
        return Optional.empty();
    }

    /**
     * Subscribes to the changes of a lock's record. Each change is delivered at most once, while the connection lasts.
     * A notification is only a hint to make an attempt, and never counts as a vote.
     *
     * @param missed is called when the observer may have missed a change. This is the case when notifications begin,
     *     also after a reconnect, and when a notification cannot be read
     */
    Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer);

    /**
     * Sets the listener for when the connection is lost or re-established, after which the node's status may have
     * changed.
     *
     * @param changed is called after each change. A second call of this method replaces it
     */
    void observe(Runnable changed);

    @Override
    void close();

    /**
     * A handle for cancelling a subscription.
     */
    @FunctionalInterface
    interface Subscription {
        void cancel();
    }
}
