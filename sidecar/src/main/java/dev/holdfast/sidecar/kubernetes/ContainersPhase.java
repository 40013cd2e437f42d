package dev.holdfast.sidecar.kubernetes;

import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/** The combined lifecycle phase of the application's containers, according to this pod's status. */
public enum ContainersPhase {
    /** Not all containers are running yet, or one is restarting. */
    WAITING,
    /**
     * All containers are running, but one has only just started. A crash-looping container looks like this after each
     * restart.
     */
    JUST_STARTED,
    /** All containers have been running for at least {@link #MIN_UPTIME_TO_COUNT_AS_STABLE}. */
    STEADY,
    /** No container is running, and one cannot start or has crashed repeatedly. */
    FAILING,
    /** All containers have terminated, and the kubelet will not restart any of them. */
    FINISHED;

    /** How long a container must have been running to count as stable. */
    public static final Duration MIN_UPTIME_TO_COUNT_AS_STABLE = Duration.ofSeconds(10);

    /**
     * How long a container must run before the kubelet resets its restart backoff. A restarted container that exits
     * sooner is in a crash loop, even if its status does not show {@code CrashLoopBackOff} yet.
     */
    private static final Duration BACKOFF_RESET_UPTIME = Duration.ofMinutes(10);

    /**
     * Derives the phase from a pod object.
     *
     * @param now the API server's time; empty if it is unknown
     */
    static ContainersPhase of(JsonObject pod, Optional<Instant> now) {
        List<JsonObject> statuses = JsonFields.objectList(pod, "status", "containerStatuses");
        String policy = JsonFields.objectAt(pod, "spec").getString("restartPolicy", "Always");
        if (!statuses.isEmpty() && statuses.stream().allMatch(status -> isTerminatedForGood(status, policy))) {
            return FINISHED;
        }
        List<JsonObject> running = statuses.stream()
                .filter(status -> JsonFields.hasField(status, "state", "running"))
                .toList();
        if (running.isEmpty()) {
            return statuses.stream().anyMatch(ContainersPhase::isFailing) ? FAILING : WAITING;
        }
        if (!statuses.stream().allMatch(status -> running.contains(status) || hasExitedSuccessfully(status))) {
            return WAITING;
        }
        boolean isNew = running.stream()
                .anyMatch(status -> isShorterThan(
                        MIN_UPTIME_TO_COUNT_AS_STABLE,
                        JsonFields.timestamp(JsonFields.objectAt(status, "state", "running"), "startedAt"),
                        now));
        return isNew ? JUST_STARTED : STEADY;
    }

    private static boolean isFailing(JsonObject status) {
        JsonObject last = JsonFields.objectAt(status, "state", "terminated");
        // The first crash does not count, because the kubelet then restarts the container immediately.
        return last.isEmpty()
                ? ApplicationState.isDown(JsonFields.objectAt(status, "state"))
                : status.getInteger("restartCount", 0) > 0
                        && isShorterThan(
                                BACKOFF_RESET_UPTIME,
                                JsonFields.timestamp(last, "startedAt"),
                                JsonFields.timestamp(last, "finishedAt"));
    }

    private static boolean isTerminatedForGood(JsonObject status, String restartPolicy) {
        return switch (restartPolicy) {
            case "Never" -> JsonFields.hasField(status, "state", "terminated");
            case "OnFailure" -> hasExitedSuccessfully(status);
            default -> false;
        };
    }

    private static boolean hasExitedSuccessfully(JsonObject status) {
        return JsonFields.objectAt(status, "state", "terminated").getInteger("exitCode", 1) == 0;
    }

    private static boolean isShorterThan(Duration limit, Optional<Instant> from, Optional<Instant> until) {
        return from.isPresent()
                && until.isPresent()
                && until.get().isBefore(from.get().plus(limit));
    }
}
