package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Uses real Redis nodes and sidecars. */
@Execution(ExecutionMode.CONCURRENT)
class LocalClusterTest {
    private static final String TWO_LOCKS = """
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata:
          name: payments
        ---
        apiVersion: holdfast.dev/v1alpha1
        kind: RedisNodeSet
        metadata:
          name: single
        spec:
          nodes: 1
        ---
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata:
          name: reports
        spec:
          nodeSet: single
          leaseDuration: 2s
        """;

    @TempDir
    Path directory;

    @Test
    void eachLockHasOneHolderOnItsOwnNodes() throws Exception {
        var file = Files.writeString(directory.resolve("locks.yaml"), TWO_LOCKS);
        Path run;
        try (var cluster = ExampleCluster.of(file, 2)) {
            run = cluster.directory();
            assertThat(cluster.nodes()).hasSize(4);
            for (var lock : List.of("payments", "reports")) {
                await().atMost(Duration.ofSeconds(20))
                        .untilAsserted(() -> assertThat(holders(cluster, lock))
                                .singleElement()
                                .satisfies(state ->
                                        assertThat(state.fencingToken()).isPositive()));
            }
            assertThat(cluster.rows())
                    .extracting(PodLockState::response)
                    .filteredOn(LockStateResponse::held)
                    .as("the table gets no validity, for which a hand-over would wait")
                    .extracting(LockStateResponse::validFor)
                    .containsExactly(Duration.ZERO, Duration.ZERO);
        }
        assertThat(run).doesNotExist();
    }

    private static List<LockStateResponse> holders(ExampleCluster cluster, String lock) throws IOException {
        var holders = new ArrayList<LockStateResponse>();
        for (var pod : cluster.pods()) {
            var state = pod.api().pollLock(lock, Duration.ofSeconds(2));
            if (state.held()) {
                holders.add(state);
            }
        }
        return holders;
    }
}
