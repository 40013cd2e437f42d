package dev.holdfast.redlock;

import java.time.Duration;
import java.util.List;

/** The result of an attempt to acquire a lock. */
public sealed interface Acquisition {

    /** This process holds the lock. The lease renews itself until it is released or lost. */
    record Acquired(Lease lease) implements Acquisition {}

    /**
     * Another holder has the lock. Locks are not reentrant, so if the holder has this process's own name, the call may
     * be nested in the work of that holder.
     *
     * @param retryAfter the earliest time from now at which another attempt can succeed if the holder has crashed
     */
    record HeldByAnother(Holder holder, Duration retryAfter) implements Acquisition {}

    /** No process holds the lock, but the nodes refuse it for {@code left} after {@link Lease#releaseAndKeep}. */
    record Kept(Duration left) implements Acquisition {}

    /** The attempt failed, but no quorum shows another holder. Concurrent contenders may have split the votes. */
    record Contended(Duration retryAfter) implements Acquisition {}

    /** Too few Redis nodes voted in time to form a quorum. */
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
     * @param token the holder's fencing token, or 0 if it is not known for certain
     */
    record Holder(String pod, long token) {}

    /** The address of a Redis node that did not vote, and a human-readable reason. */
    record NodeFault(String node, String reason) {
        @Override
        public String toString() {
            return node + ": " + reason;
        }
    }
}
