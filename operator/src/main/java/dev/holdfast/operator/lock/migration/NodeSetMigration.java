package dev.holdfast.operator.lock.migration;

import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Ready;
import dev.holdfast.operator.nodeset.NodeSetResolution.Waiting;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * Keeps a lock on its current Redis nodes while pods use them. A lock's Redis nodes change if its node set is deleted
 * and created again, if the lock is created again with another {@code nodeSet}, or after a restore. Running sidecars
 * stay on the old nodes, so a pod on the new nodes could become a second holder. A lock therefore migrates only when
 * all its pods are gone and all their leases have expired. Thread-safe.
 */
public final class NodeSetMigration {

    /**
     * Times how long each migrating lock has been without pods, to tell when its old leases have expired. Keyed by lock
     * uid.
     */
    private final LeaseExpiryWait leaseExpiryWaits;

    public NodeSetMigration(LeaseExpiryWait leaseExpiryWaits) {
        this.leaseExpiryWaits = leaseExpiryWaits;
    }

    /**
     * Returns the Redis nodes that the lock may use now, or the reason why it cannot use them yet.
     *
     * @param lock the lock, whose status shows whether a migration was already pending
     * @param configuration the configuration that the lock's sidecars read last; empty if there was none, or if it was
     *     deleted
     * @param requested the Redis nodes that the lock's spec requests
     * @param nodeSetCreatedAt when their node set was created; in the future if it does not exist yet
     */
    NodeSetResolution usableNodes(
            DistributedLock lock,
            Optional<String> configuration,
            NodeSetResolution requested,
            Instant nodeSetCreatedAt,
            LockHolders lockHolders) {
        String uid = lock.getMetadata().getUid();
        String set = Objects.requireNonNullElse(lock.getSpec().nodeSet(), PodContract.CLUSTER_NODE_SET);
        // The lock must migrate if its configuration does not name the requested Redis nodes. That includes a
        // configuration that a user has damaged, which the operator therefore rewrites once no pod uses it.
        boolean mustMove = configuration
                .map(text -> requested instanceof Ready ready
                        && !LockFile.uidIn(Json.parseObject(text))
                                .equals(Optional.of(ready.nodes().uid()))
                        && !isUnusedLockFileFromOtherNamespace(lock, text, lockHolders))
                // The old configuration is gone. A sidecar may use other nodes if its pod names another set or is older
                // than this set.
                .orElseGet(() -> leaseExpiryWaits.contains(uid)
                        || statusShowsMigration(lock)
                        || lockHolders.mayHaveSidecarOnOtherNodeSet(set, nodeSetCreatedAt));
        if (!mustMove) {
            leaseExpiryWaits.remove(uid);
            return requested;
        }
        if (!lockHolders.livePods().isEmpty()) {
            leaseExpiryWaits.reset(uid);
            return waitingForMigration(
                    requested,
                    "pods still use the old Redis nodes, which belong to another node set or to a deleted node set of the same name, or come from a backup: "
                            + ShardMigration.formatPodNames(lockHolders.livePods()) + "; scale all pods of the lock ("
                            + lockHolders.livePods().size() + ") to zero to move it to "
                            + NodeSetNames.displayName(set));
        }
        // Use the old configuration's limit, because the new node set's maxLeaseDuration says nothing about the old
        // leases.
        Duration maxLeaseDuration = configuration
                .map(Json::parseObject)
                .flatMap(LockFile::maxLeaseIn)
                .orElse(DistributedLockSpec.MAX_LEASE);
        if (!leaseExpiryWaits.hasElapsed(uid, maxLeaseDuration)) {
            return waitingForMigration(
                    requested,
                    "the lock moves to " + NodeSetNames.displayName(set)
                            + " when all old leases have expired, in about " + DurationText.format(maxLeaseDuration));
        }
        if (!(requested instanceof Ready)) {
            leaseExpiryWaits.remove(uid);
        }
        // The wait for the old leases is over. If the new Redis nodes are ready, keep its timer until the lock's
        // configuration names them. Writing the configuration may fail, and the retry must not wait again.
        return requested;
    }

    /**
     * Whether the lock file was restored from a backup of another namespace, and no pod of this namespace is known to
     * have used it. The lock then needs no migration: any leases under that file belong to the other namespace's lock,
     * and the webhook rejects new pods until the operator has rewritten the file.
     */
    private boolean isUnusedLockFileFromOtherNamespace(DistributedLock lock, String configuration, LockHolders pods) {
        return Json.parseObject(configuration).get("namespace") instanceof String original
                && !original.equals(lock.getMetadata().getNamespace())
                && pods.allPods().isEmpty()
                && !leaseExpiryWaits.contains(lock.getMetadata().getUid())
                && !statusShowsMigration(lock);
    }

    /**
     * Returns the result that makes a lock wait while it migrates to other Redis nodes. The condition reason is always
     * {@link Waiting#NODE_SET_REPLACED}. The message is the given one, unless the requested Redis nodes are not ready
     * yet; it then says why they are not.
     */
    private static Waiting waitingForMigration(NodeSetResolution requested, String message) {
        return new Waiting(Waiting.NODE_SET_REPLACED, requested instanceof Waiting nodes ? nodes.message() : message);
    }

    private static boolean statusShowsMigration(DistributedLock lock) {
        return lock.getStatus() != null
                && lock.getStatus().conditions().stream()
                        .anyMatch(condition -> condition.getReason().equals(Waiting.NODE_SET_REPLACED));
    }
}
