package dev.holdfast.operator.lock.pods;

import dev.holdfast.contract.PodContract;
import io.fabric8.kubernetes.api.model.ContainerState;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Answers questions about one pod from what the kubelet and the node controller report in its status. */
public final class PodStates {

    private PodStates() {}

    /** Whether the pod's application runs, and its sidecar is missing or does not run. */
    public static boolean isRunningWithoutLiveSidecar(Pod pod) {
        return pod.getStatus() != null
                && "Running".equals(pod.getStatus().getPhase())
                && pod.getMetadata().getDeletionTimestamp() == null
                && !isSidecarRunning(pod);
    }

    static boolean isRunningWithoutInjectedSidecar(Pod pod) {
        return pod.getStatus() != null
                && "Running".equals(pod.getStatus().getPhase())
                && sidecarStatus(pod).findAny().isEmpty();
    }

    /**
     * Whether the pod's status shows that its Kubernetes node is unreachable. The node controller then sets the pod's
     * {@code Ready} condition to false without a reason, and changes nothing else. A kubelet always gives a reason, so
     * the missing reason identifies this case.
     */
    public static boolean isOnLostKubernetesNode(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition -> "Ready".equals(condition.getType()) && "False".equals(condition.getStatus()))
                .anyMatch(ready ->
                        Objects.requireNonNullElse(ready.getReason(), "").isEmpty());
    }

    /**
     * Whether the pod's containers have never been ready. The kubelet first sets {@code ContainersReady} to false
     * before it starts the sidecar, so a transition time that is not after the sidecar's start means that the condition
     * has never changed.
     */
    public static boolean wasNeverReady(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getConditions().stream())
                .filter(condition ->
                        "ContainersReady".equals(condition.getType()) && "False".equals(condition.getStatus()))
                .findAny()
                .map(PodCondition::getLastTransitionTime)
                .map(Instant::parse)
                .flatMap(since -> sidecarStartTime(pod).filter(start -> !since.isAfter(start)))
                .isPresent();
    }

    /** When the pod's running sidecar started, by the clock of its Kubernetes node. */
    public static Optional<Instant> sidecarStartTime(Pod pod) {
        return sidecarStatus(pod)
                .findAny()
                .map(ContainerStatus::getState)
                .map(ContainerState::getRunning)
                .map(running -> running.getStartedAt())
                .map(Instant::parse);
    }

    /** Whether the pod takes part in the election, which means that its sidecar runs and it is not being deleted. */
    public static boolean isCandidate(Pod pod) {
        return pod.getMetadata().getDeletionTimestamp() == null && isSidecarRunning(pod);
    }

    public static boolean isTerminated(Pod pod) {
        String phase = pod.getStatus() == null ? "" : pod.getStatus().getPhase();
        return "Succeeded".equals(phase) || "Failed".equals(phase);
    }

    /**
     * Whether the kubelet has seen all containers of the pod exit. The phase alone does not prove that, because it is
     * also set for the pods of an unreachable Kubernetes node.
     */
    static boolean haveAllContainersExited(Pod pod) {
        return isTerminated(pod)
                && sidecarStatus(pod)
                        .anyMatch(container -> terminatedSince(Instant.EPOCH.toString(), container.getState()))
                && pod.getStatus().getContainerStatuses().stream().noneMatch(PodStates::isRunning);
    }

    public static boolean isRunning(ContainerStatus container) {
        return container.getState() != null && container.getState().getRunning() != null;
    }

    private static Stream<ContainerStatus> sidecarStatus(Pod pod) {
        return Stream.ofNullable(pod.getStatus())
                .flatMap(status -> status.getInitContainerStatuses().stream())
                .filter(container -> container.getName().equals(PodContract.SIDECAR));
    }

    /** Whether the sidecar has passed its startup probe, so that it no longer delays the pod's other containers. */
    public static boolean hasSidecarPassedStartupProbe(Pod pod) {
        return sidecarStatus(pod).anyMatch(container -> Boolean.TRUE.equals(container.getStarted()));
    }

    static boolean isSidecarRunning(Pod pod) {
        return !isTerminated(pod)
                && sidecarStatus(pod)
                        .map(ContainerStatus::getState)
                        .anyMatch(state -> state != null && state.getRunning() != null);
    }

    public static boolean hasSidecarEverRun(Pod pod) {
        return isSidecarRunning(pod) || sidecarStatus(pod).anyMatch(container -> container.getContainerID() != null);
    }

    public static boolean hasSidecarExitedSince(@Nullable String time, Pod pod) {
        return sidecarStatus(pod)
                .anyMatch(container -> terminatedSince(time, container.getState())
                        || terminatedSince(time, container.getLastState())
                        || startedSince(time, container.getState()));
    }

    private static boolean terminatedSince(@Nullable String time, @Nullable ContainerState state) {
        return state != null
                && state.getTerminated() != null
                && isAfter(state.getTerminated().getFinishedAt(), time);
    }

    private static boolean startedSince(@Nullable String time, @Nullable ContainerState state) {
        return state != null
                && state.getRunning() != null
                && isAfter(state.getRunning().getStartedAt(), time);
    }

    /**
     * Whether the first timestamp is later than the second. False if either is missing. Kubernetes timestamps have
     * whole seconds, so two events in the same second also yield false. The callers may thus miss a sidecar's exit or
     * restart, which is harmless because a restarted sidecar soon corrects its pod condition.
     */
    private static boolean isAfter(@Nullable String time, @Nullable String other) {
        return time != null && other != null && Instant.parse(time).isAfter(Instant.parse(other));
    }
}
