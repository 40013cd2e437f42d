package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.PodContract;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The restart times of the containers that can call the sidecar. The times come from this Kubernetes node's clock, in
 * whole seconds.
 */
public record ContainerRestarts(List<PreviousRun> previousRuns) {
    public static final ContainerRestarts NONE = new ContainerRestarts(List.of());

    /**
     * A container's previous run, up to its latest restart. Both times are empty if the container has never restarted.
     *
     * @param startedAt when the previous run started
     * @param restartedAt when the current run started
     */
    public record PreviousRun(Optional<Instant> startedAt, Optional<Instant> restartedAt) {
        private boolean hasRestartedSince(Instant time) {
            return restartedAt.filter(time::isBefore).isPresent();
        }

        private boolean wasRunningAt(Instant time) {
            return hasRestartedSince(time)
                    && startedAt.filter(start -> !start.isAfter(time)).isPresent();
        }
    }

    static ContainerRestarts of(JsonObject pod) {
        Stream<JsonObject> otherSidecars = JsonFields.objectList(pod, "status", "initContainerStatuses").stream()
                .filter(status -> JsonFields.hasField(status, "state", "running")
                        && !PodContract.SIDECAR.equals(status.getString("name")));
        return new ContainerRestarts(Stream.concat(
                        JsonFields.objectList(pod, "status", "containerStatuses").stream(), otherSidecars)
                .map(status -> new PreviousRun(
                        JsonFields.timestamp(JsonFields.objectAt(status, "lastState", "terminated"), "startedAt"),
                        JsonFields.timestamp(JsonFields.objectAt(status, "state", "running"), "startedAt")
                                .filter(_ -> status.getInteger("restartCount", 0) > 0)))
                .toList());
    }

    /**
     * Whether the process that used a Mutex key at {@code time} must have died since. That requires both of these:
     *
     * <ul>
     *   <li>Every container has restarted since {@code time}.
     *   <li>At least one container's previous run was in progress at {@code time}. Otherwise an init container may have
     *       acquired the key for the application before those runs began, and the key must be kept.
     * </ul>
     */
    public boolean haveAllRestartedSince(Instant time) {
        return isEveryContainerNewerThan(time) && previousRuns.stream().anyMatch(run -> run.wasRunningAt(time));
    }

    /** Whether every container has restarted since {@code time}. A status that is out of date can only hide that. */
    public boolean isEveryContainerNewerThan(Instant time) {
        return !previousRuns.isEmpty() && previousRuns.stream().allMatch(run -> run.hasRestartedSince(time));
    }

    /** Whether any container has restarted since {@code time}. */
    public boolean hasAnyRestartedSince(Instant time) {
        return previousRuns.stream().anyMatch(run -> run.hasRestartedSince(time));
    }
}
