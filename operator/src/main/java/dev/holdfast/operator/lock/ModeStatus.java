package dev.holdfast.operator.lock;

import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.nodeset.LockNodes;
import java.util.List;
import java.util.Optional;

/** The part of a lock's next status, and of its Events, that depends on the mode. {@link LockStatus} writes it. */
sealed interface ModeStatus permits HolderStatus, ShardStatus {

    /** The leases that have begun since the last status, and those whose slots have no holder now. */
    record Moved(List<Holder> acquired, List<Holder> released) {}

    /** The holders in this cluster, by slot. */
    List<Holder> holders();

    /** The text of {@code heldBy}, for at least one holder of any cluster. */
    String heldBy(List<Holder> everywhere);

    /** Sets the condition Held, and those that explain it. */
    void describeHolders(Conditions conditions);

    /** Empty unless the lock has the condition Degraded. */
    Optional<DegradedCondition> degraded();

    /** The number of shards in force; 0 if there is none. */
    default int shards() {
        return 0;
    }

    /** Why the lock is not ready, although its pods work. */
    default Optional<LockNodes.Waiting> flaw() {
        return Optional.empty();
    }

    /** The end of the message of a lock that is ready. */
    default String advice() {
        return "";
    }

    default Suspension.Shown pause() {
        return Suspension.Shown.NOTHING;
    }

    /** Records the Events that are right even if the write fails. */
    default void beforeWrite(EventRecorder events, Moved moved) {}

    /** Records the Events that are right only if the last status was current. */
    default void afterWrite(EventRecorder events, Moved moved) {}
}
