package dev.holdfast.sidecar.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.shards.Shards;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The metrics of real shards, as Prometheus scrapes them. */
@Timeout(120)
class ShardMetricsTest {

    private static final Duration SOON = Duration.ofSeconds(30);

    private final SidecarMetrics metrics = new SidecarMetrics(Optional.empty());

    private Shards shards(RedisCluster cluster, Duration lease) {
        InternalRedlock redlock = cluster.client("pod-a", metrics.createObserver("default", 1));
        Shards shards = new Shards(redlock, Lock.named("orders", lease), 3, "", new SystemEnvironment());
        metrics.add(shards);
        shards.start();
        return shards;
    }

    private List<Double> values(String metric) {
        return MetricsScrape.of(metrics.scrape()).samplesOf(metric).stream()
                .map(MetricsScrape.Sample::value)
                .toList();
    }

    private void awaitEach(String metric, double value) {
        await().atMost(SOON).untilAsserted(() -> assertThat(values(metric)).containsExactly(value, value, value));
    }

    private void awaitValue(double value, String metric, String... labels) {
        await().atMost(SOON)
                .untilAsserted(
                        () -> assertThat(MetricsScrape.of(metrics.scrape()).value(metric, labels))
                                .isEqualTo(value));
    }

    @Test
    void shardsShareTheSeriesOfTheirLockAndHaveSomeOfTheirOwn() throws Exception {
        Duration lease = Duration.ofSeconds(10);
        try (RedisCluster cluster = new RedisCluster(1, lease);
                Shards shards = shards(cluster, lease)) {
            awaitEach("holdfast_shard_acquisitions_total", 0);
            awaitValue(3, "holdfast_lock_shards", "lock", "orders");
            awaitValue(1, "holdfast_lock_participation", "state", "Absent");

            shards.follow();
            awaitEach("holdfast_shard_held", 1);
            awaitEach("holdfast_shard_acquisitions_total", 1);
            awaitValue(1, "holdfast_lock_participation", "state", "TakesPart");
            awaitValue(3, "holdfast_lock_acquisitions_total", "lock", "orders", "outcome", "acquired");

            shards.handOver(Optional.of(Duration.ofHours(1)));
            awaitValue(3, "holdfast_lock_leases_ended_total", "lock", "orders", "reason", "released");
            awaitValue(3, "holdfast_lock_transitions_total", "event", "lost", "reason", "resigned");
            awaitEach("holdfast_shard_held", 0);
            awaitEach("holdfast_shard_abandonments_total", 0);
            // The alerts about Leader locks read these.
            assertThat(values("holdfast_lock_held")).isEmpty();
            assertThat(values("holdfast_lock_holders")).isEmpty();
            metrics.recordResumedLeases("orders#2", 1);
            assertThat(metrics.scrape()).doesNotContain("orders#");
        }
    }

    @Test
    void lostShardsCountAsAbandonedAndTheLostQuorumCountsOnce() throws Exception {
        Duration lease = Duration.ofSeconds(3);
        try (RedisCluster cluster = new RedisCluster(1, lease);
                Shards shards = shards(cluster, lease)) {
            shards.follow();
            awaitEach("holdfast_shard_held", 1);

            cluster.server(0).kill();
            awaitEach("holdfast_shard_abandonments_total", 1);
            awaitValue(1, "holdfast_lock_participation", "state", "NoQuorum");
            awaitValue(1, "holdfast_lock_transitions_total", "event", "no-quorum");
        }
    }
}
