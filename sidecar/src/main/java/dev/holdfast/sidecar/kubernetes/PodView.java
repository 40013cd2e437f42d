package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.PodContract;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * This pod, as one answer of the API server shows it.
 *
 * @param isReady whether all containers are ready, whatever the readiness gates say
 * @param isCreated whether the kubelet has ever created a container of the application
 * @param sidecarImage the image that the pod's spec names for the sidecar; empty if it names none
 * @param canResume false if the pod says that this image cannot resume saved leases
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

    /** The view of a pod that does not exist any more. */
    public static final PodView GONE = new PodView(
            Containers.WAITING, false, true, new Fate.Gone(), "", true, 0, Restarts.NONE, Creation.UNSTOPPABLE);

    private static final String SIDECAR = "holdfast";

    /** The plugin for kubectl sets this annotation to the name of the next image, after it has tried that image. */
    private static final String CANNOT_RESUME = "holdfast.dev/cannot-resume";

    /** A kubelet waits at least this long between SIGTERM and SIGKILL, even if a hook has used up the grace period. */
    private static final long LEAST_SECONDS = 2;

    /** What can keep the kubelet from creating the application's containers, after it has begun to try. */
    public enum Creation {
        /** The sidecar is the last init container, so after its restart the kubelet waits for its startup probe. */
        FOLLOWS_PROBE,
        /** The annotation {@code holdfast.dev/may-start} can, and does not. */
        ALLOWED,
        /** That annotation does. */
        BLOCKED,
        /** Nothing can, because the kubelet looks only at the last init container. */
        UNSTOPPABLE
    }

    /** Whether and how the pod ends. */
    public sealed interface Fate {

        /** Nothing shows that it ends. */
        record Stays() implements Fate {}

        /** Kubernetes is about to evict it, and has named no time. */
        record Disrupted() implements Fate {}

        /**
         * The kubelet kills the application when the grace period is over.
         *
         * @param mayOverrun whether a {@code preStop} hook may take so long that the kill comes up to two seconds later
         */
        record Deleted(Duration grace, boolean mayOverrun) implements Fate {}

        /** It was deleted by force. The kubelet kills the application about two seconds after it learns of that. */
        record Gone() implements Fate {}
    }

    /** @param date the answer's {@code Date} header; empty if it has none */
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
