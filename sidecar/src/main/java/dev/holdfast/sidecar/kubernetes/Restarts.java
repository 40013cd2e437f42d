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
public record Restarts(List<Run> containers) {
    public static final Restarts NONE = new Restarts(List.of());

    /**
     * A container's previous run, up to its latest restart. Both times are empty if the container has never restarted.
     *
     * @param from when the previous run started
     * @param until when the current run started
     */
    public record Run(Optional<Instant> from, Optional<Instant> until) {
        private boolean hasEndedSince(Instant time) {
            return until.filter(time::isBefore).isPresent();
        }

        private boolean includes(Instant time) {
            return hasEndedSince(time)
                    && from.filter(start -> !start.isAfter(time)).isPresent();
        }
    }

    static Restarts of(JsonObject pod) {
        Stream<JsonObject> otherSidecars = JsonFields.list(pod, "status", "initContainerStatuses").stream()
                .filter(status -> JsonFields.has(status, "state", "running")
                        && !PodContract.SIDECAR.equals(status.getString("name")));
        return new Restarts(Stream.concat(JsonFields.list(pod, "status", "containerStatuses").stream(), otherSidecars)
                .map(status -> new Run(
                        JsonFields.time(JsonFields.at(status, "lastState", "terminated"), "startedAt"),
                        JsonFields.time(JsonFields.at(status, "state", "running"), "startedAt")
                                .filter(_ -> status.getInteger("restartCount", 0) > 0)))
                .toList());
    }

    /**
     * Whether every container has restarted since {@code time}. It is false if {@code time} lies before all their
     * previous runs, because an init container may have acquired a key for the containers that follow it.
     */
    public boolean haveAllRestartedSince(Instant time) {
        return containers.stream().allMatch(run -> run.hasEndedSince(time))
                && containers.stream().anyMatch(run -> run.includes(time));
    }

    /** Whether any container has restarted since {@code time}. */
    public boolean hasAnyRestartedSince(Instant time) {
        return containers.stream().anyMatch(run -> run.hasEndedSince(time));
    }
}
