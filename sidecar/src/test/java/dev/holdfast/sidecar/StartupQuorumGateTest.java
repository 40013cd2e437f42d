package dev.holdfast.sidecar;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.util.List;
import org.junit.jupiter.api.Test;

class StartupQuorumGateTest {

    private final FakeTime time = new FakeTime();
    private final StartupQuorumGate startupQuorumGate = new StartupQuorumGate(time);

    @Test
    void nodeSetThatIsDownDelaysTheStartOnlyUntilTheTimeout() throws Exception {
        try (RedisCluster up = new RedisCluster(1, ofSeconds(10));
                RedisCluster down = new RedisCluster(1, ofSeconds(10))) {
            down.server(0).kill();
            InternalRedlock reached = up.client("pod-a");
            List<InternalRedlock> both = List.of(reached, down.client("pod-a"));
            await().until(() ->
                    startupQuorumGate.startupBlockReason(List.of(reached)).isEmpty());

            time.advance(ofSeconds(14));
            assertThat(startupQuorumGate.startupBlockReason(both)).isPresent();

            time.advance(ofSeconds(2));
            assertThat(startupQuorumGate.startupBlockReason(both)).isEmpty();
        }
    }
}
