package dev.holdfast.operator.lock;

import dev.holdfast.contract.DurationText;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.LockNodes.Ready;
import dev.holdfast.operator.nodeset.LockNodes.Waiting;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;

/**
 * Keeps a lock on its nodes while pods use them. The nodes of a lock change if its node set is deleted and created
 * again, if the lock is applied again with another {@code nodeSet}, or by a restore. Running sidecars stay on the old
 * nodes, so a pod on the new nodes could be a second holder. Therefore a lock moves only when all its pods are gone and
 * all their leases have expired. Thread-safe.
 */
final class NodeSetMigration {

    /** For the locks that must move, by their uid. */
    private final LeaseExpiryWait moving;

    NodeSetMigration(LeaseExpiryWait moving) {
        this.moving = moving;
    }

    /**
     * The nodes that the lock may use now, or the reason why it cannot use them yet.
     *
     * @param lock shows in its status whether it had to move before
     * @param configuration the configuration that the lock's sidecars read last; empty if there was none, or if it was
     *     deleted
     * @param found the nodes that the lock's spec asks for
     * @param made when their node set was created; in the future if there is none yet
     */
    LockNodes check(
            DistributedLock lock,
            Optional<String> configuration,
            LockNodes found,
            Instant made,
            LockHolders lockHolders) {
        String uid = lock.getMetadata().getUid();
        String set = Objects.requireNonNullElse(lock.getSpec().nodeSet(), PodContract.CLUSTER_NODE_SET);
        // A configuration that a user has damaged names no nodes. The operator writes it again when no pod uses it.
        boolean mustMove = configuration
                .map(text -> found instanceof Ready ready
                        && !LockFile.uidIn(Json.fieldsOf(text))
                                .equals(Optional.of(ready.nodes().uid()))
                        && !isUnusedCopy(lock, text, lockHolders))
                // The old configuration is gone. A sidecar may use other nodes if its pod names another set or is older
                // than this set.
                .orElseGet(() -> moving.has(uid) || hadToMove(lock) || lockHolders.runsSidecarOfAnother(set, made));
        if (!mustMove) {
            moving.end(uid);
            return found;
        }
        if (!lockHolders.living().isEmpty()) {
            moving.postpone(uid);
            return waiting(
                    found,
                    "pods still use the old Redis nodes, which belong to another node set or to a deleted node set of the same name, or come from a backup: "
                            + ShardMigration.names(lockHolders.living()) + "; scale all pods of the lock ("
                            + lockHolders.living().size() + ") to zero to move it to "
                            + NodeSetNames.inMessages(set));
        }
        // The new set does not know the longest lease on the old nodes.
        Duration longest = configuration
                .map(Json::fieldsOf)
                .flatMap(LockFile::maxLeaseIn)
                .orElse(DistributedLockSpec.LONGEST_LEASE);
        if (!moving.isOver(uid, longest)) {
            return waiting(
                    found,
                    "the lock moves to " + NodeSetNames.inMessages(set) + " when all old leases have expired, in about "
                            + DurationText.format(longest));
        }
        if (!(found instanceof Ready)) {
            moving.end(uid);
        }
        // Otherwise the wait stays over until the configuration names the new nodes, because writing it may fail.
        return found;
    }

    /**
     * Whether the configuration was restored from another namespace, and no pod of this one is known to have had it. Its
     * leases belong to another lock then, and the webhook has refused new pods.
     */
    private boolean isUnusedCopy(DistributedLock lock, String configuration, LockHolders pods) {
        return Json.fieldsOf(configuration).get("namespace") instanceof String original
                && !original.equals(lock.getMetadata().getNamespace())
                && pods.all().isEmpty()
                && !moving.has(lock.getMetadata().getUid())
                && !hadToMove(lock);
    }

    /** Has the same reason while the new nodes are not ready, but says what they wait for. */
    private static Waiting waiting(LockNodes found, String message) {
        return new Waiting(Waiting.NODE_SET_REPLACED, found instanceof Waiting nodes ? nodes.message() : message);
    }

    private static boolean hadToMove(DistributedLock lock) {
        return lock.getStatus() != null
                && lock.getStatus().conditions().stream()
                        .anyMatch(condition -> condition.getReason().equals(Waiting.NODE_SET_REPLACED));
    }
}
