package dev.holdfast.sidecar.kubernetes;

import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The state of the application's containers, read from this pod's status in the API server.
 *
 * @param hasEnded whether all containers have stopped for good. This is valid only after this process has received its
 *     own signal. The kubelet stops them before the sidecar, but kills all containers together when the grace period
 *     ends. So they have ended if all have terminated, or if the grace period is not over by the API server's clock
 * @param isDown whether no container runs, because each one crashes, has terminated or cannot start
 * @param isDelayed whether the kubelet also waits before it restarts one, because that has crashed several times
 */
record Application(boolean hasEnded, boolean isDown, boolean isDelayed) {

    /** Both times are rounded to seconds. */
    private static final Duration CERTAIN = Duration.ofSeconds(1);

    /** The reasons of waiting containers that are starting, or that wait for this sidecar. */
    private static final Set<String> STARTING = Set.of("ContainerCreating", "PodInitializing");

    /**
     * Reads the state from a pod.
     *
     * @param date the answer's {@code Date} header; empty if it has none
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

    /** Why a container waits. */
    private static String reason(JsonObject state) {
        return state.getJsonObject("waiting", new JsonObject()).getString("reason", "ContainerCreating");
    }

    private static boolean endsInTime(JsonObject pod, Optional<String> date) {
        Optional<Instant> deletion = JsonFields.time(JsonFields.at(pod, "metadata"), "deletionTimestamp");
        return deletion.flatMap(end -> JsonFields.date(date).map(now -> end.isAfter(now.plus(CERTAIN))))
                .orElse(false);
    }
}
