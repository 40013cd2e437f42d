package dev.holdfast.operator.lock.handover;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Start;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.Hold;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.Instant;
import java.util.Comparator;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A pod of a lock, with all that decides whether it should hold the lock.
 *
 * @param workload see {@link Revisions#workload}
 * @param rank by the lock's {@code prefer}; 0 is the best
 * @param wouldYield whether its sidecar would pass the lock on, because only other pods ask for it
 */
record RankedPod(Pod pod, Cordon cordon, boolean isOutdated, String workload, int rank, boolean wouldYield) {

    /** The one order of pods that can work, the best first. The lock goes down in it only if a pod fails, so it goes in no circle. */
    static final Comparator<RankedPod> ORDER = Comparator.comparing(RankedPod::isCordoned)
            .thenComparing(RankedPod::isOutdated)
            .thenComparingInt(RankedPod::rank)
            .thenComparing(RankedPod::name);

    String name() {
        return pod.getMetadata().getName();
    }

    boolean has(Hold hold) {
        return name().equals(hold.pod().getMetadata().getName());
    }

    boolean isCordoned() {
        return cordon.isSet();
    }

    /** Why it cannot take the lock and work now, as the end of a sentence. Empty if it can. */
    Optional<String> obstacle(LockHolders pods) {
        if (pod.getMetadata().getDeletionTimestamp() != null) {
            return Optional.of("it is being deleted");
        }
        return defect(pods.lock())
                .or(() -> pods.isCampaigning(pod)
                        ? Optional.empty()
                        : Optional.of("its sidecar does not campaign; see the pod's condition "
                                + PodContract.conditionType(pods.lock())));
    }

    /** The obstacles with which it might take the lock, and then do no work. */
    Optional<String> defect(String lock) {
        if (!waitsToStart() && containersReady().isEmpty()) {
            return Optional.of("its containers are not ready");
        }
        if (LockHolders.isOnLostKubernetesNode(pod)) {
            return Optional.of("its Kubernetes node does not answer");
        }
        if (LockHolders.lacksWorker(lock, pod)) {
            return Optional.of("all its workers have ended or are silent");
        }
        // With WhenHeld, the containers may be down only because the pod lacks the lock.
        if (!waitsToStart() && LockHolders.message(lock, pod).has(Flag.FAILING)) {
            return Optional.of("its containers are failing");
        }
        return wouldYield ? Optional.of("its application has never asked for the lock") : Optional.empty();
    }

    /** Empty if its containers are ready, or if the kubelet has not reported yet. */
    Optional<Instant> unreadySince() {
        return condition("ContainersReady", "False")
                .map(unready -> timeOrCreation(Optional.ofNullable(unready.getLastTransitionTime())));
    }

    /** Whether a container that has been restarted before is down again. */
    boolean isCrashLooping() {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getContainerStatuses().stream())
                .anyMatch(container ->
                        !LockHolders.runs(container) && Objects.requireNonNullElse(container.getRestartCount(), 0) > 0);
    }

    /** Whether its program starts only with a term, so that its readiness as a standby says nothing. */
    boolean runsOnlyAsHolder(String lock) {
        return waitsToStart() || LockHolders.isSupervised(lock, pod);
    }

    /**
     * Since when it could have worked. The condition {@code Ready} would not do, because a readiness gate keeps it false.
     * With {@code WhenHeld}, the application cannot be ready before its pod holds the lock, so the sidecar's start counts.
     */
    Instant readySince() {
        Optional<String> time = waitsToStart()
                ? LockHolders.sidecarStart(pod).map(Instant::toString)
                : containersReady().map(PodCondition::getLastTransitionTime);
        return timeOrCreation(time);
    }

    /** The API server requires no times in a status. */
    Instant timeOrCreation(Optional<String> time) {
        return time.or(() -> Optional.ofNullable(pod.getMetadata().getCreationTimestamp()))
                .map(Instant::parse)
                .orElse(Instant.EPOCH);
    }

    /**
     * Why it would do harm to take the lock from this pod while it lives on, as the end of a sentence. A rollout asks all the same. See {@link IgnoredHandovers}.
     */
    Optional<String> bond() {
        boolean stops = PodContract.STOP_ON_LOSS.equals(annotation(PodContract.ON_LOST_ANNOTATION));
        if (waitsToStart() && !stops) {
            return Optional.of("its containers would run on without the lock; set holdfast.dev/on-lost: Stop beside"
                    + " holdfast.dev/start: WhenHeld, or delete the pod");
        }
        boolean isOfJob = Revisions.controller(pod)
                .filter(owner -> "batch/v1".equals(owner.getApiVersion()))
                .isPresent();
        return stops && isOfJob
                ? Optional.of("its Job would fail, because it has holdfast.dev/on-lost: Stop")
                : Optional.empty();
    }

    boolean waitsToStart() {
        return Start.WhenHeld.name().equals(annotation(PodContract.START_ANNOTATION));
    }

    private Optional<PodCondition> containersReady() {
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
