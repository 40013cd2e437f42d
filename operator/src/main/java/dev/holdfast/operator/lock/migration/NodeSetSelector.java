package dev.holdfast.operator.lock.migration;

import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.operator.lock.clusters.ClusterLockReporter;
import dev.holdfast.operator.lock.clusters.SharingRules;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.DedicatedNodeSetCreator;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.clusters.SharedLockRecords;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.reconciler.ResourceCache;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Decides which Redis nodes the sidecars of a lock may use, or why they may use none. Thread-safe. */
public final class NodeSetSelector {

    private static final String NO_CLUSTER_REDIS_MESSAGE =
            "there is no Redis for the cluster yet; if it is switched off (clusterNodeSet.enabled of the chart), delete the lock"
                    + " and apply it again with a nodeSet of this namespace";

    private final KubernetesClient client;
    private final NodeSetSettings nodeSetSettings;
    private final Function<String, NodeSetResolution> clusterRedisNodesLookup;
    private final SharedSets sharedSets;
    private final NodeSetMigration migration;

    /**
     * Creates the selector. The given function returns the Redis nodes that a namespace uses in the cluster-wide node
     * set, and may block.
     */
    public NodeSetSelector(
            KubernetesClient client,
            NodeSetSettings nodeSetSettings,
            Function<String, NodeSetResolution> clusterRedisNodesLookup,
            SharedSets sharedSets,
            NodeSetMigration migration) {
        this.client = client;
        this.nodeSetSettings = nodeSetSettings;
        this.clusterRedisNodesLookup = clusterRedisNodesLookup;
        this.sharedSets = sharedSets;
        this.migration = migration;
    }

    /**
     * Returns the Redis nodes that the lock may use, or the reason to wait. Does not apply the multi-cluster checks of
     * {@link SharingRules}. May block if the lock uses the cluster's Redis.
     *
     * @param configuration the configuration that the lock's sidecars read last
     */
    public NodeSetResolution selectNodes(
            DistributedLock lock, Optional<RedisNodeSet> set, LockHolders holders, Optional<String> configuration) {
        Instant nodeSetCreatedAt = set.map(it -> Instant.parse(it.getMetadata().getCreationTimestamp()))
                .orElse(Instant.MAX);
        return migration.usableNodes(lock, configuration, selectNodes(lock, set), nodeSetCreatedAt, holders);
    }

    /** The Redis nodes that the lock's spec requests, regardless of any migration. */
    private NodeSetResolution selectNodes(DistributedLock lock, Optional<RedisNodeSet> set) {
        Optional<String> unknown =
                UnknownValues.describeUnknownValue(lock).or(() -> set.flatMap(UnknownValues::describeUnknownValue));
        if (unknown.isPresent()) {
            return new NodeSetResolution.Waiting("UnknownValue", unknown.get());
        }
        boolean isOnCluster = lock.getSpec().nodeSet() == null;
        String name = nodeSetIdOf(lock).getName();
        if (set.isEmpty() && DedicatedNodeSetCreator.isRequestedBy(lock)) {
            return new NodeSetResolution.Waiting(
                    "NodeSetStarting", "the operator creates " + NodeSetNames.displayName(name));
        }
        if (set.isEmpty()) {
            return new NodeSetResolution.Waiting(
                    "NodeSetMissing", isOnCluster ? NO_CLUSTER_REDIS_MESSAGE : missingNodeSetMessage(name));
        }
        Duration lease = lock.getSpec().leaseDuration();
        Duration maxLeaseDuration = set.get().getSpec().maxLeaseDuration();
        if (lease.compareTo(maxLeaseDuration) > 0) {
            return new NodeSetResolution.Waiting(
                    "LeaseTooLong",
                    "leaseDuration " + DurationText.format(lease) + " is above maxLeaseDuration "
                            + DurationText.format(maxLeaseDuration) + " of " + NodeSetNames.displayName(name)
                            + "; shorten it, or delete the lock and apply it again with another node set");
        }
        NodeSetResolution nodes = isOnCluster
                ? clusterRedisNodesLookup.apply(lock.getMetadata().getNamespace())
                : NodeSetResolution.of(set.get(), nodeSetSettings.clusterName());
        // Take the cluster IPs from this controller's cached node set, because its changes trigger the lock's
        // reconciliation.
        return nodes instanceof NodeSetResolution.Ready(var fileNodes, var quorum, var summary)
                ? new NodeSetResolution.Ready(
                        fileNodes.withClusterIps(NodeSetNames.clusterIpsByHost(set.get())), quorum, summary)
                : nodes;
    }

    private String missingNodeSetMessage(String name) {
        String otherwise = nodeSetSettings.clusterNodeSetSpec().isPresent()
                ? ", or delete the lock and apply it again without nodeSet to use the cluster's Redis"
                : "";
        return "no RedisNodeSet \"" + name + "\" in this namespace; apply one" + otherwise;
    }

    /** The name of this cluster, if it shares the set with others. */
    public Optional<String> clusterNameIfShared(Optional<RedisNodeSet> set) {
        return set.filter(it -> NodeSetNames.sharingClusterNames(it).contains(nodeSetSettings.clusterName()))
                .map(_ -> nodeSetSettings.clusterName());
    }

    /**
     * Returns a reason to wait if the lock's {@code spec.nodeSet} should name a node set that clusters share, but does
     * not.
     *
     * <p>For a new lock without an explicit node set, the node sets are listed from the API server, because the cache
     * may lack a new shared set. If a shared set is created only after that call, the other clusters still learn of
     * this lock, because {@link ClusterLockReporter} includes it in its first report on that set.
     */
    public Optional<NodeSetResolution.Waiting> reasonToWaitIfSpecMustNameSharedSet(
            DistributedLock lock, boolean isNewLock, ResourceCache<RedisNodeSet> nodeSetCache) {
        String namespace = lock.getMetadata().getNamespace();
        List<RedisNodeSet> sets = isNewLock
                        && SharingRules.hasNoExplicitNodeSet(lock)
                        && !nodeSetSettings.clusterName().isEmpty()
                ? client.resources(RedisNodeSet.class)
                        .inNamespace(namespace)
                        .list()
                        .getItems()
                : nodeSetCache.list(namespace, _ -> true).toList();
        return SharingRules.reasonToWaitIfSpecMustNameSharedSet(
                lock,
                sets,
                set -> sharedSets.otherClusterLockDescriptions(
                        set, lock.getMetadata().getName()));
    }

    /**
     * Before a lock on unshared Redis nodes gets its first configuration, checks that no other cluster has it on a
     * shared node set (rules 3 and 4 of {@link SharingRules}). Blocks on the API server.
     */
    public NodeSetResolution checkLockIsNotSharedElsewhere(DistributedLock lock, NodeSetResolution nodes) {
        if (nodeSetSettings.clusterName().isEmpty()
                || SharingRules.isForThisClusterOnly(lock)
                || !(nodes instanceof NodeSetResolution.Ready ready)
                || ready.nodes().sharing().isPresent()) {
            return nodes;
        }
        String namespace = lock.getMetadata().getNamespace();
        String name = lock.getMetadata().getName();
        List<RedisNodeSet> shared =
                client.resources(RedisNodeSet.class).inNamespace(namespace).list().getItems().stream()
                        .filter(set -> clusterNameIfShared(Optional.of(set)).isPresent())
                        .toList();
        return shared.stream()
                .flatMap(set -> SharingRules.reasonToWaitUntilLockIsReportedAsUnshared(
                        set, sharedSets.publishedLockDescription(set, name))
                        .stream())
                .<NodeSetResolution>map(waiting -> waiting)
                .findFirst()
                .or(() -> SharingRules.reasonToWaitIfSpecMustNameSharedSet(
                        lock, shared, set -> sharedSets.otherClusterLockDescriptions(set, name)))
                .or(() -> new SharedLockRecords(client)
                        .findNodeSetName(namespace, name)
                        .filter(former -> shared.stream()
                                .noneMatch(set -> set.getMetadata().getName().equals(former)))
                        .map(former -> SharingRules.reasonToWaitAfterSharedSetWasDeleted(name, former)))
                .orElse(nodes);
    }

    public ResourceID nodeSetIdOf(DistributedLock lock) {
        String named = lock.getSpec().nodeSet();
        return named == null
                ? new ResourceID(PodContract.CLUSTER_NODE_SET, nodeSetSettings.operatorNamespace())
                : new ResourceID(named, lock.getMetadata().getNamespace());
    }
}
