package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.PodContract;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * A snapshot of this pod, taken from one response of the API server.
 *
 * @param isReady whether all containers are ready, regardless of readiness gates
 * @param isCreated whether the kubelet has ever created one of the application's containers
 * @param sidecarImage the sidecar's image in the pod spec; empty if there is none
 * @param canResume false if an annotation marks that image as unable to resume saved leases
 * @param sidecarRestarts how often the kubelet has restarted the sidecar
 */
public record PodView(
        Containers containers,
        boolean isReady,
        boolean isCreated,
        Fate fate,
        String sidecarImage,
        boolean canResume,
        int sidecarRestarts,
        Restarts restarts,
        Creation creation) {

    /** The snapshot that stands for a pod that no longer exists. */
    public static final PodView GONE = new PodView(
            Containers.WAITING, false, true, new Fate.Gone(), "", true, 0, Restarts.NONE, Creation.UNSTOPPABLE);

    private static final String SIDECAR = "holdfast";

    /**
     * The annotation that names a sidecar image that cannot resume saved leases. The kubectl plugin sets it after it
     * has tested the next image.
     */
    private static final String CANNOT_RESUME = "holdfast.dev/cannot-resume";

    /**
     * The minimum time that the kubelet leaves between SIGTERM and SIGKILL, even if a {@code preStop} hook has used up
     * the grace period.
     */
    private static final long LEAST_SECONDS = 2;

    /**
     * Which mechanism, if any, can still keep the kubelet from creating the application's containers once it has begun
     * trying.
     */
    public enum Creation {
        /**
         * The sidecar is the last init container, so after a sidecar restart the kubelet waits for its startup probe.
         */
        FOLLOWS_PROBE,
        /** The annotation {@code holdfast.dev/may-start} controls container creation, and currently allows it. */
        ALLOWED,
        /** The annotation {@code holdfast.dev/may-start} controls container creation, and currently blocks it. */
        BLOCKED,
        /**
         * Nothing can block container creation, because the kubelet checks only the last init container, which is not
         * one of Holdfast's.
         */
        UNSTOPPABLE
    }

    /** Whether the pod is terminating, and how. */
    public sealed interface Fate {

        /** There is no sign that the pod is terminating. */
        record Stays() implements Fate {}

        /** Kubernetes is about to evict the pod ({@code DisruptionTarget}), but has set no deadline yet. */
        record Disrupted() implements Fate {}

        /**
         * The pod is being deleted, and the kubelet kills the application when the grace period expires.
         *
         * @param mayOverrun whether a {@code preStop} hook may run so long that the kill comes up to two seconds later
         */
        record Deleted(Duration grace, boolean mayOverrun) implements Fate {}

        /** The pod was force-deleted. The kubelet kills the application about two seconds after it learns of that. */
        record Gone() implements Fate {}
    }

    /**
     * Creates a snapshot from a pod object.
     *
     * @param date the {@code Date} header of the API server's response; empty if it has none
     */
    static PodView of(JsonObject pod, Optional<String> date) {
        List<JsonObject> statuses = JsonFields.list(pod, "status", "containerStatuses");
        String image = sidecar(JsonFields.list(pod, "spec", "initContainers")).getString("image", "");
        return new PodView(
                Containers.of(pod, JsonFields.date(date)),
                hasCondition(pod, "ContainersReady"),
                statuses.stream().anyMatch(PodView::wasCreated),
                fate(pod),
                image,
                !image.equals(JsonFields.at(pod, "metadata", "annotations").getString(CANNOT_RESUME)),
                sidecar(JsonFields.list(pod, "status", "initContainerStatuses")).getInteger("restartCount", 0),
                Restarts.of(pod),
                creation(pod));
    }

    private static Creation creation(JsonObject pod) {
        List<String> names = JsonFields.list(pod, "spec", "initContainers").stream()
                .map(container -> container.getString("name", ""))
                .toList();
        if (names.contains(PodContract.WAIT_CONTAINER)) {
            String mayStart =
                    JsonFields.at(pod, "metadata", "annotations").getString(PodContract.MAY_START_ANNOTATION, "");
            return mayStart.isEmpty() ? Creation.BLOCKED : Creation.ALLOWED;
        }
        return !names.isEmpty() && names.getLast().equals(SIDECAR) ? Creation.FOLLOWS_PROBE : Creation.UNSTOPPABLE;
    }

    private static boolean wasCreated(JsonObject status) {
        return status.containsKey("containerID")
                || !JsonFields.has(status, "state", "waiting")
                || !JsonFields.at(status, "lastState").isEmpty();
    }

    private static JsonObject sidecar(List<JsonObject> containers) {
        return containers.stream()
                .filter(container -> SIDECAR.equals(container.getString("name")))
                .findFirst()
                .orElseGet(JsonObject::new);
    }

    private static Fate fate(JsonObject pod) {
        JsonObject metadata = JsonFields.at(pod, "metadata");
        if (metadata.containsKey("deletionTimestamp")) {
            long grace = metadata.getLong("deletionGracePeriodSeconds", 0L);
            boolean mayOverrun = JsonFields.list(pod, "spec", "containers").stream()
                    .map(container -> JsonFields.at(container, "lifecycle", "preStop"))
                    .anyMatch(hook -> !hook.isEmpty()
                            && JsonFields.at(hook, "sleep").getLong("seconds", grace) > grace - LEAST_SECONDS);
            return grace < LEAST_SECONDS ? new Fate.Gone() : new Fate.Deleted(Duration.ofSeconds(grace), mayOverrun);
        }
        return hasCondition(pod, "DisruptionTarget") ? new Fate.Disrupted() : new Fate.Stays();
    }

    private static boolean hasCondition(JsonObject pod, String type) {
        return JsonFields.list(pod, "status", "conditions").stream()
                .anyMatch(condition ->
                        type.equals(condition.getString("type")) && "True".equals(condition.getString("status")));
    }
}
