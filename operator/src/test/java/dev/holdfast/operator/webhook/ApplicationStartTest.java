package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.EnvVar;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The kubelet starts the application when the sidecar's startup probe passes. */
class ApplicationStartTest {

    private static final EnvVar ALWAYS = new EnvVar("HOLDFAST_START", "Always", null);

    private static Container sidecar(@Nullable String annotations) {
        return SidecarContainer.findIn(
                        TestPod.of(annotations, "", "").injected().model().getSpec())
                .orElseThrow();
    }

    @ParameterizedTest
    @NullSource
    @ValueSource(strings = {"holdfast.dev/start: Always", "holdfast.dev/start: WhenServing"})
    void applicationWaitsUntilTheSidecarAnswers(@Nullable String annotations) {
        Container sidecar = sidecar(annotations);

        assertThat(sidecar.getStartupProbe().getHttpGet().getPath()).isEqualTo("/startupz");
        assertThat(sidecar.getEnv()).contains(ALWAYS);
    }

    @Test
    void applicationMayChooseNotToWait() {
        Container sidecar = sidecar("holdfast.dev/start: Immediately");

        assertThat(sidecar.getStartupProbe()).isNull();
        assertThat(sidecar.getLivenessProbe().getInitialDelaySeconds()).isPositive();
        assertThat(sidecar.getEnv()).contains(ALWAYS);
    }
}
