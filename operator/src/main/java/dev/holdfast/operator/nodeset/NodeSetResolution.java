package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.clusters.ClusterAgreement;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The result of resolving a lock's node set: either the Redis nodes that its sidecars may use, or the reason why they
 * must wait.
 */
public sealed interface NodeSetResolution {

    /**
     * The Redis nodes that the lock's sidecars may use.
     *
     * @param hasQuorum whether a majority of the nodes votes, that is, is reachable and not quarantined
     * @param quorumSummary a status message, such as {@code 3 of 3 Redis nodes vote}
     */
    record Ready(LockFile.Nodes nodes, boolean hasQuorum, String quorumSummary) implements NodeSetResolution {

        /**
         * Returns a copy whose summary says when a quorum is expected, if the lock is waiting for a quarantine to end.
         */
        public Ready withQuorumExpectedAt(@Nullable Instant at) {
            return hasQuorum
                    ? this
                    : new Ready(nodes, false, quorumSummary + NodeSetStatusBuilder.quorumExpectedSuffix(at));
        }
    }

    /**
     * The lock's sidecars cannot use any Redis nodes yet. The reason and the message appear in a condition of the lock.
     */
    record Waiting(String reason, String message) implements NodeSetResolution {

        /**
         * The condition reason while pods still use the lock's previous node set. It must not be overwritten with
         * another reason meanwhile, because other operator replicas learn of this state from the status.
         */
        public static final String NODE_SET_REPLACED = "NodeSetReplaced";
    }

    /**
     * Resolves the Redis nodes of a node set in the lock's own namespace.
     *
     * @param cluster the name of this cluster; empty if it has none
     */
    static NodeSetResolution of(RedisNodeSet set, String cluster) {
        String name = set.getMetadata().getName();
        List<String> clusters = NodeSetNames.sharingClusterNames(set);
        if (!clusters.isEmpty() && !clusters.contains(cluster)) {
            ClusterAgreement refusal = ClusterAgreement.clusterNameMissing(cluster, set);
            return new Waiting(refusal.reason(), refusal.message());
        }
        if (!NodeBootstrap.isBootstrapped(set)) {
            return new Waiting("NodeSetStarting", "the Redis nodes of RedisNodeSet \"" + name + "\" are starting");
        }
        Optional<Sharing> sharing = clusters.isEmpty() ? Optional.empty() : Optional.of(new Sharing(cluster, clusters));
        String expectedAt = set.getStatus().quorumExpectedAt();
        return ready(set, NodeSetNames.uid(set), false, set.getStatus().voting(), sharing)
                .withQuorumExpectedAt(expectedAt == null ? null : Instant.parse(expectedAt));
    }

    /**
     * Returns the result for a node set that is bootstrapped.
     *
     * @param uid the UID of the set itself, or of a logical set on its nodes
     * @param usesRedisFunctions whether sidecars call functions instead of sending scripts
     * @param votingNodeCount how many nodes vote
     */
    static Ready ready(RedisNodeSet set, String uid, boolean usesRedisFunctions, int votingNodeCount) {
        return ready(set, uid, usesRedisFunctions, votingNodeCount, Optional.empty());
    }

    private static Ready ready(
            RedisNodeSet set, String uid, boolean usesRedisFunctions, int votingNodeCount, Optional<Sharing> sharing) {
        LockFile.Nodes nodes = new LockFile.Nodes(
                set.getMetadata().getName(),
                uid,
                set.getSpec().maxLeaseDuration(),
                NodeSetNames.isDurable(set),
                NodeSetNames.usesTls(set),
                usesRedisFunctions,
                NodeSetNames.addresses(set),
                set.getSpec().external() != null,
                sharing,
                Map.of());
        int size = nodes.addresses().size();
        return new Ready(nodes, votingNodeCount > size / 2, votingNodeCount + " of " + size + " Redis nodes vote");
    }
}
