package dev.holdfast.operator.webhook;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.fabric8.kubernetes.api.model.Quantity;
import io.fabric8.kubernetes.api.model.ResourceRequirementsBuilder;
import io.fabric8.kubernetes.client.utils.KubernetesSerialization;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A folder with a test case. With the resources of {@code locks.yaml}, the webhook changes {@code pod.yaml} to
 * {@code expected.yaml}, denies it with {@code denied.txt}, or does not change it. {@code warnings.txt} has warnings.
 */
record Scenario(Path folder) {
    static final Path FOLDERS = Path.of("src/test/resources/dev/holdfast/operator/webhook/scenarios");
    static final String NAMESPACE = "shop";
    static final InjectionSettings SETTINGS = new InjectionSettings(
            "ghcr.io/holdfast-dev/sidecar:test",
            "IfNotPresent",
            "",
            new ResourceRequirementsBuilder()
                    .addToRequests("memory", new Quantity("96Mi"))
                    .build(),
            Set.of(),
            true,
            true,
            false,
            true,
            List.of());
    /** With {@code -Dgolden.update}, the results replace the expected files. Check the diff. */
    private static final boolean UPDATE_GOLDEN_FILES = System.getProperty("golden.update") != null;

    private static final KubernetesSerialization YAML = new KubernetesSerialization();
    private static final Set<String> FILES =
            Set.of("pod.yaml", "locks.yaml", "expected.yaml", "denied.txt", "warnings.txt");

    static Stream<Scenario> all() {
        return list(FOLDERS).map(Scenario::new);
    }

    /** Those whose pods get the sidecar. */
    static Stream<Scenario> injected() {
        return all().filter(scenario -> scenario.has("expected.yaml"));
    }

    List<Path> unknownFiles() {
        return list(folder)
                .filter(file -> !FILES.contains(Objects.toString(file.getFileName())))
                .toList();
    }

    JsonNode pod() {
        return yaml("pod.yaml");
    }

    YamlLockLookup locks() {
        return YamlLockLookup.parse(read("locks.yaml"));
    }

    boolean has(String file) {
        return Files.exists(folder.resolve(file));
    }

    AdmissionHandler handler() {
        return new AdmissionHandler(SETTINGS, locks(), (_, _) -> {});
    }

    /** The webhook's response about a pod. */
    JsonNode review(JsonNode pod) {
        return AdmissionReviews.response(handler()
                .handle(AdmissionReviews.bytes(AdmissionReviews.of(pod, NAMESPACE)))
                .body());
    }

    /** This scenario's pod after the webhook. */
    JsonNode mutatedPod() {
        return AdmissionReviews.patched(pod(), review(pod()));
    }

    JsonNode yaml(String file) {
        return new ObjectMapper().valueToTree(YAML.unmarshal(read(file), Object.class));
    }

    Optional<String> text(String file) {
        return has(file) ? Optional.of(read(file).strip()) : Optional.empty();
    }

    /** Replaces an expected file if {@link #UPDATE_GOLDEN_FILES} is set. */
    void update(String file, Optional<String> content) {
        if (!UPDATE_GOLDEN_FILES) {
            return;
        }
        try {
            if (content.isPresent()) {
                Files.writeString(folder.resolve(file), content.get());
            } else {
                Files.deleteIfExists(folder.resolve(file));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static String asYaml(JsonNode node) {
        return YAML.asYaml(node);
    }

    private String read(String file) {
        try {
            return Files.readString(folder.resolve(file));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Stream<Path> list(Path folder) {
        try (Stream<Path> found = Files.list(folder)) {
            return found.sorted().toList().stream();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String toString() {
        return Objects.toString(folder.getFileName());
    }
}
