package dev.holdfast.operator;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.certificates.OpensslAuthority;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.dsl.NonDeletingOperation;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * The credentials Secret {@code login} of the shared node set {@code eu}, and the files that the set's Redis node gets
 * from it.
 */
record LoginSecret(TestNamespace namespace) {

    /** With the user {@code holdfast} and the password {@code first}, unless {@code others} has these keys. */
    void write(OpensslAuthority authority, Map<String, String> others) {
        Map<String, String> texts = new HashMap<>(Map.of(
                "username",
                "holdfast",
                "password",
                "first",
                "ca.crt",
                authority.certificate(),
                "ca.key",
                authority.key()));
        texts.putAll(others);
        namespace
                .client()
                .resource(new SecretBuilder()
                        .withNewMetadata()
                        .withName("login")
                        .withNamespace(namespace.name())
                        .endMetadata()
                        .withStringData(texts)
                        .build())
                .unlock()
                .createOr(NonDeletingOperation::update);
        if (namespace.exists(RedisNodeSet.class, "eu")) {
            triggerReread();
        }
    }

    /** The operator does not watch the Secret, and reads it only every half minute by itself. */
    void triggerReread() {
        namespace
                .client()
                .resources(RedisNodeSet.class)
                .inNamespace(namespace.name())
                .withName("eu")
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"annotations\":{\"holdfast.dev/applied\":\"" + System.nanoTime() + "\"}}}");
    }

    /** What a kubelet would mount into the pod of a node, by file name. */
    Map<String, byte[]> mountedFiles(StatefulSet node) {
        Map<String, byte[]> files = new HashMap<>();
        for (var source : node.getSpec()
                .getTemplate()
                .getSpec()
                .getVolumes()
                .getFirst()
                .getProjected()
                .getSources()) {
            var secret =
                    Objects.requireNonNull(namespace.secret(source.getSecret().getName()));
            source.getSecret()
                    .getItems()
                    .forEach(item -> files.put(
                            item.getPath(),
                            SecretStore.decodedValue(secret, item.getKey()).getBytes(StandardCharsets.UTF_8)));
        }
        return files;
    }
}
