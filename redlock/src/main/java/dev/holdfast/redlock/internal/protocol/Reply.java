package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Lease;
import java.util.Map;

/**
 * A Redis node's reply to a {@link Request}. Every request gets exactly one, which is {@link Unreachable} if the node
 * did not respond.
 */
public sealed interface Reply {

    /**
     * The node has granted the lock to the attempt.
     *
     * @param token the fencing token that the node assigned to the attempt
     * @param needsLockDelay whether the previous holder failed to release the lock gracefully
     */
    record Granted(long token, boolean needsLockDelay) implements Reply {}

    /**
     * The node executed the request.
     */
    record Done() implements Reply {}

    /**
     * The node refused the lock, because another attempt holds it, or because it is reserved for another waiter or
     * blocked after {@link Lease#releaseAndKeep}.
     *
     * @param maxToken the lock's greatest fencing token on this node
     */
    record Held(LockRecord record, long maxToken) implements Reply {}

    /**
     * The lock's current record, in reply to {@link Request.Observe}.
     *
     * @param maxToken the lock's greatest fencing token on this node, which is usually the holder's
     * @param rank how many waiters are ahead of the sender in the queue; 0 if the sender does not wait
     */
    record Observed(LockRecord record, long maxToken, int rank) implements Reply {}

    /**
     * The entries of a {@code Roster}, a presence list in which processes register with a TTL. It is the reply to
     * {@link Request.Register}.
     *
     * @param entries maps the text of each entry to its remaining TTL in milliseconds, by the node's clock
     */
    record Listed(Map<String, Long> entries) implements Reply {}

    /**
     * The node has already executed a later request of this attempt. This request changed nothing.
     */
    record Stale() implements Reply {}

    /**
     * A commit failed, because the node has given this fencing token or a greater one to another attempt. The request
     * changed nothing.
     */
    record Overtaken(long maxToken) implements Reply {}

    /**
     * The attempt does not have the lock on this node, or no longer has it. The request changed nothing.
     */
    record Gone() implements Reply {}

    /**
     * The status of a node that is not in quarantine, and may vote.
     *
     * @param run the Redis {@code run_id} of the server process
     * @param generation identifies the node's data since its last data loss
     * @param max the greatest fencing token that the node has stored in this generation
     */
    record Admitted(String run, String generation, long max) implements Reply {}

    /**
     * The status of a Redis node that has restarted or was wiped. It may have lost data that it acknowledged, and
     * therefore has no vote.
     *
     * @param run the Redis {@code run_id} of the server process
     * @param nonce identifies this data loss
     * @param generation the id that the node's data got when the node was last allowed to vote; empty if the marker key
     *     that stores this id is lost
     * @param max the greatest fencing token that the node still has
     * @param durable whether the marker key says that the node keeps its data across restarts
     */
    record PossibleDataLoss(String run, String nonce, String generation, long max, boolean durable) implements Reply {}

    /**
     * The node did not vote, for example because it is in quarantine or is a replica. The reason is human-readable.
     */
    record NoVote(String reason) implements Reply {

        /**
         * The reply of a node that is in quarantine after losing its data, but has stored a lease renewal or an entry
         * of a presence list ({@code Roster}) anyway. For a renewal, this reply counts as a vote only if the node's
         * previous vote for that lease is still valid.
         */
        public static final NoVote STORED =
                new NoVote("it is in quarantine, and only extends a vote that is still valid");
    }

    /**
     * The node did not respond. It may have executed the request, or may still do so. The reason is human-readable.
     */
    record Unreachable(String reason) implements Reply {}
}
