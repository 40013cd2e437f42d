package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.EarlyAdmission;
import dev.holdfast.redlock.FailureCause;
import dev.holdfast.redlock.redis.LockEntries;
import dev.holdfast.redlock.redis.SharedNodes;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Access to the nodes of node sets. Calls block for round trips, and for some seconds if a node does not answer.
 * Thread-safe.
 */
public interface NodeClient {

    /**
     * Admits all nodes of a new set at once, without a quarantine. Only the creator of the set may do this, and only
     * once. Record the beginning before this call, so that no other process repeats it.
     *
     * @return why it failed; the sidecars then admit each node after its quarantine
     */
    Optional<String> admitFresh(RedisNodeSet set, Credentials credentials);

    /** The present state of each node. */
    Inspection inspect(RedisNodeSet set, Credentials credentials);

    /** Works on the nodes' users and functions, and on the node sets of namespaces. */
    <T> T shared(RedisNodeSet set, Credentials operator, Function<SharedNodes, T> work);

    /**
     * Reads the entries of locks. It is not for the thread of a reconciliation.
     *
     * @param slots see {@link LockEntries#read}
     */
    default NodeEntries entries(RedisNodeSet set, Credentials operator, Map<String, Map<String, Integer>> slots) {
        return new NodeEntries(
                shared(set, operator, it -> LockEntries.read(it.set(NodeSetNames.uid(set)), it.resolver(), slots)));
    }

    /**
     * Lets nodes that lost their memory vote again after their quarantine. Every sidecar does the same, but a node set
     * may have no sidecar now. Returns at once, and continues for two minutes after the last call.
     *
     * @param uids the sets on these nodes that lack a vote; this set itself, and those of namespaces
     * @param early what ends the quarantine of a set early, by its uid
     * @return by uid, when the sets that lack a quorum will probably have one
     */
    Map<String, Instant> watchQuarantine(
            RedisNodeSet set,
            Set<String> uids,
            Function<String, Optional<EarlyAdmission>> early,
            Credentials credentials);

    /**
     * How often {@link #watchQuarantine} has let a node vote while too few others could be read, so that the order of
     * fencing tokens depends on wall clocks. External nodes do not count, because each new set of them begins so. Never
     * blocks.
     */
    default long clockRecoveries() {
        return 0;
    }

    /**
     * What the operator has found on the nodes of a set.
     *
     * @param nodes in the order of the set
     * @param causes why nodes do not vote, by their names; most failures have no cause
     */
    record Inspection(List<Node> nodes, Map<String, FailureCause> causes) {}

    /**
     * What the operator logs in with.
     *
     * @param password empty if the operator does not log in
     * @param certificateAuthority PEM of the nodes' CA; empty without TLS
     */
    record Credentials(String user, String password, String certificateAuthority) {

        /** For nodes without a login. */
        public static final Credentials NONE = new Credentials("", "", "");

        @Override
        public String toString() {
            return user;
        }
    }

    /** Lets other reconciliations continue while one waits. */
    interface Yielding {
        <T> T whileOthersGoOn(Supplier<T> waiting);
    }

    /** Lets other reconciliations continue during each call. A node that does not answer delays only its own set. */
    record YieldingClient(NodeClient nodes, Yielding patience) implements NodeClient {

        @Override
        public Optional<String> admitFresh(RedisNodeSet set, Credentials credentials) {
            return patience.whileOthersGoOn(() -> nodes.admitFresh(set, credentials));
        }

        @Override
        public Inspection inspect(RedisNodeSet set, Credentials credentials) {
            return patience.whileOthersGoOn(() -> nodes.inspect(set, credentials));
        }

        @Override
        public <T> T shared(RedisNodeSet set, Credentials operator, Function<SharedNodes, T> work) {
            return patience.whileOthersGoOn(() -> nodes.shared(set, operator, work));
        }

        /** The caller has no place among the reconciliations that it could give up. */
        @Override
        public NodeEntries entries(RedisNodeSet set, Credentials operator, Map<String, Map<String, Integer>> slots) {
            return nodes.entries(set, operator, slots);
        }

        @Override
        public Map<String, Instant> watchQuarantine(
                RedisNodeSet set,
                Set<String> uids,
                Function<String, Optional<EarlyAdmission>> early,
                Credentials credentials) {
            return nodes.watchQuarantine(set, uids, early, credentials);
        }

        @Override
        public long clockRecoveries() {
            return nodes.clockRecoveries();
        }
    }
}
