package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.List;

/** The operator's Deployment. */
record Operator(Kube kube) {

    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(3);

    /** Scales the operator. Returns when the new replicas are ready and all others are gone. */
    void scale(int replicas) {
        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName("holdfast-operator")
                .scale(replicas);
        await("operator at " + replicas).atMost(AWAIT_TIMEOUT).until(() -> {
            List<Pod> pods = kube.pods("app.kubernetes.io/component", "operator");
            return pods.size() == replicas
                    && pods.stream().allMatch(pod -> "True".equals(Payments.condition(pod, "Ready")));
        });
    }
}
