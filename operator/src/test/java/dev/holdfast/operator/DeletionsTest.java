package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Resources that are deleted while they are in use. */
@ExtendWith(RealApiServer.class)
@Tag("slice-operator")
class DeletionsTest {

    private static List<String> holders(TestNamespace namespace) {
        return namespace.pods().podsWithHolderLabel("payments");
    }

    private static void holdPayments(TestNamespace namespace) {
        if (!namespace.exists(DistributedLock.class, "payments")) {
            namespace.createLock("payments", "{}");
        }
        namespace.bringUpNodes();
        namespace.pods().create("app-1", "10.1.1.1", "payments");
        namespace.pods().reportHeld("app-1", "payments", 100);
        namespace.awaitHolder("payments", "app-1:100");
        await().atMost(AWAIT_TIMEOUT).until(() -> holders(namespace).equals(List.of("app-1")));
    }

    /** The node set is deleted first, while a pod holds the lock. */
    @Test
    void kubectlDeletesWhatItAppliedFromAFolder(ApiServer server) throws Exception {
        Chart chart = Chart.render();
        chart.install(server.client());
        TestNamespace namespace = TestNamespace.create(server.client());
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            String folder = "../examples/single-node";
            assertThat(server.kubectl("apply", "--namespace", namespace.name(), "-f", folder))
                    .contains("redisnodeset.holdfast.dev/single created");
            namespace.bringUpNodes("single", 1);
            namespace.pods().create("app-1", "10.1.1.1", "cleanup");
            namespace.pods().reportHeld("app-1", "cleanup", 100);
            namespace.awaitHolder("cleanup", "app-1:100");

            assertThat(server.kubectl("delete", "--namespace", namespace.name(), "-f", folder))
                    .contains("redisnodeset.holdfast.dev \"single\" deleted");

            assertThat(namespace.list(DistributedLock.class)).isEmpty();
            assertThat(namespace.list(RedisNodeSet.class)).isEmpty();
        } finally {
            chart.uninstall(server.client());
        }
    }

    /** Meanwhile the pods continue to elect a holder, and the old holder keeps the label. */
    @Test
    void aLockThatIsAppliedAgainShowsItsHolder(ApiServer server) {
        TestNamespace namespace = TestNamespace.create(server.client());
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            holdPayments(namespace);
            server.client().resource(namespace.lock("payments")).delete();
            namespace.pods().create("app-2", "10.1.1.2", "payments");
            namespace.pods().reportHeld("app-2", "payments", 200);

            namespace.createLock("payments", "{}");

            namespace.awaitHolder("payments", "app-2:200");
            await().atMost(AWAIT_TIMEOUT).until(() -> holders(namespace).equals(List.of("app-2")));
        }
    }

    @Test
    void onlyInjectedPodsAndTheOperatorReachNodes(ApiServer server) {
        TestNamespace namespace = TestNamespace.create(server.client());
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createNodeSet("default", "{}");
            await().atMost(AWAIT_TIMEOUT).until(() -> namespace.exists(NetworkPolicy.class, "holdfast-default"));

            var policy = namespace.list(NetworkPolicy.class).getFirst().getSpec();

            assertThat(policy.getPolicyTypes()).containsExactlyInAnyOrder("Ingress", "Egress");
            assertThat(policy.getEgress()).isEmpty();
            assertThat(policy.getIngress()).singleElement().satisfies(rule -> {
                assertThat(rule.getPorts())
                        .extracting(port -> port.getPort().getIntVal())
                        .containsExactly(6379);
                assertThat(rule.getFrom()).hasSize(2);
                assertThat(rule.getFrom().getFirst().getPodSelector().getMatchLabels())
                        .containsOnlyKeys("holdfast.dev/inject");
                assertThat(rule.getFrom().getLast().getNamespaceSelector().getMatchLabels())
                        .containsEntry("kubernetes.io/metadata.name", "holdfast-system");
            });
        }
    }
}
