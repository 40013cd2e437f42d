package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.NamespaceBuilder;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs an unchanged example in a namespace that asks for its own Redis nodes. */
@OnCluster
@Tag("slice-tenants")
class OwnNodesE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    private final Installation installation;

    OwnNodesE2eTest(Installation installation) {
        this.installation = installation;
    }

    @Test
    void aPodHoldsOnTheNodesOfItsNamespace() {
        installation.install();
        Kube kube = Kube.of(installation.kubeconfig(), "holdfast-e2e-own-nodes");
        try {
            kube.deleteNamespace();
            kube.client()
                    .resource(new NamespaceBuilder()
                            .withNewMetadata()
                            .withName(kube.namespace())
                            .addToLabels("holdfast.dev/nodes", "own")
                            .endMetadata()
                            .build())
                    .create();

            Example.named("leader-election").applyTo(kube);

            String holder = await("a holder")
                    .atMost(PATIENCE)
                    .until(() -> lock(kube).at("/status/holder/pod").asText(), pod -> !pod.isEmpty());
            assertThat(lock(kube).at("/spec/nodeSet").asText()).isEqualTo("own");
            assertThat(kube.pods("holdfast.dev/node-set", "own")).hasSize(3);
            assertThat(new ExamplePods(kube, "payments", "app")
                            .named(holder)
                            .getMetadata()
                            .getAnnotations())
                    .containsEntry("holdfast.dev/node-sets", "payments=own");
            // Without this Secret, no pod of the namespace can log in to the cluster's Redis.
            assertThat(kube.resource("v1", "Secret", "holdfast-cluster").isMissingNode())
                    .isTrue();
        } finally {
            kube.deleteNamespaceAsync();
        }
    }

    private static JsonNode lock(Kube kube) {
        return kube.resource("holdfast.dev/v1alpha1", "DistributedLock", "payments");
    }
}
