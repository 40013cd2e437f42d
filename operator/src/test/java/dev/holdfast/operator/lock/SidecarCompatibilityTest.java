package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class SidecarCompatibilityTest {

    private static final String NEW = "registry.example/sidecar:2";
    private static final SidecarCompatibility REQUIRED = new SidecarCompatibility(true, Optional.empty());

    private static List<Pod> pod(String image, int lastExitCode) {
        return List.of(Serialization.unmarshal("""
                metadata: {annotations: {holdfast.dev/image-of-sidecar: '%s'}}
                status: {initContainerStatuses: [{name: holdfast, lastState: {terminated: {exitCode: %d}}}]}
                """.formatted(image, lastExitCode), Pod.class));
    }

    @Test
    void limitIsRequiredOnceAllPodsHaveTheInjectedImage() {
        assertThat(SidecarCompatibility.ANY_VERSION.updatedForCurrentSidecars(NEW, pod("sidecar:1", 0)))
                .isEqualTo(SidecarCompatibility.ANY_VERSION);
        assertThat(SidecarCompatibility.ANY_VERSION.updatedForCurrentSidecars(NEW, pod("mirror.example/sidecar:2", 0)))
                .isEqualTo(REQUIRED);
        assertThat(REQUIRED.updatedForCurrentSidecars("sidecar:3", pod(NEW, 137)))
                .isEqualTo(REQUIRED);
    }

    @Test
    void sidecarThatRefusesTheFileGetsAnotherUntilItsImageIsGone() {
        SidecarCompatibility relaxed = REQUIRED.updatedForCurrentSidecars("sidecar:1", pod("sidecar:1", 2));

        assertThat(relaxed).isEqualTo(new SidecarCompatibility(false, Optional.of("sidecar:1")));
        assertThat(relaxed.updatedForCurrentSidecars("sidecar:1", List.of())).isEqualTo(relaxed);
        assertThat(relaxed.updatedForCurrentSidecars(NEW, pod("sidecar:1", 0))).isEqualTo(relaxed);
        assertThat(relaxed.updatedForCurrentSidecars(NEW, pod(NEW, 0))).isEqualTo(REQUIRED);
    }
}
