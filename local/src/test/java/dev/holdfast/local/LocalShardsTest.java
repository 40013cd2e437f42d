package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.ShardReport;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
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
            var objects = cluster.objects();
            await().atMost(SOON).untilAsserted(() -> {
                look(cluster, objects);
                assertThat(condition(objects.locks(), "payments", "Held")).startsWith("True");
            });
            assertThat(condition(objects.locks(), "orders", "Held"))
                    .isEqualTo("False ShardsWithoutOwner 4 of 4 shards have no owner: 0-3");

            await().atMost(SOON).untilAsserted(() -> {
                cluster.pod("pod-0").api().lock("orders", REPLY);
                look(cluster, objects);
                assertThat(condition(objects.locks(), "orders", "Held")).startsWith("True");
            });
            var status = named(objects.locks(), "orders").path("status");
            assertThat(status.path("shards").asInt()).isEqualTo(4);
            assertThat(status.path("heldBy").asText()).isEqualTo("pod-0 (4)");
            assertThat(status.path("holders").findValuesAsText("slot")).containsExactly("0", "1", "2", "3");
            assertThat(condition(objects.pods(), "pod-0", "holdfast.dev/orders"))
                    .isEqualTo("True Held holds 4 of 4 shards of orders");
            var annotations = named(objects.pods(), "pod-0").at("/metadata/annotations");
            assertThat(ShardReport.inAnnotation(annotations
                                    .path("shards.holdfast.dev/orders")
                                    .asText())
                            .orElseThrow()
                            .shards())
                    .hasSize(4);
            assertThat(condition(objects.pods(), "pod-1", "holdfast.dev/orders"))
                    .startsWith("False NotHeld not-polling: its application does not ask");

            cluster.pod("pod-0").api().resign("orders", REPLY);
            await().atMost(SOON).untilAsserted(() -> {
                cluster.pod("pod-1").api().lock("orders", REPLY);
                look(cluster, objects);
                assertThat(named(objects.locks(), "orders").at("/status/heldBy").asText())
                        .isEqualTo("pod-1 (4)");
            });
            assertThat(named(objects.locks(), "orders").at("/status/history").valueStream())
                    .filteredOn(turn -> turn.has("ended"))
                    .extracting(turn -> turn.path("pod").asText() + " " + turn.path("slot"))
                    .contains("pod-0 0", "pod-0 1", "pod-0 2", "pod-0 3");
        }
    }

    @Test
    void aPausedLockGivesNoShardToAPodThatAsks(@TempDir Path directory) throws Exception {
        var paused = LOCKS.replace("shards: 4,", "shards: 4, suspend: true,");
        try (var cluster = ExampleCluster.of(Files.writeString(directory.resolve("locks.yaml"), paused), 1)) {
            var objects = cluster.objects();
            // The other lock shows that the node votes.
            await().atMost(SOON).untilAsserted(() -> {
                cluster.pod("pod-0").api().lock("orders", REPLY);
                look(cluster, objects);
                assertThat(condition(objects.locks(), "payments", "Held")).startsWith("True");
                assertThat(condition(objects.pods(), "pod-0", "holdfast.dev/orders"))
                        .startsWith("False Suspended");
            });
            assertThat(condition(objects.locks(), "orders", "Suspended")).startsWith("True");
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

            var ranges = List.of(ShardOwners.ranges(shards).split(",", -1));

            assertThat(ranges.stream().flatMap(LocalShardsTest::numbers)).containsExactlyElementsOf(shards);
            assertThat(ranges).hasSize(Long.bitCount(bits & ~(bits << 1)));
        }
    }

    private static Stream<Integer> numbers(String range) {
        var ends = Stream.of(range.split("-", -1)).map(Integer::valueOf).toList();
        return IntStream.rangeClosed(ends.getFirst(), ends.getLast()).boxed();
    }

    private static void look(ExampleCluster cluster, LocalObjects objects) {
        objects.saw(cluster.rows(), Instant.now());
    }

    private static JsonNode named(ObjectFeed feed, String name) {
        return feed.after(0).objects().stream()
                .filter(object -> object.at("/metadata/name").asText().equals(name))
                .findAny()
                .orElseThrow();
    }

    private static String condition(ObjectFeed feed, String name, String type) {
        return named(feed, name)
                .at("/status/conditions")
                .valueStream()
                .filter(condition -> condition.path("type").asText().equals(type))
                .map(condition -> String.join(
                        " ",
                        condition.path("status").asText(),
                        condition.path("reason").asText(),
                        condition.path("message").asText()))
                .findAny()
                .orElseThrow();
    }
}
