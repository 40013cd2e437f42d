package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.client.KubernetesClient;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The chart's optional policy that protects node sets. */
@ExtendWith(RealApiServer.class)
class NodeSetInUseTest {
    @Test
    void onlyANodeSetThatALockNamesCannotBeDeleted(KubernetesClient client) {
        TestNamespace namespace = TestNamespace.create(client);
        namespace.createNodeSet("used", "{}");
        namespace.createNodeSet("spare", "{}");
        namespace.createLock("payments", "{nodeSet: used}");
        namespace.createLockOnCluster("reports", "{}");
        Chart chart = Chart.render(Map.of("policies.nodeSetInUse.enabled", "true"));
        chart.install(client);
        try {
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThatThrownBy(() -> client.resource(namespace.nodeSet("used"))
                                    .dryRun()
                                    .delete())
                            .hasMessageContaining("lock payments votes on RedisNodeSet used"));
            assertThat(client.resource(namespace.nodeSet("spare")).delete()).hasSize(1);
        } finally {
            chart.uninstall(client);
        }
        // The API server unloads a policy with a delay, and later tests delete node sets.
        await().atMost(AWAIT_TIMEOUT)
                .ignoreExceptions()
                .until(() -> client.resource(namespace.nodeSet("used")).delete().size() == 1);
    }
}
