package dev.holdfast.operator;

import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.http.Interceptor;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Runs the reconcile loops of one operator process for one namespace, with the chart's RBAC permissions and a separate
 * user agent.
 */
final class TestReconcileLoops implements AutoCloseable {

    static final Duration SECRET_PROPAGATION_TIMEOUT = Duration.ofSeconds(8);

    final FakeNodes nodes;
    final ReconcileLoops reconcileLoops;

    private final ApiServer server;
    private final String userAgent;

    private TestReconcileLoops(
            ApiServer server,
            TestNamespace namespace,
            FakeNodes nodes,
            String cluster,
            ConfigBuilder config,
            Interceptor interceptor,
            Metrics metrics) {
        this.server = server;
        this.nodes = nodes;
        this.userAgent = "loops-of-" + namespace.name() + '-' + System.nanoTime();
        this.reconcileLoops = new ReconcileLoops(
                OperatorClient.builder()
                        .withConfig(config.withUserAgent(userAgent).build())
                        .withHttpClientBuilderConsumer(http -> http.addOrReplaceInterceptor("test", interceptor)),
                nodes,
                Set.of(namespace.name()),
                new NodeSetSettings("holdfast-system", SECRET_PROPAGATION_TIMEOUT, Optional.empty(), cluster, false),
                Map.of(),
                metrics);
        reconcileLoops.start();
    }

    private static FakeNodes nodesOf(TestNamespace namespace) {
        FakeNodes nodes = new FakeNodes(set -> namespace
                .nodeSetCondition(set.getMetadata().getName(), "Bootstrapped")
                .getReason());
        nodes.isRunning = namespace::isReady;
        return nodes;
    }

    static TestReconcileLoops start(ApiServer server, TestNamespace namespace) {
        return start(server, namespace, nodesOf(namespace));
    }

    /** @param nodes of an earlier process */
    static TestReconcileLoops start(ApiServer server, TestNamespace namespace, FakeNodes nodes) {
        return start(server, namespace, nodes, "");
    }

    /** @param cluster the chart's clusterName */
    static TestReconcileLoops start(ApiServer server, TestNamespace namespace, FakeNodes nodes, String cluster) {
        return new TestReconcileLoops(
                server,
                namespace,
                nodes,
                cluster,
                server.operatorConfig(Chart.NAMESPACE),
                new Interceptor() {},
                Metrics.NOOP);
    }

    static TestReconcileLoops start(
            ApiServer server, TestNamespace namespace, ConfigBuilder config, Interceptor interceptor) {
        return new TestReconcileLoops(server, namespace, nodesOf(namespace), "", config, interceptor, Metrics.NOOP);
    }

    static TestReconcileLoops start(
            ApiServer server, TestNamespace namespace, Interceptor interceptor, Metrics metrics) {
        return new TestReconcileLoops(
                server,
                namespace,
                nodesOf(namespace),
                "",
                server.operatorConfig(Chart.NAMESPACE),
                interceptor,
                metrics);
    }

    /** The requests of these loops. */
    List<ApiCall> calls() {
        return server.audit().callsOfAgent(userAgent);
    }

    @Override
    public void close() {
        reconcileLoops.close();
    }
}
