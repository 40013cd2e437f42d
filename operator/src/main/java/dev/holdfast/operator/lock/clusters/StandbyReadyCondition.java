package dev.holdfast.operator.lock.clusters;

import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockStatus.ClusterShare;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * The condition {@code StandbyReady} of a shared lock: whether each cluster has a pod that could take the lock over.
 *
 * @param clusters the state of each cluster; empty if too few Redis nodes have responded
 */
public record StandbyReadyCondition(List<ClusterShare> clusters, String reason, String message) {

    static final String TYPE = "StandbyReady";
    static final String REASON_NO_STANDBY = "NoStandby";

    static final StandbyReadyCondition UNKNOWN =
            new StandbyReadyCondition(List.of(), "NoQuorum", "the operator has not read a quorum of the Redis nodes");

    boolean isReady() {
        return reason.equals(TYPE);
    }

    static StandbyReadyCondition of(DistributedLock lock, LockHolders pods, SharedLock sharedLock) {
        if (sharedLock.contenders().isEmpty()) {
            return UNKNOWN;
        }
        // The wait queue on the Redis nodes lists only pods that campaign, which they do only for an unpaused Leader
        // lock. For any other lock, use the counts that the clusters' operators report.
        boolean hasQueue = lock.getSpec().mode() == Mode.Leader
                && sharedLock.pausingClusters().isEmpty();
        List<ClusterShare> clusters = sharedLock.sharing().clusters().stream()
                .map(cluster -> new ClusterShare(
                        cluster,
                        hasQueue
                                ? queuedCandidateCount(sharedLock, cluster)
                                : reportedCandidateCount(sharedLock, cluster, pods),
                        sharedLock.pausingClusters().contains(cluster) ? true : null))
                .toList();
        String missing = clusters.stream()
                .filter(cluster -> cluster.candidates() == 0)
                .map(cluster -> noCandidateMessage(
                        cluster.name(), Objects.requireNonNull(lock.getSpec().nodeSet()), sharedLock))
                .collect(Collectors.joining("; "));
        return missing.isEmpty()
                ? new StandbyReadyCondition(clusters, TYPE, "each cluster has a candidate")
                : new StandbyReadyCondition(clusters, REASON_NO_STANDBY, missing);
    }

    /** How many pods of a cluster hold the lock or wait for it. */
    static int queuedCandidateCount(SharedLock sharedLock, String cluster) {
        return (int) sharedLock.contenders().stream()
                .flatMap(pods -> pods.candidates().stream())
                .filter(name -> Sharing.clusterOf(name).equals(cluster))
                .count();
    }

    private static int reportedCandidateCount(SharedLock sharedLock, String cluster, LockHolders pods) {
        if (cluster.equals(sharedLock.sharing().cluster())) {
            return pods.candidateCount();
        }
        return !sharedLock.unresponsiveClusters().contains(cluster)
                        && lockReportOfOtherCluster(sharedLock, cluster)
                                instanceof ClusterLockReport.OnSharedSet onSharedSet
                ? onSharedSet.candidateCount()
                : 0;
    }

    private static ClusterLockReport lockReportOfOtherCluster(SharedLock sharedLock, String cluster) {
        return ClusterLockReport.parse(
                sharedLock.lockDescriptionsByOtherCluster().getOrDefault(cluster, ""));
    }

    private static String noCandidateMessage(String cluster, String set, SharedLock sharedLock) {
        String none = "cluster " + cluster + " has no candidate";
        if (cluster.equals(sharedLock.sharing().cluster())) {
            return none;
        }
        if (sharedLock.unresponsiveClusters().contains(cluster)) {
            return none + ", and its operator does not reach the Redis nodes";
        }
        return switch (lockReportOfOtherCluster(sharedLock, cluster)) {
            case ClusterLockReport.OnSharedSet _ -> none;
            case ClusterLockReport.OnOtherNodes _ -> SharingRules.lockOnOtherRedisNodesMessage(cluster, set);
            case ClusterLockReport.NoLock _ ->
                none + ", and no lock of this name on the set; a lock of another name there would have its own holder";
        };
    }
}
