package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ResourceRequirements;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The decisions about locks that {@code OwnNodesTest} cannot cause, and their reference. */
class LockBindingTest {

    @ParameterizedTest
    @CsvSource({"true, PODS_ON_CLUSTER", "false, OWN_NODES"})
    void oldPodsKeepALockOnlyOnARedisThatIsSwitchedOn(boolean hasClusterRedis, LockBinding binding) throws IOException {
        var request = new ObjectMapper().readTree("""
                {"kind": {"group": "holdfast.dev", "kind": "DistributedLock"}, "operation": "CREATE",
                 "namespace": "team", "object": {"metadata": {"name": "payments"}, "spec": {}}}""");
        var settings = new InjectionSettings(
                "sidecar",
                "Always",
                "",
                new ResourceRequirements(),
                Set.of(),
                hasClusterRedis,
                true,
                false,
                true,
                List.of());

        assertThat(LockBinding.decide(request, settings, new WithOldPods())).contains(binding);
    }

    @Test
    void theReferenceListsEveryReason() throws IOException {
        Stream<String> listed = Pattern.compile("(?m)^\\| `bind` \\| `([a-z-]+)` \\|")
                .matcher(Files.readString(Path.of("../docs/injection.md")))
                .results()
                .map(row -> row.group(1));

        assertThat(listed)
                .containsExactlyElementsOf(Stream.of(LockBinding.values())
                        .map(LockBinding::reasonName)
                        .toList());
    }

    private static final class WithOldPods implements ClusterLookup {
        @Override
        public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
            return Optional.empty();
        }

        @Override
        public boolean hasPodsOnClusterNodeSet(String namespace, String lock) {
            return true;
        }
    }
}
