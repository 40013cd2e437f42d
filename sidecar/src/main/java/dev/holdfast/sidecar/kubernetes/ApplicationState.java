package dev.holdfast.sidecar.kubernetes;

import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The state of the application's containers, derived from this pod's status in the API server.
 *
 * @param hasStoppedForGood whether all application containers have exited permanently; meaningful only after the
 *     sidecar has received SIGTERM. True if the status shows them all as terminated. Also true if the pod's termination
 *     grace period is still running by the API server's clock. During that period, the kubelet sends SIGTERM to the
 *     sidecar only after the application has exited, whereas afterwards it kills all containers together
 * @param isDown whether no container is running, because each one is crashing, has terminated or cannot start
 * @param isInCrashLoopBackOff whether the application is down, and one container is also in {@code CrashLoopBackOff}
 */
record ApplicationState(boolean hasStoppedForGood, boolean isDown, boolean isInCrashLoopBackOff) {

    /**
     * The margin for comparing the deletion timestamp with the API server's time, because both are rounded to seconds.
     */
    private static final Duration TIMESTAMP_ROUNDING_MARGIN = Duration.ofSeconds(1);

    /**
     * The values of a container status's {@code state.waiting.reason} that are no failure: the container is being
     * created, or waits for an init container such as this sidecar.
     */
    private static final Set<String> NORMAL_WAITING_REASONS = Set.of("ContainerCreating", "PodInitializing");

    /**
     * Derives the application's state from a pod object.
     *
     * @param date the {@code Date} header of the API server's response; empty if it has none
     */
    static ApplicationState of(JsonObject pod, Optional<String> date) {
        List<JsonObject> containers = JsonFields.objectList(pod, "status", "containerStatuses").stream()
                .map(status -> JsonFields.objectAt(status, "state"))
                .toList();
        boolean hasTerminated =
                !containers.isEmpty() && containers.stream().allMatch(state -> state.containsKey("terminated"));
        boolean isDown = !containers.isEmpty() && containers.stream().allMatch(ApplicationState::isDown);
        boolean isInCrashLoopBackOff =
                isDown && containers.stream().anyMatch(state -> "CrashLoopBackOff".equals(waitingReason(state)));
        return new ApplicationState(
                hasTerminated || isWithinTerminationGracePeriod(pod, date), isDown, isInCrashLoopBackOff);
    }

    static boolean isDown(JsonObject state) {
        return state.containsKey("terminated")
                || (state.containsKey("waiting") && !NORMAL_WAITING_REASONS.contains(waitingReason(state)));
    }

    /** Returns the reason why a container is waiting, with {@code ContainerCreating} as the default. */
    private static String waitingReason(JsonObject state) {
        return state.getJsonObject("waiting", new JsonObject()).getString("reason", "ContainerCreating");
    }

    private static boolean isWithinTerminationGracePeriod(JsonObject pod, Optional<String> date) {
        Optional<Instant> deletion = JsonFields.timestamp(JsonFields.objectAt(pod, "metadata"), "deletionTimestamp");
        return deletion.flatMap(end ->
                        JsonFields.parseDateHeader(date).map(now -> end.isAfter(now.plus(TIMESTAMP_ROUNDING_MARGIN))))
                .orElse(false);
    }
}
