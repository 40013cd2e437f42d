package dev.holdfast.operator.api;

import static dev.holdfast.operator.api.Json.object;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.util.ArrayList;
import java.util.List;

/**
 * Replaces the status of a custom resource with a JSON patch that tests the uid. So the API server rejects the patch if
 * the resource was recreated under the same name. A server-side apply would ignore the uid.
 */
public final class StatusPatch {

    private StatusPatch() {}

    /** Replaces the status, even if another one was written after the resource was read. */
    public static void write(KubernetesClient client, HasMetadata read, Object status) {
        patch(client, read, List.of(add("/status", status)));
    }

    /**
     * Replaces the status with optimistic locking: the API server returns 409 if the resource has changed since the
     * read.
     */
    public static void writeIfUnchanged(KubernetesClient client, HasMetadata read, Object status) {
        String version = read.getMetadata().getResourceVersion();
        patch(client, read, List.of(add("/metadata/resourceVersion", version), add("/status", status)));
    }

    private static void patch(KubernetesClient client, HasMetadata read, List<Object> additions) {
        List<Object> operations = new ArrayList<>();
        operations.add(object(
                "op",
                "test",
                "path",
                "/metadata/uid",
                "value",
                read.getMetadata().getUid()));
        operations.addAll(additions);
        // Use the client's serializer, which is configured for the operator's resources.
        String patch = client.getKubernetesSerialization().asJson(operations);
        client.resource(read).subresource("status").patch(PatchContext.of(PatchType.JSON), patch);
    }

    private static Object add(String path, Object value) {
        return object("op", "add", "path", path, "value", value);
    }
}
