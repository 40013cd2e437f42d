package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.Released;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.Pod;
import org.junit.jupiter.api.Test;

/** During an upgrade, the second review of a pod may reach a newer webhook than the first. */
class ReleasedCpuRequestTest {

    @Test
    void requestThatAReleasedWebhookChoseIsStillAutomatic() {
        Pod pod = Released.version("bfff8980").object(Pod.class, "holder");
        Container sidecar = SidecarContainer.findIn(pod.getSpec()).orElseThrow();

        assertThat(AutoCpuRequest.raiseExistingRequest(pod, sidecar, 50))
                .anyMatch(change -> change.path().endsWith("/requests/cpu")
                        && change.value().equals("50m"));
    }
}
