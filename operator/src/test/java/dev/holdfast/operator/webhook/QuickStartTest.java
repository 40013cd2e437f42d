package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.EnvVar;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QuickStartTest {

    private static Container sidecar(@Nullable String annotations, @Nullable String spec) {
        return SidecarContainer.in(
                        TestPod.of(annotations, "", spec).injected().model().getSpec())
                .orElseThrow();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                                            |                                           | false
            holdfast.dev/start: Always      | restartPolicy: Always                     | false
            @cpu-request: 100m              |                                           | false
            holdfast.dev/start: WhenServing |                                           | true
            holdfast.dev/start: WhenHeld    |                                           | true
                                            | restartPolicy: Never                      | true
                                            | restartPolicy: OnFailure                  | true
                                            | initContainers: [{name: a, image: till}]  | true
            @cpu-limit: 100m                |                                           | true
            """)
    void onlySomeApplicationsWaitForTheSidecar(@Nullable String annotations, @Nullable String spec, boolean waits) {
        assertThat(sidecar(annotations, spec).getStartupProbe() != null).isEqualTo(waits);
    }

    @Test
    void whenServingWaitsForNoLockAndWorksWithOlderImages() {
        Container sidecar = sidecar("holdfast.dev/start: WhenServing", "");

        assertThat(sidecar.getStartupProbe().getHttpGet().getPath()).isEqualTo("/startupz");
        assertThat(sidecar.getEnv()).contains(new EnvVar("HOLDFAST_START", "Always", null));
    }
}
