package dev.holdfast.operator.api;

import static dev.holdfast.operator.api.Json.object;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Replaces the status of a custom resource with a JSON patch that tests the uid. So the API server rejects the patch if
 * the resource was recreated under the same name. A server-side apply would ignore the uid.
 */
public final class StatusPatch {

    /**
     * The time within which the cache usually reflects a status write. A step that must see the new status requeues the
     * resource with this delay, because a status change triggers no reconciliation.
     */
    public static final Duration CACHE_SYNC_DELAY = Duration.ofMillis(200);

    private StatusPatch() {}

    /** Replaces the status, even if another one was written after the resource was read. */
    public static void write(KubernetesClient client, HasMetadata resource, Object status) {
        patch(client, resource, List.of(addOperation("/status", status)));
    }

    /**
     * Replaces the status with optimistic locking: the API server returns 409 if the resource has changed since the
     * read.
     */
    public static void writeIfUnchanged(KubernetesClient client, HasMetadata resource, Object status) {
        String version = resource.getMetadata().getResourceVersion();
        patch(
                client,
                resource,
                List.of(addOperation("/metadata/resourceVersion", version), addOperation("/status", status)));
    }

    private static void patch(KubernetesClient client, HasMetadata resource, List<Object> additions) {
        List<Object> operations = new ArrayList<>();
        operations.add(object(
                "op",
                "test",
                "path",
                "/metadata/uid",
                "value",
                resource.getMetadata().getUid()));
        operations.addAll(additions);
        // Use the client's serializer, which is configured for the operator's resources.
        String patch = client.getKubernetesSerialization().asJson(operations);
        client.resource(resource).subresource("status").patch(PatchContext.of(PatchType.JSON), patch);
    }

    private static Object addOperation(String path, Object value) {
        return object("op", "add", "path", path, "value", value);
    }
}
