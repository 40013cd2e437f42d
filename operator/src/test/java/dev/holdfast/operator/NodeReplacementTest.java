package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudgetBuilder;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A node's pod still answers while it terminates, but its vote does not count. */
@ExtendWith(RealApiServer.class)
@Tag("slice-redis-nodes")
class NodeReplacementTest {

    private static final String FINALIZER = "holdfast.dev/test";

    @Test
    void noNodeIsReplacedWhileAnotherPodTerminates(ApiServer server) throws Exception {
        TestNamespace namespace = TestNamespace.create(server.client());
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createLock("payments", "{}");
            namespace.bringUpNodes();
            namespace.awaitNodeSet("default", "Ready", "Ready");
            for (int slot = 0; slot < 3; slot++) {
                server.client().resource(pod(namespace, slot)).create();
            }
            Pod deleted = pod(namespace, 2);
            server.client().resource(deleted).delete();
            assertThat(server.client().resource(deleted).get().getMetadata().getDeletionTimestamp())
                    .isNotNull();

            for (int slot = 0; slot < 3; slot++) {
                namespace.makeOutdated("holdfast-default-" + slot);
            }

            await().during(Duration.ofSeconds(4))
                    .atMost(AWAIT_TIMEOUT)
                    .untilAsserted(
                            () -> assertThat(evictions(server, namespace)).isZero());

            server.client().resource(deleted).unlock().edit(pod -> {
                pod.getMetadata().setFinalizers(null);
                return pod;
            });
            namespace.makeReady("holdfast-default-2");
            await().atMost(AWAIT_TIMEOUT).until(() -> evictions(server, namespace) > 0);
        }
    }

    @Test
    void theStatusShowsWhyANodeCannotBeReplaced(ApiServer server) {
        TestNamespace namespace = TestNamespace.create(server.client());
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createLock("payments", "{}");
            namespace.bringUpNodes();
            namespace.awaitNodeSet("default", "Ready", "Ready");
            for (String budget : List.of("one", "two")) {
                server.client()
                        .resource(new PodDisruptionBudgetBuilder()
                                .withNewMetadata()
                                .withName(budget)
                                .withNamespace(namespace.name())
                                .endMetadata()
                                .withNewSpec()
                                .withNewSelector()
                                .addToMatchLabels("holdfast.dev/node-set", "default")
                                .endSelector()
                                .endSpec()
                                .build())
                        .create();
            }
            Pod old = server.client()
                    .resource(namespace.outdatedPodOf("holdfast-default-0"))
                    .create();
            server.client().resource(old).unlock().editStatus(pod -> {
                pod.getStatus().setPhase("Running"); // A pending pod can always be evicted.
                return pod;
            });

            namespace.makeOutdated("holdfast-default-0");

            await().atMost(AWAIT_TIMEOUT)
                    .until(
                            () -> namespace
                                    .nodeSetCondition("default", "UpToDate")
                                    .getMessage(),
                            message -> message.contains("more than one PodDisruptionBudget"));
        }
    }

    private static long evictions(ApiServer server, TestNamespace namespace) throws Exception {
        return server.audit().calls().stream()
                .filter(call -> call.resource().equals("pods/eviction")
                        && call.namespace().equals(namespace.name()))
                .count();
    }

    private static Pod pod(TestNamespace namespace, int slot) {
        Pod pod = namespace.outdatedPodOf("holdfast-default-" + slot);
        pod.getMetadata().setFinalizers(List.of(FINALIZER));
        return pod;
    }
}
