package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

/** Uses real Redis nodes and sidecars. Runs alone, because it keeps a machine with few cores busy. */
@Isolated
@Timeout(300)
@Tag("slice-examples")
class ManyPodsTest {
    @Test
    void theLargestAllowedNumberOfPodsStartsAndHasOneLeader() throws Exception {
        try (var cluster = ExampleCluster.of(Path.of("..", "examples", "leader-election", "lock.yaml"), 20)) {
            await().atMost(Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(cluster.rows())
                            .extracting(PodLockState::response)
                            .hasSize(20)
                            .doesNotContainNull()
                            .filteredOn(LockStateResponse::held)
                            .hasSize(1));
        }
    }
}
