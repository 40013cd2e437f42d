package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.internal.protocol.Members.Member;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * A Redis node that Holdfast does not manage, so its address may lead to another server at any time, or to several.
 * Each server records the {@link Members} of the set, and returns them with each vote. Strictly for use by the engine.
 * Thread-safe.
 */
public interface ExternalNode extends LockNode {

    /**
     * Sends a request like {@link #send}. The callback also receives the identity of the server that replied, if that
     * server has a vote.
     */
    void vote(Request request, BiConsumer<Reply, Optional<Voter>> reply);

    @Override
    default void send(Request request, Consumer<Reply> reply) {
        vote(request, (answer, _) -> reply.accept(answer));
    }

    /**
     * Probes the status of the Redis server at this node's address. If the probe opens a new connection and reaches a
     * different server than before, later lock requests go to that server too. Never blocks.
     *
     * @param probeResult receives the result exactly once, within a few seconds
     */
    void probe(Probe probe, Consumer<ProbeResult> probeResult);

    /**
     * Applies a membership change to the server that the last probe reached. Never blocks.
     *
     * @param changed is called exactly once, with true if the change certainly had an effect
     */
    void change(Change change, Consumer<Boolean> changed);

    /**
     * The identity of a Redis server that has voted, and the list of the node set's members that it stores.
     *
     * @param nodeIndex the server's node index
     * @param generation identifies the server and its data. It changes when the server loses its data
     */
    record Voter(int nodeIndex, String generation, Members members) {

        /**
         * This server's own entry in its member list. Its votes count only if the other servers list the same entry.
         */
        public Member member() {
            Member own = members.memberAt(nodeIndex);
            return own.generation().equals(generation) ? own : Member.UNRECORDED;
        }
    }

    /**
     * A request for the status of one external Redis server. It also reports which of the node set's servers the
     * sending process can reach, so that a server that is still in use is not replaced.
     *
     * @param nonce as in {@link Request.Status}
     * @param afresh whether the probe needs a new connection. Otherwise it reuses that of the last probe
     * @param reached for each node index, the generation (the id of a server and its data) that the sender reaches
     *     there, or {@link #NOBODY}. The probed server marks the matching entries of its member list as in use
     * @param inUseMillis how long those entries stay marked as in use
     * @param signature a fingerprint of all servers that the sender reaches; empty if one did not respond. The probed
     *     server stores it for the sender's Kubernetes cluster
     * @param clusters all Kubernetes clusters that share the node set, beginning with that of the sender
     */
    record Probe(
            String nonce,
            boolean afresh,
            List<String> reached,
            long inUseMillis,
            String signature,
            List<String> clusters) {

        /**
         * The value in {@code reached} for a node index at which the sender reaches no Redis server, or only one that
         * is not accepted as that node.
         */
        public static final String NOBODY = "?";
    }

    /**
     * The result of a status probe of one external Redis server.
     *
     * @param run the Redis {@code run_id} of the server process; empty if it is unknown
     * @param status the reply to a {@link Request.Status}
     * @param members the server's member list, which names the server that belongs at each node index; empty unless the
     *     status is {@link Reply.Admitted} or {@link Reply.PossibleDataLoss}
     * @param inUse the node indexes at which some process has recently reached the server that this list names
     * @param signed the Kubernetes clusters that have reported reaching the same servers as the probe's sender; see
     *     {@link Probe#signature}
     */
    record ProbeResult(String run, Reply status, Members members, Set<Integer> inUse, Set<String> signed) {

        /** Creates the result for a server that did not respond, or that cannot serve as a node. */
        public static ProbeResult without(Reply status) {
            return refused("", status);
        }

        /**
         * Creates the result for a server process that cannot serve as this node, for example because it has another
         * node's data.
         */
        public static ProbeResult refused(String run, Reply status) {
            return new ProbeResult(run, status, new Members(List.of()), Set.of(), Set.of());
        }

        /**
         * Identifies the server and its data, even while it is still in quarantine; empty if the server reported no
         * identity.
         */
        public String generation() {
            return switch (status) {
                case Reply.Admitted admitted -> admitted.generation();
                case Reply.PossibleDataLoss loss -> loss.nonce();
                default -> "";
            };
        }

        /** The greatest fencing token that the server has stored, or 0 if it reported none. */
        public long greatestToken() {
            return switch (status) {
                case Reply.Admitted admitted -> admitted.max();
                case Reply.PossibleDataLoss loss -> loss.max();
                default -> 0;
            };
        }
    }

    /**
     * A change to one Redis server's member list or to its right to vote, which that server applies atomically.
     */
    sealed interface Change {

        /**
         * Updates one entry of a Redis server's member list, which names the server that belongs at each node index. It
         * is a compare-and-set: the entry at index {@code nodeIndex} changes from {@code expected} to the newer
         * {@code member}. The receiving server also refuses the change if some process has recently used the expected
         * server, or if the entry is its own and it has the right to vote.
         */
        record Enter(int nodeIndex, Member expected, Member member) implements Change {}

        /**
         * Ends a Redis server's quarantine so that it may vote, provided that its member list (the server that belongs
         * at each node index) still equals {@code expected}. The server also copies each entry of {@code inherited}
         * that is newer than its own entry for that index. It thereby keeps reporting the replacements that its
         * predecessor had recorded.
         */
        record Admit(Request.Admit admit, Members expected, Members inherited) implements Change {}

        /**
         * Revokes the right to vote of the server with this generation, unless some process has recently used it. The
         * server is then treated as if it had lost its data.
         */
        record Expel(String generation) implements Change {}
    }
}
