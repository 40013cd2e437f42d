package dev.holdfast.operator.api;

import static dev.holdfast.operator.api.Json.object;

import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.util.ArrayList;
import java.util.List;

/**
 * Replaces the status of a custom resource. The API server refuses this if another resource has the name now. In a
 * server-side apply, it would ignore the uid.
 */
public final class StatusPatch {

    private StatusPatch() {}

    /** Also replaces a status that was written after the resource was read. */
    public static void write(KubernetesClient client, HasMetadata read, Object status) {
        patch(client, read, List.of(add("/status", status)));
    }

    /** The API server answers 409 if the resource has changed since it was read. */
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
        // The client knows how to write the operator's resources.
        String patch = client.getKubernetesSerialization().asJson(operations);
        client.resource(read).subresource("status").patch(PatchContext.of(PatchType.JSON), patch);
    }

    private static Object add(String path, Object value) {
        return object("op", "add", "path", path, "value", value);
    }
}
