package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.client.Config;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.TimeZone;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@NeedsApiServer
@Tag("slice-sidecar")
class ApiServerProcessTest {

    @Test
    void startsInTheLastMinutesOfADay() throws Exception {
        int seconds = LocalTime.of(23, 58).toSecondOfDay()
                - LocalTime.now(ZoneOffset.UTC).toSecondOfDay();
        TimeZone before = TimeZone.getDefault();
        TimeZone.setDefault(
                TimeZone.getTimeZone(ZoneOffset.ofTotalSeconds(seconds > 43_200 ? seconds - 86_400 : seconds)));
        try (var server = new ApiServerProcess(Map.of());
                var client = new KubernetesClientBuilder()
                        .withConfig(Config.fromKubeconfig(server.kubeconfig()))
                        .build()) {
            assertThat(client.namespaces().withName("default").get()).isNotNull();
        } finally {
            TimeZone.setDefault(before);
        }
    }
}
