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
 * @param hasEnded whether all containers have stopped for good. This is meaningful only after the sidecar has received
 *     SIGTERM. The kubelet normally stops the application before the sidecar, but kills all containers together when
 *     the grace period expires. So the application has stopped if all its containers have terminated, or if the grace
 *     period has not yet expired by the API server's clock
 * @param isDown whether no container is running, because each one is crashing, has terminated or cannot start
 * @param isDelayed whether the application is down, and one container is also in {@code CrashLoopBackOff}
 */
record Application(boolean hasEnded, boolean isDown, boolean isDelayed) {

    /**
     * The margin for comparing the deletion timestamp with the API server's time, because both are rounded to seconds.
     */
    private static final Duration CERTAIN = Duration.ofSeconds(1);

    /** The {@code waiting} reasons of containers that are starting normally, or are waiting for this sidecar. */
    private static final Set<String> STARTING = Set.of("ContainerCreating", "PodInitializing");

    /**
     * Derives the application's state from a pod object.
     *
     * @param date the {@code Date} header of the API server's response; empty if it has none
     */
    static Application of(JsonObject pod, Optional<String> date) {
        List<JsonObject> containers = JsonFields.list(pod, "status", "containerStatuses").stream()
                .map(status -> JsonFields.at(status, "state"))
                .toList();
        boolean hasTerminated =
                !containers.isEmpty() && containers.stream().allMatch(state -> state.containsKey("terminated"));
        boolean isDown = !containers.isEmpty() && containers.stream().allMatch(Application::isDown);
        boolean isDelayed = isDown && containers.stream().anyMatch(state -> "CrashLoopBackOff".equals(reason(state)));
        return new Application(hasTerminated || endsInTime(pod, date), isDown, isDelayed);
    }

    static boolean isDown(JsonObject state) {
        return state.containsKey("terminated") || (state.containsKey("waiting") && !STARTING.contains(reason(state)));
    }

    /** Returns the reason why a container is waiting, with {@code ContainerCreating} as the default. */
    private static String reason(JsonObject state) {
        return state.getJsonObject("waiting", new JsonObject()).getString("reason", "ContainerCreating");
    }

    private static boolean endsInTime(JsonObject pod, Optional<String> date) {
        Optional<Instant> deletion = JsonFields.time(JsonFields.at(pod, "metadata"), "deletionTimestamp");
        return deletion.flatMap(end -> JsonFields.date(date).map(now -> end.isAfter(now.plus(CERTAIN))))
                .orElse(false);
    }
}
