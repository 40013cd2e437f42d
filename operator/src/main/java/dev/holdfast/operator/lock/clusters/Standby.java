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
public record Standby(List<ClusterShare> clusters, String reason, String message) {

    static final String TYPE = "StandbyReady";
    static final String MISSING = "NoStandby";

    static final Standby UNKNOWN =
            new Standby(List.of(), "NoQuorum", "the operator has not read a quorum of the Redis nodes");

    boolean isReady() {
        return reason.equals(TYPE);
    }

    static Standby of(DistributedLock lock, LockHolders pods, SharedLock seen) {
        if (seen.pods().isEmpty()) {
            return UNKNOWN;
        }
        // The wait queue on the Redis nodes lists only pods that campaign, so otherwise use the operators' reports.
        boolean hasQueue =
                lock.getSpec().mode() == Mode.Leader && seen.pausing().isEmpty();
        List<ClusterShare> clusters = seen.sharing().clusters().stream()
                .map(cluster -> new ClusterShare(
                        cluster,
                        hasQueue ? waiting(seen, cluster) : reported(seen, cluster, pods),
                        seen.pausing().contains(cluster) ? true : null))
                .toList();
        String missing = clusters.stream()
                .filter(cluster -> cluster.candidates() == 0)
                .map(cluster -> whyNone(
                        cluster.name(), Objects.requireNonNull(lock.getSpec().nodeSet()), seen))
                .collect(Collectors.joining("; "));
        return missing.isEmpty()
                ? new Standby(clusters, TYPE, "each cluster has a candidate")
                : new Standby(clusters, MISSING, missing);
    }

    /** How many pods of a cluster hold the lock or wait for it. */
    static int waiting(SharedLock seen, String cluster) {
        return (int) seen.pods().stream()
                .flatMap(pods -> pods.candidates().stream())
                .filter(name -> Sharing.clusterOf(name).equals(cluster))
                .count();
    }

    private static int reported(SharedLock seen, String cluster, LockHolders pods) {
        if (cluster.equals(seen.sharing().cluster())) {
            return pods.candidates();
        }
        return !seen.silent().contains(cluster) && note(seen, cluster) instanceof LockNote.Inside inside
                ? inside.candidates()
                : 0;
    }

    private static LockNote note(SharedLock seen, String cluster) {
        return LockNote.parse(seen.notes().getOrDefault(cluster, ""));
    }

    private static String whyNone(String cluster, String set, SharedLock seen) {
        String none = "cluster " + cluster + " has no candidate";
        if (cluster.equals(seen.sharing().cluster())) {
            return none;
        }
        if (seen.silent().contains(cluster)) {
            return none + ", and its operator does not reach the Redis nodes";
        }
        return switch (note(seen, cluster)) {
            case LockNote.Inside _ -> none;
            case LockNote.Outside _ -> SharingRules.outside(cluster, set);
            case LockNote.None _ ->
                none + ", and no lock of this name on the set; a lock of another name there would have its own holder";
        };
    }
}
