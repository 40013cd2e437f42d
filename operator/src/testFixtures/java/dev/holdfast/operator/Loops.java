package dev.holdfast.operator;

import dev.holdfast.operator.nodeset.NodeSetSettings;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The reconcile loops of one operator process for one namespace, with their own user agent. */
final class Loops implements AutoCloseable {

    static final Duration SECRET_PROPAGATION_TIMEOUT = Duration.ofSeconds(8);

    final FakeNodes nodes;

    private final ApiServer server;
    private final String agent;
    private final KubernetesClient client;
    private final Reconciliation reconciliation;

    private Loops(ApiServer server, TestNamespace namespace, FakeNodes nodes, String cluster) {
        this.server = server;
        this.nodes = nodes;
        this.agent = "loops-of-" + namespace.name() + '-' + System.nanoTime();
        this.client = OperatorClient.builder()
                .withConfig(server.config().withUserAgent(agent).build())
                .build();
        this.reconciliation = new Reconciliation(
                client,
                nodes,
                Set.of(namespace.name()),
                new NodeSetSettings(
                        "holdfast-system", SECRET_PROPAGATION_TIMEOUT, Optional.empty(), cluster, false, "sidecar"),
                Map.of(),
                Metrics.NOOP);
    }

    static Loops start(ApiServer server, TestNamespace namespace) {
        FakeNodes nodes = new FakeNodes(set -> namespace
                .nodeSetCondition(set.getMetadata().getName(), "Bootstrapped")
                .getReason());
        nodes.runs = namespace::isReady;
        return start(server, namespace, nodes);
    }

    /** @param nodes of an earlier process */
    static Loops start(ApiServer server, TestNamespace namespace, FakeNodes nodes) {
        return start(server, namespace, nodes, "");
    }

    /** @param cluster the chart's clusterName */
    static Loops start(ApiServer server, TestNamespace namespace, FakeNodes nodes, String cluster) {
        Loops loops = new Loops(server, namespace, nodes, cluster);
        loops.reconciliation.start();
        return loops;
    }

    /** The requests of these loops. */
    List<ApiCall> calls() {
        return server.audit().callsOfAgent(agent);
    }

    @Override
    public void close() {
        reconciliation.close();
        client.close();
    }
}
