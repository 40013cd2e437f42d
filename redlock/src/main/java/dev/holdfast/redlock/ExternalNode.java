package dev.holdfast.redlock;

import dev.holdfast.redlock.Members.Member;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * A node at an address that may lead to another server at any time, or to several. Its server records the
 * {@link Members} of the set, and shows them with each vote. Strictly for use by the engine. Thread-safe.
 *
 * @hidden
 */
public interface ExternalNode extends LockNode {

    /** Like {@link #send}. The reply comes with its server if that has a vote. */
    void vote(Request request, BiConsumer<Reply, Optional<Voter>> reply);

    @Override
    default void send(Request request, Consumer<Reply> reply) {
        vote(request, (answer, _) -> reply.accept(answer));
    }

    /**
     * Reads the server's status. If a new connection reaches another server, later requests go there too. Never blocks.
     *
     * @param sight is called exactly once, within some seconds
     */
    void look(Look look, Consumer<Sight> sight);

    /**
     * Changes the server of the last look. Never blocks.
     *
     * @param changed is called exactly once, with true if the change certainly had an effect
     */
    void change(Change change, Consumer<Boolean> changed);

    /**
     * A server that votes in this place, and what it records.
     *
     * @hidden
     */
    record Voter(int place, String generation, Members members) {

        /** The server as the others must record it. */
        Member member() {
            Member own = members.at(place);
            return own.generation().equals(generation) ? own : Member.UNRECORDED;
        }
    }

    /**
     * A status request that also tells the server which servers the sender reaches.
     *
     * @param nonce as in {@link Request.Status}
     * @param afresh whether it needs a new connection. Otherwise it uses that of the last look
     * @param reached for each place, the generation of the member that the sender reaches, or {@link #NOBODY}. If the
     *     server records that member, it counts as in use
     * @param inUseMillis for how long
     * @param signature identifies all servers that the sender reaches; empty if one did not answer. The server stores it
     *     for the sender's cluster
     * @param clusters all clusters that share the set, beginning with that of the sender
     * @hidden
     */
    record Look(
            String nonce,
            boolean afresh,
            List<String> reached,
            long inUseMillis,
            String signature,
            List<String> clusters) {

        /**
         * The sender reaches no member in this place.
         *
         * @hidden
         */
        public static final String NOBODY = "?";
    }

    /**
     * The answer to a look.
     *
     * @param run identifies the server's process; empty if it is not known
     * @param status the reply to a {@link Request.Status}
     * @param members empty unless the status is {@link Reply.Admitted} or {@link Reply.Forgotten}
     * @param inUse the places whose recorded member some process has reached lately
     * @param signed the clusters that have stored the look's signature
     * @hidden
     */
    record Sight(String run, Reply status, Members members, Set<Integer> inUse, Set<String> signed) {

        /** The server did not answer, or cannot be a node. */
        public static Sight without(Reply status) {
            return refused("", status);
        }

        /** This server process cannot be the node, for example because it has the data of another one. */
        public static Sight refused(String run, Reply status) {
            return new Sight(run, status, new Members(List.of()), Set.of(), Set.of());
        }

        /** Identifies the server and its memory, also before it votes; empty if the server showed none. */
        String generation() {
            return switch (status) {
                case Reply.Admitted admitted -> admitted.generation();
                case Reply.Forgotten loss -> loss.nonce();
                default -> "";
            };
        }

        /** The server's largest number. */
        long max() {
            return switch (status) {
                case Reply.Admitted admitted -> admitted.max();
                case Reply.Forgotten loss -> loss.max();
                default -> 0;
            };
        }
    }

    /**
     * One atomic step on the server.
     *
     * @hidden
     */
    sealed interface Change {

        /**
         * Records a member with a greater turn, if the place still has the expected one. The server keeps a member that
         * is in use, and never changes its own place while it votes.
         *
         * @hidden
         */
        record Enter(int place, Member expected, Member member) implements Change {}

        /**
         * Admits the server if it still records the expected members. It then also records each inherited one that has
         * a greater turn, because its predecessor may have had to show them.
         *
         * @hidden
         */
        record Admit(Request.Admit admit, Members expected, Members inherited) implements Change {}

        /**
         * Ends this generation unless it is in use. The server then has no vote, as after a loss of memory.
         *
         * @hidden
         */
        record Expel(String generation) implements Change {}
    }
}
