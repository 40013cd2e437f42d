package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.operator.RestrictedV2;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.config.SidecarConfig;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Each folder under {@code scenarios} is a test case with a whole pod. */
class ScenariosTest {

    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.webhook.Scenario#all")
    void resultIsAsExpected(Scenario scenario) {
        // Given
        JsonNode pod = scenario.pod();
        assertThat(scenario.unknownFiles()).isEmpty();

        // When
        JsonNode response = scenario.review(pod);

        // Then
        boolean allowed = response.path("allowed").asBoolean();
        Optional<String> denied = allowed
                ? Optional.empty()
                : Optional.of(response.path("status").path("message").asText());
        Optional<String> warnings = response.has("warnings")
                ? Optional.of(StreamSupport.stream(response.path("warnings").spliterator(), false)
                        .map(JsonNode::asText)
                        .collect(Collectors.joining("\n")))
                : Optional.empty();
        JsonNode outcome = AdmissionReviews.patched(pod, response);
        scenario.update("denied.txt", denied.map(text -> text + '\n'));
        scenario.update("warnings.txt", warnings.map(text -> text + '\n'));
        scenario.update(
                "expected.yaml", outcome.equals(pod) ? Optional.empty() : Optional.of(Scenario.asYaml(outcome)));
        assertThat(denied).isEqualTo(scenario.text("denied.txt"));
        assertThat(warnings).isEqualTo(scenario.text("warnings.txt"));
        assertThat(outcome).isEqualTo(scenario.has("expected.yaml") ? scenario.yaml("expected.yaml") : pod);
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.webhook.Scenario#injected")
    void secondCallChangesNothing(Scenario scenario) {
        // Given
        JsonNode injected = scenario.mutatedPod();

        // When
        JsonNode response = scenario.review(injected);

        // Then
        assertThat(response.path("allowed").asBoolean()).isTrue();
        assertThat(response.has("patch")).isFalse();
        assertThat(response.path("auditAnnotations").path("decision").asText()).isEqualTo("skip already-injected");
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.webhook.Scenario#injected")
    void patchRemovesAndMovesNothing(Scenario scenario) {
        // Given
        JsonNode pod = scenario.pod();

        // When
        JsonNode patch = AdmissionReviews.patch(scenario.review(pod));

        // Then
        assertThat(patch).isNotEmpty().allSatisfy(operation -> {
            assertThat(operation.path("op").asText()).isEqualTo("add");
            String path = operation.path("path").asText();
            assertThat(path)
                    .satisfiesAnyOf(
                            _ -> assertThat(path).endsWith("/-"),
                            // An addition at an index of a list inserts.
                            _ -> assertThat(path).matches(".*/(env|volumeMounts)/\\d+"),
                            _ -> assertThat(path).isIn("/spec/initContainers/0", "/spec/initContainers/1"),
                            _ -> assertThat(pod.at(path).isMissingNode()).isTrue());
        });
    }

    /** OpenShift may refuse the user's own part. */
    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.webhook.Scenario#injected")
    void openShiftAcceptsTheAddedPart(Scenario scenario) {
        assertThat(refusals(scenario.mutatedPod())).isEqualTo(refusals(scenario.pod()));
    }

    /** The constraints anyuid, nonroot and hostmount-anyuid list no seccomp profile, and so refuse each one. */
    @Test
    void onOpenShiftNoAddedContainerNamesASeccompProfile() {
        // Given
        Scenario scenario = new Scenario(Scenario.FOLDERS.resolve("stop-on-loss"));
        var openShift = new AdmissionHandler.ClusterLookup() {
            @Override
            public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
                return scenario.locks().find(kind, namespace, name);
            }

            @Override
            public boolean isOpenShift() {
                return true;
            }
        };

        // When
        String body = new AdmissionHandler(Scenario.SETTINGS, openShift, (_, _) -> {})
                .handle(AdmissionReviews.bytes(AdmissionReviews.of(scenario.pod(), Scenario.NAMESPACE)))
                .body();

        // Then
        JsonNode pod = AdmissionReviews.patched(scenario.pod(), AdmissionReviews.response(body));
        assertThat(scenario.mutatedPod().findValues("seccompProfile")).hasSize(2);
        assertThat(pod.findValues("seccompProfile")).isEmpty();
        assertThat(pod.findValues("runAsNonRoot")).hasSize(2);
        assertThat(refusals(pod)).isEmpty();
    }

    private static Set<String> refusals(JsonNode pod) {
        return RestrictedV2.refusals(Objects.requireNonNull(AdmissionReviews.JSON.convertValue(pod, Pod.class))
                .getSpec());
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.webhook.Scenario#injected")
    void sidecarReadsItsConfiguration(Scenario scenario, @TempDir Path folder) throws Exception {
        // Given
        JsonNode pod = scenario.mutatedPod();
        MountedSidecar sidecar = MountedSidecar.of(pod, scenario.locks(), folder);

        // When
        SidecarConfig config = SidecarConfig.read(sidecar.environment());

        // Then
        List<String> names = new ArrayList<>(List.of(pod.path("metadata")
                .path("annotations")
                .path("holdfast.dev/locks")
                .asText()
                .strip()
                .split("\\s*,\\s*")));
        assertThat(config.locks()).extracting(lock -> lock.lock().name()).containsExactlyInAnyOrderElementsOf(names);
        assertThat(config.podName()).isEqualTo(MountedSidecar.POD);
        int port = Map.of("taken-port", 14_040, "adjusted-sidecar", 7070).getOrDefault(scenario.toString(), 4040);
        assertThat(config.apiPort()).isEqualTo(port);
        assertThat(config.healthPort()).isEqualTo(port + 1);
        assertThat(config.locks()).allSatisfy(lock -> assertHasCredentials(lock));
    }

    @Test
    void sidecarOfACopyWithoutLabelsHasNoLocks(@TempDir Path folder) throws Exception {
        // Given
        Scenario scenario = new Scenario(Scenario.FOLDERS.resolve("deployment-pod"));
        JsonNode copy = scenario.mutatedPod();
        copy.withObject("/metadata").remove("labels");

        // When
        SidecarConfig config = SidecarConfig.read(
                MountedSidecar.of(copy, scenario.locks(), folder).environment());

        // Then
        assertThat(config.isDebugCopy()).isTrue();
        assertThat(config.locks()).isEmpty();
    }

    /** The credentials are where the sidecar reads them. */
    private static void assertHasCredentials(LockConfig lock) {
        var security = lock.nodeSet().security();
        assertThatCode(() -> security.credentials().get()).doesNotThrowAnyException();
        security.certificateAuthority()
                .ifPresent(authority -> assertThat(authority.get()).asString().isEqualTo("the ca.crt"));
    }
}
