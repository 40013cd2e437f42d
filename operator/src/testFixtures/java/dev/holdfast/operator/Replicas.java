package dev.holdfast.operator;

import dev.holdfast.operator.webhook.InjectionSettings;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Creates configurations for operator replicas that run in the test's own process. */
final class Replicas {

    private Replicas() {}

    /** With free ports. */
    static OperatorConfig config(Set<String> watched) {
        return config(watched, "");
    }

    /** With one Redis node for the cluster, and leases of at most a second. */
    static OperatorConfig withClusterRedis(Set<String> watched) {
        return config(watched, "", Optional.of(Map.of("nodes", 1, "maxLeaseDuration", "1s")));
    }

    /** With a mounted certificate. */
    static OperatorConfig config(Set<String> watched, String webhookCertificate) {
        return config(watched, webhookCertificate, Optional.empty());
    }

    private static OperatorConfig config(
            Set<String> watched, String webhookCertificate, Optional<Map<String, Object>> clusterNodeSet) {
        return new OperatorConfig(
                Chart.NAMESPACE,
                "holdfast-operator-0",
                new InjectionSettings(
                        "sidecar",
                        "IfNotPresent",
                        "",
                        new ResourceRequirements(),
                        watched,
                        clusterNodeSet.isPresent(),
                        true,
                        false,
                        true,
                        List.of()),
                clusterNodeSet,
                webhookCertificate,
                0,
                0,
                TestReconcileLoops.SECRET_PROPAGATION_TIMEOUT,
                Map.of(),
                "",
                Optional.empty(),
                List.of());
    }
}
