package dev.holdfast.operator.lock.status;

import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.Successor;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.lock.pause.PauseController;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import java.util.List;
import java.util.Optional;

/** The part of a lock's next status, and of its Events, that depends on the mode. {@link LockStatusWriter} writes it. */
public sealed interface ModeSpecificStatus permits HolderStatus, ShardStatus {

    /**
     * The changes since the last status: the newly acquired leases, and the former leases whose slots now have no
     * holder.
     */
    record HolderChanges(List<Holder> acquired, List<Holder> released) {}

    /** The holders in this cluster, by slot. */
    List<Holder> holders();

    /** Formats {@code status.heldBy} from a non-empty list of holders, which may be in any cluster. */
    String formatHeldBy(List<Holder> allHolders);

    /** Sets the condition {@code Held} and the related conditions, such as {@code Degraded}. */
    void setHolderConditions(Conditions conditions);

    /** The condition {@code Degraded}, or empty if the lock is not degraded. */
    Optional<DegradedCondition> degraded();

    default List<Successor> successors() {
        return List.of();
    }

    /** The shard count in effect; 0 if there is none. */
    default int shardCount() {
        return 0;
    }

    /**
     * A mode-specific reason why the lock is not Ready although its pods work, such as a pending change of the shard
     * count.
     */
    default Optional<NodeSetResolution.Waiting> notReadyReason() {
        return Optional.empty();
    }

    /** Advice to append to the message of the condition {@code Ready} when it is true; empty if there is none. */
    default String readyMessageSuffix() {
        return "";
    }

    default PauseController.PauseStatus pauseStatus() {
        return PauseController.PauseStatus.NOT_PAUSED;
    }

    /** Called before the status is written. Records the Events that are correct even if the write fails. */
    default void beforeWrite(EventRecorder events, HolderChanges holderChanges) {}

    /**
     * Called after a successful write. Records the Events that would be wrong if the previous status had come from a
     * stale cache, which the successful write rules out.
     */
    default void afterWrite(EventRecorder events, HolderChanges holderChanges) {}
}
