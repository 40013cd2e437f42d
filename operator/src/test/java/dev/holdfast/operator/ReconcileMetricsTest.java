package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.javaoperatorsdk.operator.Operator;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.ControllerConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.Reconciler;
import io.javaoperatorsdk.operator.api.reconciler.UpdateControl;
import io.javaoperatorsdk.operator.processing.retry.GenericRetry;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** With the real SDK, because its calls of the metrics change between versions. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class ReconcileMetricsTest {

    private final MeterRegistry registry = new SimpleMeterRegistry();

    /** Otherwise {@code HoldfastReconciliationsPileUp} would fire until the leader changes. */
    @Test
    void queueEmptiesAfterASuccessAFailureAndADeletionWhileWaiting(ApiServer server, KubernetesClient client) {
        // Given
        String namespace = TestNamespace.create(client).name();
        Gated reconciler = new Gated();
        KubernetesClient untrimmed = new KubernetesClientBuilder()
                .withConfig(server.operatorConfig(Chart.NAMESPACE).build())
                .build();
        Operator operator = new Operator(overrides -> overrides
                .withKubernetesClient(untrimmed)
                .withExecutorService(Executors.newSingleThreadExecutor())
                .withMetrics(new ReconcileMetrics(registry)));
        operator.register(
                reconciler, overrides -> overrides.settingNamespace(namespace).withRetry(GenericRetry.noRetry()));
        operator.start();
        try {
            for (String name : List.of("succeeds", "fails", "deleted")) {
                client.resource(new SecretBuilder()
                                .withNewMetadata()
                                .withName(name)
                                .endMetadata()
                                .build())
                        .inNamespace(namespace)
                        .create();
            }
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThat(queued()).isEqualTo(3));

            // When
            client.secrets().inNamespace(namespace).withName("deleted").delete();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> registry.find("operator.sdk.events.delete").counter() != null);
            reconciler.gate.complete(null);

            // Then
            await().atMost(AWAIT_TIMEOUT)
                    .untilAsserted(() -> assertThat(queued()).isZero());
        } finally {
            reconciler.gate.complete(null);
            operator.stop();
        }
    }

    private double queued() {
        return registry.get("operator.sdk.reconciliations.queue.size.gated")
                .gauge()
                .value();
    }

    @ControllerConfiguration(name = "gated")
    private static final class Gated implements Reconciler<Secret> {
        final CompletableFuture<Void> gate = new CompletableFuture<>();

        @Override
        public UpdateControl<Secret> reconcile(Secret resource, Context<Secret> context) {
            gate.join();
            if (resource.getMetadata().getName().equals("fails")) {
                throw new IllegalStateException("as the test wants");
            }
            return UpdateControl.noUpdate();
        }
    }
}
