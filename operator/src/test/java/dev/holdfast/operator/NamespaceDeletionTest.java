package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.client.http.BasicBuilder;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.Interceptor;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The deletion of a namespace with locks and node sets causes neither warnings nor failed reconciliations. */
@ExtendWith(RealApiServer.class)
@Tag("slice-operator")
class NamespaceDeletionTest {

    private static final String RECONCILIATIONS = "operator.sdk.controllers.execution.reconcile.";

    private static TestNamespace withLockAndSet(ApiServer server) {
        TestNamespace namespace = TestNamespace.create(server.client());
        namespace.createLock("payments", "{exposure: {service: {ports: [{port: 80}]}}}");
        namespace.createNodeSet("default", "{}");
        return namespace;
    }

    @ParameterizedTest
    @ValueSource(strings = {"distributedlock", "redisnodeset"})
    void aResourceIsDeletedRightBeforeItsStatusIsWritten(String controller, ApiServer server) {
        TestNamespace namespace = withLockAndSet(server);
        AtomicBoolean isDeleted = new AtomicBoolean();
        Interceptor deleteFirst = new Interceptor() {
            @Override
            public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
                if (request.uri().getPath().matches(".*/" + controller + "s/.*/status") && !isDeleted.getAndSet(true)) {
                    namespace.delete();
                }
            }
        };
        MeterRegistry registry = new SimpleMeterRegistry();

        try (TestReconcileLoops _ =
                TestReconcileLoops.start(server, namespace, deleteFirst, new ReconcileMetrics(registry))) {
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> registry.find("operator.sdk.events.delete")
                                    .counters()
                                    .size()
                            == 2);
            // A reconciliation that still ran would fail when the loops close.
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> registry.getMeters().stream()
                            .filter(meter -> meter.getId().getName().contains("reconciliations.executions"))
                            .allMatch(running -> ((Gauge) running).value() == 0));
        }

        assertThat(registry.find(RECONCILIATIONS + "success")
                        .tag("controller", controller)
                        .counters())
                .isNotEmpty();
        assertThat(registry.find(RECONCILIATIONS + "failure").counters())
                .map(Counter::getId)
                .isEmpty();
    }

    /** The test API server has no namespace controller, so the namespace stays in the phase Terminating. */
    @Test
    void aTerminatingNamespaceRefusesNewObjects(ApiServer server, @TempDir Path directory) throws Exception {
        TestNamespace namespace = withLockAndSet(server);
        server.client().namespaces().withName(namespace.name()).delete();
        Chart chart = Chart.render();
        chart.install(server.client());
        try (OperatorProcess operator = OperatorProcess.start(
                server, directory, "operator-0", Map.of("HOLDFAST_WATCH_NAMESPACES", namespace.name()))) {
            await().atMost(AWAIT_TIMEOUT.multipliedBy(3)).until(operator::isLeader);
            namespace.awaitLock("payments", "Ready", "ObjectRefused");
            namespace.awaitNodeSet("default", "Ready", "ObjectRefused");

            assertThat(operator.log().lines())
                    .noneMatch(line -> line.contains("WARN") && line.contains(namespace.name()));
            assertThat(operator.metrics()).doesNotContain("reconcile_failure");
        } finally {
            namespace.delete();
            chart.uninstall(server.client());
        }
    }
}
