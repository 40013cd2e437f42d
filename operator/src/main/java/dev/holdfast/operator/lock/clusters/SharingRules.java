package dev.holdfast.operator.lock.clusters;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Ready;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import dev.holdfast.operator.nodeset.clusters.SharedLockRecords;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Prevents a lock from running on a shared node set in one cluster and on other Redis nodes in another cluster. No
 * Redis node could detect that split brain, and each cluster would have its own holder. The operator therefore writes a
 * lock's first configuration Secret, without which no pod starts, only if these rules allow it:
 *
 * <ol>
 *   <li>If a namespace already has a shared node set, a new lock must set {@code spec.nodeSet} explicitly. It must name
 *       a shared set if another cluster runs the lock on that set.
 *   <li>A lock on the shared set waits while another cluster reports a lock of the same name on other Redis nodes. This
 *       covers the locks that are older than the set.
 *   <li>Each cluster publishes where its lock runs before it reads the reports of the others. This covers locks that
 *       are created at the same time.
 *   <li>A lock name that was shared still counts as shared after the set is deleted in this cluster, because the other
 *       clusters may continue to use it.
 * </ol>
 */
public final class SharingRules {

    static final String REASON_NODE_SET_NOT_NAMED = "NodeSetNotNamed";

    private SharingRules() {}

    /** Whether the lock's author left {@code nodeSet} unset, even if the webhook has filled it in since. */
    public static boolean hasNoExplicitNodeSet(DistributedLock lock) {
        boolean isBoundByWebhook =
                PodContract.OWN_NODE_SET.equals(lock.getSpec().nodeSet())
                        && PodContract.OWN_NODE_SET.equals(
                                lock.getMetadata().getLabels().get(PodContract.NODES_LABEL));
        return lock.getSpec().nodeSet() == null || isBoundByWebhook;
    }

    /**
     * Returns why the lock must wait if it should name a shared node set and does not (rule 1 of this class).
     *
     * @param sets the node sets of the lock's namespace
     * @param otherClusterReports returns what the other clusters of a set report about this lock
     */
    public static Optional<Waiting> reasonToWaitIfSpecMustNameSharedSet(
            DistributedLock lock, List<RedisNodeSet> sets, Function<RedisNodeSet, Stream<String>> otherClusterReports) {
        List<RedisNodeSet> shared = sets.stream()
                .filter(set -> !NodeSetNames.sharingClusterNames(set).isEmpty())
                .toList();
        boolean isSettled = shared.stream()
                        .anyMatch(set -> set.getMetadata()
                                .getName()
                                .equals(lock.getSpec().nodeSet()))
                || isForThisClusterOnly(lock);
        return shared.stream()
                .filter(_ -> !isSettled)
                .filter(set -> hasNoExplicitNodeSet(lock)
                        || otherClusterReports
                                .apply(set)
                                .map(ClusterLockReport::parse)
                                .anyMatch(ClusterLockReport.OnSharedSet.class::isInstance))
                .map(set -> set.getMetadata().getName())
                .min(Comparator.naturalOrder())
                .map(set -> new Waiting(
                        REASON_NODE_SET_NOT_NAMED,
                        "clusters share " + NodeSetNames.displayName(set)
                                + " of this namespace, but this lock does not name it, so"
                                + " each cluster could have a holder; scale its pods to zero, delete it, and apply it with"
                                + " nodeSet: " + set + "; if it is for this cluster alone, annotate it with "
                                + PodContract.THIS_CLUSTER_ONLY_ANNOTATION + "=true"));
    }

    public static boolean isForThisClusterOnly(DistributedLock lock) {
        return "true".equals(lock.getMetadata().getAnnotations().get(PodContract.THIS_CLUSTER_ONLY_ANNOTATION));
    }

    /**
     * Makes a lock that does not use this shared node set wait until this cluster has published that fact to the other
     * clusters, as {@link ClusterLockReport.OnOtherNodes} (rule 3 of this class). Returns the reason to wait, or empty
     * once the report is published.
     */
    public static Optional<Waiting> reasonToWaitUntilLockIsReportedAsUnshared(
            RedisNodeSet set, Optional<String> publishedReport) {
        return publishedReport
                        .map(ClusterLockReport::parse)
                        .filter(ClusterLockReport.OnOtherNodes.class::isInstance)
                        .isPresent()
                ? Optional.empty()
                : Optional.of(new Waiting(
                        "NodeSetStarting",
                        "the operator checks that no other cluster has this lock on "
                                + NodeSetNames.displayName(set.getMetadata().getName())
                                + "; if that lasts, see the status of that set, or annotate the lock with "
                                + PodContract.THIS_CLUSTER_ONLY_ANNOTATION + "=true"));
    }

    /** The reason to wait for a lock whose shared node set was deleted in this cluster (rule 4 of this class). */
    public static Waiting reasonToWaitAfterSharedSetWasDeleted(String lock, String set) {
        return new Waiting(
                "SharedSetDeleted",
                "clusters shared this lock on " + NodeSetNames.displayName(set)
                        + ", and another cluster may still hold it; apply that set and name it in nodeSet, or, if no other cluster runs this lock, delete the Secret "
                        + SharedLockRecords.secretName(lock));
    }

    /**
     * Keeps a lock from getting its first configuration if its spec should name a shared node set but does not. In that
     * case, returns {@code missingReferenceReason} in place of the Redis nodes. Returns {@code nodes} unchanged if the
     * lock already has a configuration, or is waiting for a node set migration.
     */
    public static NodeSetResolution withholdNodesIfSpecMustNameSharedSet(
            NodeSetResolution nodes, Optional<Waiting> missingReferenceReason, Optional<String> configuration) {
        boolean waitsToMove =
                nodes instanceof Waiting waiting && waiting.reason().equals(Waiting.NODE_SET_REPLACED);
        return missingReferenceReason.isPresent() && configuration.isEmpty() && !waitsToMove
                ? missingReferenceReason.get()
                : nodes;
    }

    /**
     * Checks whether the lock may use a node set that clusters share. Returns the given Redis nodes if it may, or if
     * they are not shared, and otherwise the reason to wait.
     *
     * @param configuration the configuration that the lock's sidecars read last
     */
    public static NodeSetResolution checkSharedSetUsable(
            DistributedLock lock,
            NodeSetResolution nodes,
            Optional<SharedLock> sharedLock,
            Optional<String> configuration) {
        if (!(nodes instanceof Ready ready) || ready.nodes().sharing().isEmpty()) {
            return nodes;
        }
        boolean isFirst = isFirstLockFileForNodes(nodes, configuration);
        return checkSpecIsShareable(lock)
                .or(() -> sharedLock
                        .flatMap(SharedLock::localClusterExclusionReason)
                        .map(it -> new Waiting(it.reason(), it.message())))
                .or(() -> isFirst ? reasonToWaitForOtherClusters(ready, sharedLock) : Optional.empty())
                .<NodeSetResolution>map(refusal -> refusal)
                .orElse(nodes);
    }

    /**
     * Whether the sidecars' configuration is about to name these Redis nodes for the first time: the nodes are
     * resolved, and the current configuration is missing or does not name them.
     */
    public static boolean isFirstLockFileForNodes(NodeSetResolution nodes, Optional<String> configuration) {
        return nodes instanceof Ready ready
                && !configuration
                        .flatMap(text -> LockFile.uidIn(Json.parseObject(text)))
                        .equals(Optional.of(ready.nodes().uid()));
    }

    private static Optional<Waiting> checkSpecIsShareable(DistributedLock lock) {
        if (lock.getSpec().mode() == Mode.Shards) {
            return Optional.of(new Waiting(
                    "NotAcrossClusters",
                    "clusters cannot divide shards among them; delete the lock, and apply it with a nodeSet of this cluster"
                            + " alone, or in mode Leader"));
        }
        if (lock.getSpec().holders() > 1) {
            return Optional.of(new Waiting(
                    "NotAcrossClusters",
                    "a lock across clusters has one holder; remove holders, or delete the lock, and apply it with"
                            + " a nodeSet of this cluster alone"));
        }
        return lock.getSpec().exposure().readinessGate() == ReadinessGate.Holder
                ? Optional.of(new Waiting(
                        "NotAcrossClusters",
                        "with a readiness gate, a rollout would never finish in a cluster that does not have the holder; remove"
                                + " exposure.readinessGate, and use exposure.service"))
                : Optional.empty();
    }

    /**
     * Makes a lock wait for its first configuration on a shared node set while the other clusters' reports are
     * unavailable, or while one of them has the lock on other Redis nodes (rule 2 of this class).
     */
    private static Optional<Waiting> reasonToWaitForOtherClusters(Ready ready, Optional<SharedLock> sharedLock) {
        String set = NodeSetNames.displayName(ready.nodes().name());
        if (sharedLock.filter(SharedLock::isPublishedToOtherClusters).isEmpty()) {
            return Optional.of(new Waiting(
                    "NodeSetStarting", "the operator has not reached a quorum of " + set + " yet; see its status"));
        }
        Sharing sharing = sharedLock.orElseThrow().sharing();
        for (String cluster : sharing.others()) {
            String note =
                    sharedLock.orElseThrow().lockDescriptionsByOtherCluster().get(cluster);
            // Wait for another cluster's missing report only until the set has a quorum. After that, a missing report
            // means that the other cluster was added later, or that the Redis nodes lost its report with their data.
            if (note == null && !ready.hasQuorum()) {
                return Optional.of(new Waiting(
                        "NodeSetStarting",
                        set + " starts when cluster " + cluster + " reaches it too; see its status"));
            }
            if (note != null && ClusterLockReport.parse(note) instanceof ClusterLockReport.OnOtherNodes) {
                return Optional.of(new Waiting(
                        "OtherNodesElsewhere",
                        lockOnOtherRedisNodesMessage(cluster, ready.nodes().name())));
            }
        }
        return Optional.empty();
    }

    /** The message for a cluster that reports {@link ClusterLockReport.OnOtherNodes}, with advice on what to do. */
    static String lockOnOtherRedisNodesMessage(String cluster, String set) {
        return "cluster " + cluster
                + " has a lock of this name on other Redis nodes; there, scale its pods to zero, delete it,"
                + " and apply it with nodeSet: " + set;
    }
}
