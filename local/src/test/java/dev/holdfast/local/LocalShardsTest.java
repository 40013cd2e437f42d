package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.local.TermLog.ObservedTerm;
import dev.holdfast.local.WebUiLock.WebUiShards;
import dev.holdfast.local.WebUiLock.WebUiTerm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** What {@code ./holdfast local} shows of shards. Uses a real Redis node and real sidecars. */
@Timeout(180)
@Execution(ExecutionMode.CONCURRENT)
@Tag("thorough")
class LocalShardsTest {
    private static final Duration SOON = Duration.ofSeconds(40);
    private static final Duration REPLY = Duration.ofSeconds(10);
    private static final String LOCKS = """
        apiVersion: holdfast.dev/v1alpha1
        kind: RedisNodeSet
        metadata: {name: single}
        spec: {nodes: 1}
        ---
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata: {name: orders}
        spec: {nodeSet: single, mode: Shards, shards: 4, leaseDuration: 4s}
        ---
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata: {name: payments}
        spec: {nodeSet: single, prefer: [{size: large}]}
        """;

    @Test
    void pageGetsTheShardsOfThePodsThatAsk(@TempDir Path directory) throws Exception {
        try (var cluster = ExampleCluster.of(Files.writeString(directory.resolve("locks.yaml"), LOCKS), 2)) {
            var locks = cluster.locks();
            await().atMost(SOON)
                    .untilAsserted(
                            () -> assertThat(look(cluster, locks, "payments").holders())
                                    .hasSize(1));
            assertThat(look(cluster, locks, "orders").shards())
                    .isEqualTo(new WebUiShards(4, List.of(0, 1, 2, 3), List.of()));

            await().atMost(SOON).untilAsserted(() -> {
                cluster.pod("pod-0").api().pollLock("orders", REPLY);
                var orders = look(cluster, locks, "orders");
                assertThat(orders.shards()).isEqualTo(new WebUiShards(4, List.of(), List.of()));
                assertThat(orders.holders()).extracting(ObservedTerm::slot).containsExactly(0, 1, 2, 3);
                assertThat(verdicts(orders))
                        .containsExactly(
                                "pod-0 holds: shards 0-3",
                                "pod-1 cannot: its application does not ask for shards with GET /v1/locks/orders");
            });

            cluster.pod("pod-0").api().resign("orders", REPLY);
            await().atMost(SOON).untilAsserted(() -> {
                cluster.pod("pod-1").api().pollLock("orders", REPLY);
                assertThat(verdicts(look(cluster, locks, "orders"))).contains("pod-1 holds: shards 0-3");
            });
            assertThat(look(cluster, locks, "orders").turns())
                    .map(WebUiTerm::turn)
                    .filteredOn(turn -> turn.ended() != null)
                    .extracting(turn -> turn.pod() + " " + turn.slot())
                    .contains("pod-0 0", "pod-0 1", "pod-0 2", "pod-0 3");
        }
    }

    @Test
    void aPausedLockGivesNoShardToAPodThatAsks(@TempDir Path directory) throws Exception {
        var paused = LOCKS.replace("shards: 4,", "shards: 4, suspend: true,");
        try (var cluster = ExampleCluster.of(Files.writeString(directory.resolve("locks.yaml"), paused), 1)) {
            var locks = cluster.locks();
            // The other lock shows that the node votes.
            await().atMost(SOON).untilAsserted(() -> {
                cluster.pod("pod-0").api().pollLock("orders", REPLY);
                assertThat(look(cluster, locks, "payments").holders()).hasSize(1);
                assertThat(verdicts(look(cluster, locks, "orders")))
                        .containsExactly("pod-0 paused: the lock is paused");
            });
            assertThat(look(cluster, locks, "orders").holders()).isEmpty();
        }
    }

    @Test
    void rangesNameExactlyTheShardsAndCannotBeShorter() {
        var random = new Random(37);
        for (int run = 0; run < 500; run++) {
            long bits = random.nextLong() | (1L << random.nextInt(64));
            var shards = IntStream.range(0, 64)
                    .filter(shard -> ((bits >> shard) & 1) == 1)
                    .boxed()
                    .toList();

            var ranges = List.of(ShardOwners.formatRanges(shards).split(",", -1));

            assertThat(ranges.stream().flatMap(LocalShardsTest::numbers)).containsExactlyElementsOf(shards);
            assertThat(ranges).hasSize(Long.bitCount(bits & ~(bits << 1)));
        }
    }

    private static Stream<Integer> numbers(String range) {
        var ends = Stream.of(range.split("-", -1)).map(Integer::valueOf).toList();
        return IntStream.rangeClosed(ends.getFirst(), ends.getLast()).boxed();
    }

    private static WebUiLock look(ExampleCluster cluster, LockSnapshotStore locks, String name) {
        locks.updateFromPoll(cluster.rows(), Instant.now());
        return locks.latestSnapshots().stream()
                .filter(lock -> lock.name().equals(name))
                .findAny()
                .orElseThrow();
    }

    private static List<String> verdicts(WebUiLock lock) {
        return lock.pods().stream()
                .map(pod -> pod.pod() + " " + pod.state().name().toLowerCase(Locale.ROOT) + ": " + pod.why())
                .toList();
    }
}
