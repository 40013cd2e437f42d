package dev.holdfast.operator.lock.clusters;

import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The part of a lock's status that concerns other clusters.
 *
 * @param localClusterName the name of this cluster; empty unless it shares the lock
 * @param remoteHolder the holder, if it runs in another cluster
 * @param pausingClusters the other clusters that have paused the lock
 * @param missingSharedSetReference the reason to wait if clusters share a node set that the lock's {@code spec.nodeSet} should
 *     name, but does not
 */
public record CrossClusterStatus(
        Optional<String> localClusterName,
        Optional<Holder> remoteHolder,
        List<String> pausingClusters,
        Optional<StandbyReadyCondition> standbyReadyCondition,
        Optional<ClusterHandover> handover,
        Optional<NodeSetResolution.Waiting> missingSharedSetReference) {

    /**
     * Combines this cluster's pods with what the Redis nodes show of the other clusters.
     *
     * @param pods this cluster's pods, without the leases that a {@linkplain #remoteHolderToken holder in another cluster}
     *     has superseded
     */
    public static CrossClusterStatus of(
            DistributedLock lock,
            Optional<String> cluster,
            Optional<SharedLock> sharedLock,
            LockHolders pods,
            Optional<NodeSetResolution.Waiting> missingSharedSetReference) {
        return new CrossClusterStatus(
                cluster,
                remoteLease(sharedLock).filter(_ -> pods.leases().isEmpty()).map(CrossClusterStatus::toStatusHolder),
                sharedLock.map(SharedLock::otherPausingClusters).orElse(List.of()),
                cluster.map(_ -> sharedLock
                        .map(it -> StandbyReadyCondition.of(lock, pods, it))
                        .orElse(StandbyReadyCondition.UNKNOWN)),
                ClusterHandover.next(lock, cluster.isPresent(), sharedLock),
                missingSharedSetReference);
    }

    public boolean isPausedByOtherCluster() {
        return !pausingClusters.isEmpty();
    }

    public void addTo(Conditions conditions) {
        standbyReadyCondition.ifPresent(
                it -> conditions.set(StandbyReadyCondition.TYPE, it.isReady(), it.reason(), it.message()));
        handover.ifPresent(it -> conditions.set(ClusterHandover.TYPE, it.hasSucceeded(), it.reason(), it.message()));
    }

    /**
     * The fencing token of the holder if it runs in another cluster, or else 0. A pod of this cluster with a smaller
     * token no longer holds the lock.
     */
    public static long remoteHolderToken(Optional<SharedLock> sharedLock) {
        return remoteLease(sharedLock).map(SharedLock.ActiveLease::token).orElse(0L);
    }

    private static Optional<SharedLock.ActiveLease> remoteLease(Optional<SharedLock> sharedLock) {
        return sharedLock.flatMap(it ->
                it.lease().filter(lease -> !lease.cluster().equals(it.sharing().cluster())));
    }

    /**
     * Builds the status entry for a holder in another cluster. Its start time is derived from the fencing token, which
     * is the holder's wall time in microseconds unless an earlier holder's clock was ahead.
     */
    private static Holder toStatusHolder(SharedLock.ActiveLease lease) {
        Instant since = Instant.ofEpochSecond(lease.token() / 1_000_000);
        return new Holder(Sharing.podOf(lease.holder()), null, null, lease.token(), since.toString(), lease.cluster());
    }

    /**
     * Qualifies the pod name of a holder in another cluster with that cluster's name, as on the Redis nodes. This
     * distinguishes it from a local pod of the same name. Empty for a holder in this cluster.
     */
    public static Optional<Holder> withClusterQualifiedName(Holder holder) {
        return Optional.ofNullable(holder.cluster())
                .filter(_ -> holder.uid() == null)
                .map(cluster -> new Holder(
                        Sharing.holder(holder.pod(), cluster),
                        null,
                        null,
                        holder.fencingToken(),
                        holder.since(),
                        cluster));
    }
}
