package dev.holdfast.operator.lock.status;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.Successor;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.NameList;
import dev.holdfast.operator.lock.clusters.CrossClusterStatus;
import dev.holdfast.operator.lock.handover.PreferredCondition;
import dev.holdfast.operator.lock.pause.PauseController;
import dev.holdfast.operator.lock.pods.LockHolders;
import java.util.List;
import java.util.Optional;

/** The mode-specific status of a lock without shards. It records an Event for each acquisition and each release. */
public record HolderStatus(
        DistributedLock lock,
        LockHolders pods,
        CrossClusterStatus crossClusterStatus,
        PauseController.PauseStatus pauseStatus,
        Optional<PreferredCondition> preferredCondition,
        Optional<DegradedCondition> degraded,
        List<Successor> successors)
        implements ModeSpecificStatus {

    private static final int MAX_LISTED_PODS = 5;

    @Override
    public List<Holder> holders() {
        return pods.leases().stream()
                .map(heldLease -> new Holder(
                        heldLease.pod().getMetadata().getName(),
                        heldLease.pod().getMetadata().getUid(),
                        hasMultipleSlots() ? heldLease.slot() : null,
                        heldLease.token(),
                        heldLease.acquiredAt(),
                        crossClusterStatus.localClusterName().orElse(null)))
                .toList();
    }

    private boolean hasMultipleSlots() {
        return lock.getSpec().holders() > 1 || pods.leases().size() > 1;
    }

    @Override
    public String formatHeldBy(List<Holder> allHolders) {
        return NameList.abbreviate(allHolders.stream().map(Holder::pod).toList(), MAX_LISTED_PODS, ",");
    }

    @Override
    public void setHolderConditions(Conditions conditions) {
        Optional<Holder> elsewhere =
                crossClusterStatus.remoteHolder().flatMap(CrossClusterStatus::withClusterQualifiedName);
        if (elsewhere.isPresent()) {
            conditions.set("Held", false, "HeldInAnotherCluster", describeHolder(elsewhere.get()));
        } else if (pods.leases().isEmpty() && lock.getSpec().mode() == Mode.Mutex) {
            conditions.setUnknown("Held", "HeldPerKey", describeKeys());
        } else if (pods.leases().isEmpty()) {
            conditions.set("Held", false, "NotHeld", whyNotHeld());
        } else {
            String slots = pods.leases().size() + " of " + lock.getSpec().holders() + " slots are held";
            conditions.set(
                    "Held",
                    true,
                    "Held",
                    hasMultipleSlots() ? slots : describeHolder(holders().getFirst()));
        }
        preferredCondition.ifPresent(it -> it.addTo(conditions));
        degraded.ifPresent(it -> it.addTo(conditions));
    }

    @Override
    public void beforeWrite(EventRecorder events, HolderChanges holderChanges) {
        holderChanges
                .acquired()
                .forEach(holder ->
                        events.normal(lock, "Acquired", Long.toString(holder.fencingToken()), describeHolder(holder)));
        holderChanges
                .released()
                .forEach(holder -> events.normal(
                        lock,
                        "Released",
                        Long.toString(holder.fencingToken()),
                        holder.pod() + " no longer holds the lock"));
    }

    @Override
    public void afterWrite(EventRecorder events, HolderChanges holderChanges) {
        degraded.ifPresent(it -> it.recordEventForNewNonReportingPods(events, lock));
    }

    private static String describeHolder(Holder holder) {
        return holder.pod() + " holds " + (holder.slot() == null ? "" : "slot " + holder.slot() + ' ')
                + "with fencing token " + holder.fencingToken();
    }

    private String describeKeys() {
        return pods.candidateCount() == 0
                ? "no pod of this cluster uses the lock; " + pods.noCandidatesAdvice()
                : "keys are held individually, and kubectl holdfast keys lists their holders";
    }

    private String whyNotHeld() {
        if (!pods.podNamesContradictedByRedis().isEmpty()) {
            return "no pod reports a lease that is valid; see the condition Degraded";
        }
        if (crossClusterStatus.isPausedByOtherCluster()) {
            return "no pod holds the lock, because it has spec.suspend in cluster "
                    + String.join(" and ", crossClusterStatus.pausingClusters());
        }
        if (lock.getSpec().suspends()) {
            return "no pod holds the lock, because it has spec.suspend";
        }
        return pods.candidateCount() == 0
                ? "no pod campaigns; " + pods.noCandidatesAdvice()
                : "no pod holds the lock; candidates: " + pods.candidateCount();
    }
}
