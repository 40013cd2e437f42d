package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.contract.Sharing;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * A snapshot of one multi-cluster lock, read from the Redis nodes at most a few seconds ago. A <em>description</em> is
 * a serialized {@code ClusterLockReport}, in which a cluster's operator tells the other clusters whether its lock uses
 * the shared node set, and how many candidate pods it has.
 *
 * @param localClusterExclusionReason why this cluster may not use the node set, if it may not
 * @param isPublishedToOtherClusters whether a quorum of Redis nodes had accepted this cluster's name and stored its
 *     description of the lock before the other clusters' descriptions were read
 * @param lockDescriptionsByOtherCluster each other cluster's latest description of the lock, however old. The value is
 *     an empty string if that cluster's report does not mention the lock. A cluster that has never reported has no
 *     entry
 * @param unresponsiveClusters the other clusters without a recent report
 * @param pausingClusters the clusters that were pausing the lock when a quorum of nodes last responded
 * @param hasOwnOrOrphanedPauseMarker whether a Redis node has a pause marker that this cluster has set, or that belongs
 *     to none of the clusters that the node set lists
 * @param contenders the holder and the candidates; empty if too few nodes responded
 */
public record SharedLock(
        Sharing sharing,
        Optional<ClusterAgreement> localClusterExclusionReason,
        boolean isPublishedToOtherClusters,
        Map<String, String> lockDescriptionsByOtherCluster,
        Set<String> unresponsiveClusters,
        Set<String> pausingClusters,
        boolean hasOwnOrOrphanedPauseMarker,
        Optional<LockContenders> contenders) {

    /**
     * The pods of all clusters that compete for a lock, by their holder names in Redis.
     *
     * @param lease the active lease; empty if no pod is renewing one
     * @param candidates the waiting pods and the holder
     */
    public record LockContenders(Optional<ActiveLease> lease, Set<String> candidates) {}

    /** A lease that its holder is still renewing. Each later lease has a greater fencing token. */
    public record ActiveLease(String holder, long token) {

        public String cluster() {
            return Sharing.clusterOf(holder);
        }
    }

    /** Returns the lock's active lease, whichever cluster its holder is in. */
    public Optional<ActiveLease> lease() {
        return contenders.flatMap(LockContenders::lease);
    }

    /** Returns the other clusters that have paused the lock, in the order in which the node set lists them. */
    public List<String> otherPausingClusters() {
        return sharing.others().stream().filter(pausingClusters::contains).toList();
    }
}
