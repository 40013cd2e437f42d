package dev.holdfast.operator.lock.migration;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import io.javaoperatorsdk.operator.api.reconciler.ResourceCache;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The node set that the running sidecars of a lock actually use. During a migration, the lock's spec names a different
 * set, which does not have the lock's leases.
 *
 * @param uid the uid of the node set, or of a logical set: one namespace's own keys and Redis user on the cluster-wide
 *     node set
 * @param clusterNameIfShared the name of this cluster, if it shares the set with others
 */
public record NodeSetInUse(ResourceID nodeSetId, String uid, Optional<String> clusterNameIfShared) {

    /**
     * Validates a uid from a lock's configuration. Users can edit that configuration, and a malformed uid must not
     * disturb the Redis connection over which the locks of all namespaces are read.
     */
    private static final Pattern VALID_UID = Pattern.compile("[A-Za-z0-9._-]{1,253}");

    /**
     * Determines the node set that the lock's sidecars use. Empty if it was deleted or is unknown.
     *
     * @param configuration the configuration that the lock's sidecars read last
     */
    public static Optional<NodeSetInUse> of(
            DistributedLock lock,
            NodeSetResolution nodes,
            Optional<String> configuration,
            LockHolders pods,
            ResourceCache<RedisNodeSet> sets,
            NodeSetSettings settings) {
        String namespace = lock.getMetadata().getNamespace();
        if (nodes instanceof NodeSetResolution.Ready ready) {
            return Optional.of(fromLockFileNodes(namespace, ready.nodes(), settings));
        }
        if (configuration.isEmpty()) {
            return sets.list(namespace, set -> isUsedByLivePods(set, pods))
                    .findAny()
                    .map(set -> new NodeSetInUse(
                            ResourceID.fromResource(set),
                            NodeSetNames.uid(set),
                            Optional.of(settings.clusterName())
                                    .filter(NodeSetNames.sharingClusterNames(set)::contains)));
        }
        return configuration
                .flatMap(NodeSetInUse::parseNodes)
                .filter(old -> VALID_UID.matcher(old.uid()).matches())
                .flatMap(old -> Optional.of(fromLockFileNodes(namespace, old, settings))
                        .filter(used -> sets.get(used.nodeSetId)
                                .filter(set -> NodeSetNames.addresses(set).equals(old.addresses()))
                                .isPresent()));
    }

    private static NodeSetInUse fromLockFileNodes(String namespace, LockFile.Nodes nodes, NodeSetSettings settings) {
        boolean isOnCluster = nodes.name().equals(PodContract.CLUSTER_NODE_SET);
        return new NodeSetInUse(
                new ResourceID(nodes.name(), isOnCluster ? settings.operatorNamespace() : namespace),
                nodes.uid(),
                nodes.sharing().map(Sharing::cluster));
    }

    private static Optional<LockFile.Nodes> parseNodes(String configuration) {
        try {
            return Optional.of(LockFile.ofJson(Json.parseObject(configuration)).nodeSet());
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }

    /**
     * Whether the lock's running pods use this node set: the webhook assigned it to at least one of them, and no pod
     * may be using another set or an earlier set of the same name. This is the fallback for finding the node set if the
     * lock was deleted and created again, so that the Secret that configured the running pods is gone.
     */
    private static boolean isUsedByLivePods(RedisNodeSet set, LockHolders pods) {
        String name = set.getMetadata().getName();
        return pods.livePods().stream().anyMatch(pod -> pods.isAssignedToNodeSet(name, pod))
                && !pods.mayHaveSidecarOnOtherNodeSet(
                        name, Instant.parse(set.getMetadata().getCreationTimestamp()));
    }

    /** The holder name under which the Redis nodes know a pod of this cluster. */
    public String holderNameOnRedis(String pod) {
        return clusterNameIfShared.map(name -> Sharing.holder(pod, name)).orElse(pod);
    }
}
