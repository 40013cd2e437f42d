package dev.holdfast.redlock;

import java.time.Duration;
import java.util.List;

/** The result of an attempt to acquire a lock. */
public sealed interface Acquisition {

    /** This process holds the lock. The lease renews itself until it is released or lost. */
    record Acquired(Lease lease) implements Acquisition {}

    /**
     * Another holder has the lock.
     *
     * @param retryAfter how long until another try can succeed, if the holder has vanished
     */
    record HeldByAnother(Holder holder, Duration retryAfter) implements Acquisition {}

    /** No process holds the lock, but the nodes refuse it for {@code left} after {@link Lease#releaseAndKeep}. */
    record Kept(Duration left) implements Acquisition {}

    /** No quorum shows another holder. Contenders may have split the votes. */
    record Contended(Duration retryAfter) implements Acquisition {}

    /** Too few nodes voted in time. */
    record NoQuorum(int votes, int needed, List<NodeFault> faults) implements Acquisition {
        @Override
        public String toString() {
            return "no quorum: " + votes + " of " + needed + " needed Redis nodes voted; " + faults;
        }
    }

    /** The caller withdrew, or the engine was closed or drained. */
    record Cancelled() implements Acquisition {}

    /**
     * The holder of a lock, as last seen on the nodes.
     *
     * @param pod the name under which the holder opened the node set
     * @param token its fencing token, or 0 if that is not certain
     */
    record Holder(String pod, long token) {}

    /** Why one node gave no vote. */
    record NodeFault(String node, String reason) {
        @Override
        public String toString() {
            return node + ": " + reason;
        }
    }
}
