package dev.holdfast.e2e;

import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;

/** Evicts pods, as {@code kubectl drain} does. A disruption budget can refuse an eviction. */
record Drain(Kube kube, KubernetesClient clientWithoutRetries) implements AutoCloseable {

    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(2);

    static Drain of(Kube kube) {
        // The client must not retry, because the tests check whether an eviction is refused.
        return new Drain(
                kube,
                new KubernetesClientBuilder()
                        .withConfig(new ConfigBuilder(kube.client().getConfiguration())
                                .withRequestRetryBackoffLimit(0)
                                .build())
                        .build());
    }

    /** Returns whether the eviction was accepted. A disruption budget that allows no disruption refuses it. */
    boolean evict(String pod) {
        return clientWithoutRetries
                .pods()
                .inNamespace(kube.namespace())
                .withName(pod)
                .evict();
    }

    /** Retries the eviction until it is accepted, and waits until the pod is gone. */
    void evictEventually(String pod) {
        Awaitility.await("eviction of " + pod)
                .atMost(AWAIT_TIMEOUT)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> evict(pod));
        awaitGone(pod);
    }

    void awaitGone(String pod) {
        kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName(pod)
                .waitUntilCondition(Objects::isNull, AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    /** Creates a disruption budget for the pods of a workload, and waits until its controller has counted them. */
    void createDisruptionBudget(String app, String limit) {
        kube.apply("""
                apiVersion: policy/v1
                kind: PodDisruptionBudget
                metadata: {name: %1$s}
                spec:
                  %2$s
                  selector: {matchLabels: {app: %1$s}}
                """.formatted(app, limit));
        Awaitility.await("the disruption budget counts its pods")
                .atMost(AWAIT_TIMEOUT)
                .until(() -> {
                    var budget = kube.resource("policy/v1", "PodDisruptionBudget", app);
                    return budget.at("/status/observedGeneration").asLong()
                                    == budget.at("/metadata/generation").asLong()
                            && budget.at("/status/expectedPods").asInt() > 0;
                });
    }

    @Override
    public void close() {
        clientWithoutRetries.close();
    }
}
