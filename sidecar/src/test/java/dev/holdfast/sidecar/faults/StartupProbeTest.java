package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The kubelet starts the application when the startup probe passes. */
@Timeout(90)
class StartupProbeTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    @Test
    void startupProbePassesOnlyWhenAFirstCallFindsAQuorum() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            cluster.server(0).freeze();
            cluster.server(1).freeze();
            try (SidecarProcess sidecar = new SidecarProcess(
                    "pod-a", "payments", LEASE, cluster.set(), cluster.set().nodes())) {
                sidecar.await(TIMEOUT, state -> state.getJsonObject("quorum").getInteger("reachable") == 1);
                assertThat(sidecar.probe("/startupz").statusCode()).isEqualTo(503);
                assertThat(sidecar.probe("/livez").statusCode()).isEqualTo(200);

                cluster.server(0).thaw();

                await().atMost(TIMEOUT).until(() -> sidecar.probe("/startupz").statusCode() == 200);
                assertThat(sidecar.apiGet("/v1/locks/payments/held").statusCode())
                        .isIn(200, 423);
            }
        }
    }
}
