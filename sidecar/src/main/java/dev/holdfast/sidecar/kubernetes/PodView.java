package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.PodContract;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * A snapshot of this pod, taken from one response of the API server.
 *
 * @param isReady whether all containers are ready, regardless of readiness gates
 * @param unreadyFor how long the containers have been unready; zero if they are ready, or if the time is unknown
 * @param gracePeriod the {@code terminationGracePeriodSeconds} of the pod spec
 * @param hasCreatedContainer whether the kubelet has ever created one of the application's containers
 * @param sidecarImage the sidecar's image in the pod spec; empty if there is none
 * @param sidecarRestartCount how often the kubelet has restarted the sidecar
 */
public record PodView(
        ContainersPhase containersPhase,
        boolean isReady,
        Duration unreadyFor,
        Duration gracePeriod,
        boolean hasCreatedContainer,
        TerminationState terminationState,
        String sidecarImage,
        int sidecarRestartCount,
        ContainerRestarts containerRestarts,
        ContainerCreationGate creationGate) {

    /** The snapshot that stands for a pod that no longer exists. */
    public static final PodView GONE = new PodView(
            ContainersPhase.WAITING,
            false,
            Duration.ZERO,
            Duration.ZERO,
            true,
            new TerminationState.ForceDeleted(),
            "",
            0,
            ContainerRestarts.NONE,
            ContainerCreationGate.UNSTOPPABLE);

    private static final String SIDECAR_CONTAINER_NAME = "holdfast";
    private static final long DEFAULT_GRACE_PERIOD_SECONDS = 30;

    /**
     * The minimum time that the kubelet leaves between SIGTERM and SIGKILL, even if a {@code preStop} hook has used up
     * the grace period.
     */
    private static final long MIN_GRACE_PERIOD_SECONDS = 2;

    /**
     * The mechanism, if any, by which the sidecar can keep the kubelet from retrying a failed creation of the
     * application's containers. A pod whose containers may run only with the lock needs it to give up the lock safely.
     */
    public enum ContainerCreationGate {
        /**
         * A failing startup probe blocks container creation. The sidecar is the last init container, so after a sidecar
         * restart the kubelet creates no container until that probe passes.
         */
        WAITS_FOR_STARTUP_PROBE,
        /** The annotation {@code holdfast.dev/may-start} controls container creation, and currently allows it. */
        ALLOWED,
        /** The annotation {@code holdfast.dev/may-start} controls container creation, and currently blocks it. */
        BLOCKED,
        /**
         * Nothing can block container creation. Before the kubelet retries it, it checks only that the last init
         * container has started or completed. In this pod, that container is not Holdfast's, so the sidecar's startup
         * probe has no effect.
         */
        UNSTOPPABLE
    }

    /** Whether the pod is terminating, and how. */
    public sealed interface TerminationState {

        /** There is no sign that the pod is terminating. */
        record NotTerminating() implements TerminationState {}

        /** Kubernetes is about to evict the pod ({@code DisruptionTarget}), but has set no deadline yet. */
        record EvictionPending() implements TerminationState {}

        /**
         * The pod is being deleted, and the kubelet kills the application when the grace period expires.
         *
         * @param mayExceedGracePeriod whether a {@code preStop} hook may run so long that the kill comes up to two seconds later
         */
        record Terminating(Duration gracePeriod, boolean mayExceedGracePeriod) implements TerminationState {}

        /** The pod was force-deleted. The kubelet kills the application about two seconds after it learns of that. */
        record ForceDeleted() implements TerminationState {}
    }

    /**
     * Creates a snapshot from a pod object.
     *
     * @param date the {@code Date} header of the API server's response; empty if it has none
     */
    static PodView of(JsonObject pod, Optional<String> date) {
        List<JsonObject> statuses = JsonFields.objectList(pod, "status", "containerStatuses");
        String image = findSidecar(JsonFields.objectList(pod, "spec", "initContainers"))
                .getString("image", "");
        Optional<Instant> now = JsonFields.parseDateHeader(date);
        return new PodView(
                ContainersPhase.of(pod, now),
                hasCondition(pod, "ContainersReady"),
                now.flatMap(it -> unreadySince(pod).map(since -> Duration.between(since, it)))
                        .orElse(Duration.ZERO),
                Duration.ofSeconds(JsonFields.objectAt(pod, "spec")
                        .getLong("terminationGracePeriodSeconds", DEFAULT_GRACE_PERIOD_SECONDS)),
                statuses.stream().anyMatch(PodView::wasCreated),
                terminationState(pod),
                image,
                findSidecar(JsonFields.objectList(pod, "status", "initContainerStatuses"))
                        .getInteger("restartCount", 0),
                ContainerRestarts.of(pod),
                creationGate(pod));
    }

    private static Optional<Instant> unreadySince(JsonObject pod) {
        return JsonFields.objectList(pod, "status", "conditions").stream()
                .filter(condition -> "ContainersReady".equals(condition.getString("type"))
                        && "False".equals(condition.getString("status")))
                .findFirst()
                .flatMap(condition -> JsonFields.timestamp(condition, "lastTransitionTime"));
    }

    private static ContainerCreationGate creationGate(JsonObject pod) {
        List<String> names = JsonFields.objectList(pod, "spec", "initContainers").stream()
                .map(container -> container.getString("name", ""))
                .toList();
        if (names.contains(PodContract.WAIT_CONTAINER)) {
            String mayStart =
                    JsonFields.objectAt(pod, "metadata", "annotations").getString(PodContract.MAY_START_ANNOTATION, "");
            return mayStart.isEmpty() ? ContainerCreationGate.BLOCKED : ContainerCreationGate.ALLOWED;
        }
        return !names.isEmpty() && names.getLast().equals(SIDECAR_CONTAINER_NAME)
                ? ContainerCreationGate.WAITS_FOR_STARTUP_PROBE
                : ContainerCreationGate.UNSTOPPABLE;
    }

    private static boolean wasCreated(JsonObject status) {
        return status.containsKey("containerID")
                || !JsonFields.hasField(status, "state", "waiting")
                || !JsonFields.objectAt(status, "lastState").isEmpty();
    }

    private static JsonObject findSidecar(List<JsonObject> containers) {
        return containers.stream()
                .filter(container -> SIDECAR_CONTAINER_NAME.equals(container.getString("name")))
                .findFirst()
                .orElseGet(JsonObject::new);
    }

    private static TerminationState terminationState(JsonObject pod) {
        JsonObject metadata = JsonFields.objectAt(pod, "metadata");
        if (metadata.containsKey("deletionTimestamp")) {
            long gracePeriod = metadata.getLong("deletionGracePeriodSeconds", 0L);
            boolean mayExceedGracePeriod = JsonFields.objectList(pod, "spec", "containers").stream()
                    .map(container -> JsonFields.objectAt(container, "lifecycle", "preStop"))
                    .anyMatch(hook -> !hook.isEmpty()
                            && JsonFields.objectAt(hook, "sleep").getLong("seconds", gracePeriod)
                                    > gracePeriod - MIN_GRACE_PERIOD_SECONDS);
            return gracePeriod < MIN_GRACE_PERIOD_SECONDS
                    ? new TerminationState.ForceDeleted()
                    : new TerminationState.Terminating(Duration.ofSeconds(gracePeriod), mayExceedGracePeriod);
        }
        return hasCondition(pod, "DisruptionTarget")
                ? new TerminationState.EvictionPending()
                : new TerminationState.NotTerminating();
    }

    private static boolean hasCondition(JsonObject pod, String type) {
        return JsonFields.objectList(pod, "status", "conditions").stream()
                .anyMatch(condition ->
                        type.equals(condition.getString("type")) && "True".equals(condition.getString("status")));
    }
}
