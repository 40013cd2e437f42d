package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSetSpec;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** An upgrade that changes the default image restarts no Redis node, because the API server has stored the old default. */
@ExtendWith(RealApiServer.class)
@Tag("slice-redis-nodes")
class DefaultImageTest {

    /** The default of the released chart, which stays when the default is raised. */
    private static final String RELEASED = "valkey/valkey:8.1-alpine";

    @Test
    void onlyNewSetsGetTheNewDefault() throws IOException {
        try (ApiServer server = RealApiServer.startSecondServer()) {
            KubernetesClient client = server.client();
            install(client, Released.version("538a5c76").text("redisnodesets-crd.yaml"));
            awaitDefault(client, RELEASED);
            apply(client, "old", "{nodes: 3}");

            install(client, Files.readString(Path.of("../crds/redisnodesets.holdfast.dev-v1.yml")));
            awaitDefault(
                    client,
                    RedisNodeSetSpec.ofNodes(3, RedisNodeSetSpec.DEFAULT_MAX_LEASE)
                            .image());

            assertThat(apply(client, "old", "{nodes: 3}")).isEqualTo(RELEASED);
            assertThat(apply(client, "old", "{nodes: 3, pods: 2000}")).isEqualTo(RELEASED);
        }
    }

    private static void install(KubernetesClient client, String manifests) {
        client.resourceList(manifests)
                .resources()
                .filter(it -> it.item().getMetadata().getName().equals("redisnodesets.holdfast.dev"))
                .forEach(it -> it.forceConflicts().serverSideApply());
    }

    private static void awaitDefault(KubernetesClient client, String image) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(apply(client, "new-" + System.nanoTime(), "{}"))
                        .isEqualTo(image));
    }

    /** Returns the set's image. It sends plain fields, as the operator does for the cluster's Redis. */
    private static String apply(KubernetesClient client, String name, String spec) {
        String manifest = """
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: %s, namespace: default}
                spec: %s
                """.formatted(name, spec);
        return client.resource(client.getKubernetesSerialization().unmarshal(manifest, GenericKubernetesResource.class))
                .serverSideApply()
                .get("spec", "image");
    }
}
