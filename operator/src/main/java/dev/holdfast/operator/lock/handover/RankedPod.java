package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.Instant;
import java.util.Comparator;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A pod of a lock, with the attributes that decide whether it should hold the lock.
 *
 * @param workloadUid the uid of its Deployment or StatefulSet, or an empty string if its revision is unknown
 * @param preferenceRank its rank according to the lock's {@code spec.prefer}; 0 is the best
 * @param wouldYieldBecauseAppNeverRequestedLock whether its sidecar would give the lock up by itself, because its
 *     application has never requested the lock while another pod's application is requesting it
 */
record RankedPod(
        Pod pod,
        CordonState cordon,
        boolean hasOutdatedRevision,
        String workloadUid,
        int preferenceRank,
        boolean wouldYieldBecauseAppNeverRequestedLock) {

    /**
     * Orders pods as successors, the best first: uncordoned, then of the newest revision, then by their rank in {@code
     * spec.prefer}. All hand-over causes share this order, and the lock moves to a worse pod only after a failure, so
     * hand-overs cannot form a cycle.
     */
    static final Comparator<RankedPod> BY_MERIT = Comparator.comparing(RankedPod::isCordoned)
            .thenComparing(RankedPod::hasOutdatedRevision)
            .thenComparingInt(RankedPod::preferenceRank);

    /** {@link #BY_MERIT}, with ties broken by name. */
    static final Comparator<RankedPod> BEST_FIRST = BY_MERIT.thenComparing(RankedPod::name);

    String name() {
        return pod.getMetadata().getName();
    }

    boolean isHolderOf(HeldLease heldLease) {
        return name().equals(heldLease.pod().getMetadata().getName());
    }

    boolean isCordoned() {
        return cordon.isCordoned();
    }

    /** Why this pod cannot take the lock and work now, as a clause for a status message. Empty if it can. */
    Optional<String> whyCannotTakeOver(LockHolders pods) {
        if (pod.getMetadata().getDeletionTimestamp() != null) {
            return Optional.of("it is being deleted");
        }
        return whyWouldDoNoWorkAsHolder(pods.lockName())
                .or(() -> pods.isCampaigning(pod)
                        ? Optional.empty()
                        : Optional.of("its sidecar does not campaign; see the pod's condition "
                                + PodContract.conditionType(pods.lockName())));
    }

    /**
     * Why this pod would do no work even if it acquired the lock, as a clause for a status message. Empty if it would
     * work. These reasons are a subset of those of {@link #whyCannotTakeOver}.
     */
    Optional<String> whyWouldDoNoWorkAsHolder(String lock) {
        if (!startsWhenHeld() && containersReadyConditionIfTrue().isEmpty()) {
            return Optional.of("its containers are not ready");
        }
        if (PodStates.isOnLostKubernetesNode(pod)) {
            return Optional.of("its Kubernetes node does not answer");
        }
        if (PodReports.reportsNoLiveWorker(lock, pod)) {
            return Optional.of("all its workers have ended or are silent");
        }
        // Ignore containers that do not run if the pod has the start policy WhenHeld, because they may just be waiting
        // for the lock.
        if (!startsWhenHeld() && PodReports.conditionMessage(lock, pod).has(Flag.FAILING)) {
            return Optional.of("its containers are failing");
        }
        return wouldYieldBecauseAppNeverRequestedLock
                ? Optional.of("its application has never asked for the lock")
                : Optional.empty();
    }

    /**
     * Since when the pod's containers have been unready. Empty if they are ready, or if the kubelet has not reported
     * yet.
     */
    Optional<Instant> unreadySince() {
        return condition("ContainersReady", "False")
                .map(unready -> parseTimeOrUsePodCreationTime(Optional.ofNullable(unready.getLastTransitionTime())));
    }

    /** Whether an application container of the pod has been restarted before and is not running now. */
    boolean isCrashLooping() {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getContainerStatuses().stream())
                .anyMatch(container -> !PodStates.isRunning(container)
                        && Objects.requireNonNullElse(container.getRestartCount(), 0) > 0);
    }

    /**
     * Whether the pod's program starts only when it gets the lock, so that its readiness as a standby is meaningless.
     */
    boolean doesProgramRunOnlyWhileHolding(String lock) {
        return startsWhenHeld() || PodReports.runsUnderHoldfastRun(lock, pod);
    }

    /**
     * Since when the pod has been able to work, which is normally when its containers became ready. The condition
     * {@code Ready} is of no use here, because a readiness gate keeps it false. With the start policy {@code WhenHeld},
     * the application cannot be ready before the pod holds the lock, so the start time of the sidecar is used.
     */
    Instant readySince() {
        Optional<String> time = startsWhenHeld()
                ? PodStates.sidecarStartTime(pod).map(Instant::toString)
                : containersReadyConditionIfTrue().map(PodCondition::getLastTransitionTime);
        return parseTimeOrUsePodCreationTime(time);
    }

    /**
     * Parses a timestamp from the pod's status. Falls back on the pod's creation time, because such timestamps are
     * optional.
     */
    Instant parseTimeOrUsePodCreationTime(Optional<String> time) {
        return time.or(() -> Optional.ofNullable(pod.getMetadata().getCreationTimestamp()))
                .map(Instant::parse)
                .orElse(Instant.EPOCH);
    }

    /**
     * Why it would be harmful to take the lock from this pod while it keeps running, as a clause for a status message.
     * Empty if a hand-over is harmless. The webhook refuses a {@code WhenHeld} pod without {@code on-lost: Stop}, but
     * one that the last release admitted may still be running.
     */
    Optional<String> whyLosingLockWouldBeHarmful() {
        boolean stops = PodContract.STOP_ON_LOSS.equals(annotation(PodContract.ON_LOST_ANNOTATION));
        if (startsWhenHeld() && !stops) {
            return Optional.of("its containers would run on without the lock, because it has holdfast.dev/start:"
                    + " WhenHeld without holdfast.dev/on-lost: Stop; delete the pod");
        }
        boolean isOfJob = Revisions.controllerReference(pod)
                .filter(owner -> "batch/v1".equals(owner.getApiVersion()))
                .isPresent();
        return stops && isOfJob
                ? Optional.of("its Job would fail, because it has holdfast.dev/on-lost: Stop")
                : Optional.empty();
    }

    boolean startsWhenHeld() {
        return Start.WhenHeld.name().equals(annotation(PodContract.START_ANNOTATION));
    }

    private Optional<PodCondition> containersReadyConditionIfTrue() {
        return condition("ContainersReady", "True");
    }

    private Optional<PodCondition> condition(String type, String value) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition -> type.equals(condition.getType()) && value.equals(condition.getStatus()))
                .findAny();
    }

    private String annotation(String name) {
        return pod.getMetadata().getAnnotations().getOrDefault(name, "");
    }
}
