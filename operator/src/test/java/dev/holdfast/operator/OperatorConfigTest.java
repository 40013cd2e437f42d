package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.operator.webhook.InjectionSettings;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import io.fabric8.kubernetes.api.model.ResourceRequirementsBuilder;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OperatorConfigTest {

    private static final Map<String, String> REQUIRED = Map.of(
            "HOLDFAST_NAMESPACE", "holdfast-system",
            "HOLDFAST_POD", "holdfast-operator-0",
            "HOLDFAST_SIDECAR_IMAGE", "registry.example/sidecar:1");

    @Test
    void everyOptionalVariableHasADefault() {
        assertThat(OperatorConfig.read(REQUIRED))
                .isEqualTo(new OperatorConfig(
                        "holdfast-system",
                        "holdfast-operator-0",
                        new InjectionSettings(
                                "registry.example/sidecar:1",
                                "IfNotPresent",
                                "",
                                new ResourceRequirements(),
                                Set.of(),
                                false,
                                true,
                                false,
                                true,
                                List.of()),
                        Optional.empty(),
                        "",
                        9443,
                        8080,
                        Duration.ofMinutes(5),
                        Map.of(),
                        "",
                        Optional.empty(),
                        List.of()));
    }

    @Test
    void everyVariableCanBeSet() {
        Map<String, String> environment = new HashMap<>(REQUIRED);
        environment.putAll(Map.of(
                "HOLDFAST_WATCH_NAMESPACES", " team-a, team-b,",
                "HOLDFAST_SIDECAR_PULL_POLICY", "Always",
                "HOLDFAST_SIDECAR_RESUME", "false",
                "HOLDFAST_SIDECAR_AUTO_CPU", "true",
                "HOLDFAST_SIDECAR_LOG_LEVEL", "warn,io.vertx=DEBUG",
                "HOLDFAST_WEBHOOK_CERTIFICATE", "/etc/certificate",
                "HOLDFAST_WEBHOOK_PORT", "10443",
                "HOLDFAST_HEALTH_PORT", "10080",
                "HOLDFAST_SECRET_PROPAGATION_TIMEOUT", "1m30s"));
        environment.put("HOLDFAST_SIDECAR_PULL_SECRETS", "b,a,b");
        environment.put("HOLDFAST_HOST_NETWORK_CIDRS", "10.0.0.0/16,fd00::/64");
        environment.put("HOLDFAST_TRUST_WALL_CLOCKS", "false");
        environment.put("HOLDFAST_SIDECAR_RESOURCES", "{\"limits\":{\"cpu\":\"500m\"}}");
        environment.put(
                "HOLDFAST_CLUSTER_NODE_SET",
                "{\"image\":\"registry.example/valkey:8\",\"storage\":{\"size\":\"1Gi\"}}");

        assertThat(OperatorConfig.read(environment))
                .isEqualTo(new OperatorConfig(
                        "holdfast-system",
                        "holdfast-operator-0",
                        new InjectionSettings(
                                "registry.example/sidecar:1",
                                "Always",
                                "warn,io.vertx=DEBUG",
                                new ResourceRequirementsBuilder()
                                        .withLimits(Map.of("cpu", new Quantity("500m")))
                                        .build(),
                                Set.of("team-a", "team-b"),
                                true,
                                false,
                                true,
                                true,
                                List.of("b", "a")),
                        Optional.of(Map.of("image", "registry.example/valkey:8", "storage", Map.of("size", "1Gi"))),
                        "/etc/certificate",
                        10443,
                        10080,
                        Duration.ofSeconds(90),
                        Map.of(),
                        "",
                        Optional.of(false),
                        List.of("10.0.0.0/16", "fd00::/64")));
    }

    @ParameterizedTest
    @CsvSource({
        "HOLDFAST_NAMESPACE, '', HOLDFAST_NAMESPACE is not set; set it to the operator's own namespace",
        "HOLDFAST_POD, ' ', HOLDFAST_POD is not set; set it to the name of the operator's own pod",
        "HOLDFAST_SIDECAR_IMAGE, '', HOLDFAST_SIDECAR_IMAGE is not set; set it to the image of the injected sidecar",
        "HOLDFAST_SIDECAR_RESUME, no, 'HOLDFAST_SIDECAR_RESUME is \"no\"; set it to true or false'",
        "HOLDFAST_HEALTH_PORT, http, 'HOLDFAST_HEALTH_PORT is \"http\"; set it to a free port'",
        "HOLDFAST_SIDECAR_RESOURCES, 160Mi, 'HOLDFAST_SIDECAR_RESOURCES is \"160Mi\"; set it to JSON such as"
                + " {\"requests\":{\"memory\":\"96Mi\"},\"limits\":{\"memory\":\"160Mi\"}}'",
        "HOLDFAST_CLUSTER_NODE_SET, cluster, 'HOLDFAST_CLUSTER_NODE_SET is \"cluster\"; set it to a JSON object'",
        "HOLDFAST_CLUSTER_NODE_SET, null, 'HOLDFAST_CLUSTER_NODE_SET is \"null\"; set it to a JSON object'",
        "HOLDFAST_SECRET_PROPAGATION_TIMEOUT, soon, 'HOLDFAST_SECRET_PROPAGATION_TIMEOUT is \"soon\"; set it to a duration"
                + " such as 90s or 5m'",
    })
    void anErrorSaysWhatToSet(String variable, String value, String message) {
        Map<String, String> environment = new HashMap<>(REQUIRED);
        environment.put(variable, value);

        assertThatThrownBy(() -> OperatorConfig.read(environment))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage(message);
    }
}
