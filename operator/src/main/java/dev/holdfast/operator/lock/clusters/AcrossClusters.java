package dev.holdfast.operator.lock.clusters;

import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.clusters.SharedLock;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The part of a lock's status that concerns other clusters.
 *
 * @param cluster the name of this cluster; empty unless it shares the lock
 * @param elsewhere the holder, if it runs in another cluster
 * @param pausing the other clusters that have paused the lock
 * @param notNamed present if the lock may be meant for a shared node set that it does not name
 */
public record AcrossClusters(
        Optional<String> cluster,
        Optional<Holder> elsewhere,
        List<String> pausing,
        Optional<Standby> standby,
        Optional<ClusterHandover> handover,
        Optional<LockNodes.Waiting> notNamed) {

    /**
     * Combines this cluster's pods with what the Redis nodes show of the other clusters.
     *
     * @param pods this cluster's pods, without the leases that a {@linkplain #tokenElsewhere holder in another cluster}
     *     has superseded
     */
    public static AcrossClusters of(
            DistributedLock lock,
            Optional<String> cluster,
            Optional<SharedLock> seen,
            LockHolders pods,
            Optional<LockNodes.Waiting> notNamed) {
        return new AcrossClusters(
                cluster,
                leaseElsewhere(seen).filter(_ -> pods.holds().isEmpty()).map(AcrossClusters::holder),
                seen.map(SharedLock::pausingElsewhere).orElse(List.of()),
                cluster.map(_ -> seen.map(it -> Standby.of(lock, pods, it)).orElse(Standby.UNKNOWN)),
                ClusterHandover.next(lock, cluster.isPresent(), seen),
                notNamed);
    }

    public boolean isPausedElsewhere() {
        return !pausing.isEmpty();
    }

    public void addTo(Conditions conditions) {
        standby.ifPresent(it -> conditions.set(Standby.TYPE, it.isReady(), it.reason(), it.message()));
        handover.ifPresent(it -> conditions.set(ClusterHandover.TYPE, it.isDone(), it.reason(), it.message()));
    }

    /**
     * The fencing token of the holder if it runs in another cluster, or else 0. A pod of this cluster with a smaller
     * token no longer holds the lock.
     */
    public static long tokenElsewhere(Optional<SharedLock> seen) {
        return leaseElsewhere(seen).map(SharedLock.Renewed::token).orElse(0L);
    }

    private static Optional<SharedLock.Renewed> leaseElsewhere(Optional<SharedLock> seen) {
        return seen.flatMap(it ->
                it.lease().filter(lease -> !lease.cluster().equals(it.sharing().cluster())));
    }

    /**
     * Builds the status entry for a holder in another cluster. Its start time is derived from the fencing token, which
     * is the holder's wall time in microseconds unless an earlier holder's clock was ahead.
     */
    private static Holder holder(SharedLock.Renewed lease) {
        Instant since = Instant.ofEpochSecond(lease.token() / 1_000_000);
        return new Holder(Sharing.podOf(lease.holder()), null, null, lease.token(), since.toString(), lease.cluster());
    }

    /**
     * Qualifies the pod name of a holder in another cluster with that cluster's name, as on the Redis nodes. This
     * distinguishes it from a local pod of the same name. Empty for a holder in this cluster.
     */
    public static Optional<Holder> withFullName(Holder holder) {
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
