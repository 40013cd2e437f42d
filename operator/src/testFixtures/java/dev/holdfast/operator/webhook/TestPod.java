package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.operator.trimming.ProxyVariableSource;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A single-container pod that uses the lock {@code payments}, specified compactly enough for one row of a parameterized
 * test.
 */
record TestPod(JsonNode json) {
    private static final KubernetesSerialization YAML = new KubernetesSerialization();

    /** The lock's application has its health on port 8086. */
    private static final YamlLockLookup LOCKS = YamlLockLookup.parse("""
            kind: DistributedLock
            metadata: {name: payments}
            spec: {appHealth: {httpGet: {path: /, port: 8086}}}
            """);

    /** ConfigMaps and Secrets by name. */
    private static final Map<String, Map<String, String>> SOURCES = Map.of(
            "plain", Map.of(),
            "proxy", Map.of("http_proxy", "http"),
            "company", Map.of("http_proxy", "http", "no_proxy", ".svc"),
            "direct", Map.of("http_proxy", "http", "no_proxy", "*"));

    /**
     * Each argument has fields in YAML's flow style.
     *
     * @param annotations may write {@code @} for {@code holdfast.dev/sidecar-}
     */
    static TestPod of(@Nullable String annotations, @Nullable String container, @Nullable String spec) {
        String yaml = """
                apiVersion: v1
                kind: Pod
                metadata:
                  name: till
                  labels: {holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: payments, %s}
                spec: {containers: [{name: till, image: till, %s}], %s}
                """.formatted(
                        Objects.toString(annotations, "").replace("@", "holdfast.dev/sidecar-"),
                        Objects.toString(container, ""),
                        Objects.toString(spec, ""));
        return new TestPod(AdmissionReviews.JSON.valueToTree(YAML.unmarshal(yaml, Object.class)));
    }

    Pod model() {
        return Objects.requireNonNull(AdmissionReviews.JSON.convertValue(json, Pod.class));
    }

    /** Also checks that a second review changes nothing. */
    TestPod injected() {
        JsonNode response = review();
        assertThat(response.path("allowed").asBoolean()).as("%s", response).isTrue();
        TestPod injected = new TestPod(AdmissionReviews.patched(json, response));
        assertThat(injected.review().at("/auditAnnotations/decision").asText()).isEqualTo("skip already-injected");
        return injected;
    }

    String refusal(String reason) {
        JsonNode response = review();
        assertThat(response.at("/auditAnnotations/decision").asText()).isEqualTo("deny " + reason);
        return response.at("/status/message").asText();
    }

    JsonNode review() {
        return AdmissionReviews.response(new AdmissionHandler(Scenario.SETTINGS, new FixedLookup(), (_, _) -> {})
                .handle(AdmissionReviews.bytes(AdmissionReviews.of(json, Scenario.NAMESPACE)))
                .body());
    }

    private static final class FixedLookup implements ClusterLookup {
        @Override
        public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
            return LOCKS.find(kind, namespace, name);
        }

        @Override
        public Optional<Map<String, String>> proxyVariables(ProxyVariableSource kind, String namespace, String name) {
            return Optional.ofNullable(SOURCES.get(name));
        }
    }
}
