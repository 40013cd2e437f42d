package dev.holdfast.sidecar.metrics;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The metrics of leases on real nodes, as Prometheus scrapes them. A metric may change shortly after the result that it
 * counts, so tests wait for it.
 */
@Tag("slice-monitoring")
@Timeout(60)
class LeaseMetricsTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private final SidecarMetrics metrics = new SidecarMetrics(Optional.empty());
    private RedisCluster cluster;
    private InternalRedlock redlock;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
        redlock = cluster.client("pod-a", metrics.createObserver("default", 3));
        metrics.add("default", redlock);
        metrics.add(LOCK.name());
        await().until(() -> MetricsScrape.of(metrics.scrape()).value("holdfast_nodes", "state", "Voting") == 3);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private double value(String name, String... labels) {
        return MetricsScrape.of(metrics.scrape()).value(name, labels);
    }

    private double acquisitions(String outcome) {
        return value("holdfast_lock_acquisitions_total", "lock", "payments", "outcome", outcome);
    }

    private double ended(String reason) {
        return value("holdfast_lock_leases_ended_total", "lock", "payments", "reason", reason);
    }

    private static double secondsSince(long nanoTime) {
        return (System.nanoTime() - nanoTime) / 1e9;
    }

    private static Lease acquired(CompletableFuture<Acquisition> acquisition) throws Exception {
        return ((Acquisition.Acquired) acquisition.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).lease();
    }

    /** A contender that waits, because the lock is held. */
    private CompletableFuture<Acquisition> waiter(Lock lock) {
        CompletableFuture<Acquisition> waiter = acquireAsync(redlock, lock, PATIENCE);
        await().until(() -> value("holdfast_lock_waiters", "lock", "payments") == 1);
        return waiter;
    }

    @Test
    void releaseCountsAsAHoldAndAsAHandover() throws Exception {
        long began = System.nanoTime();
        Lease first = acquired(acquireAsync(redlock, LOCK, Duration.ZERO));
        CompletableFuture<Acquisition> second = waiter(LOCK);
        first.release();
        acquired(second);

        await().until(() -> value("holdfast_lock_wait_duration_seconds_count") == 2);
        assertThat(acquisitions("acquired")).isEqualTo(2);
        await().until(() -> value("holdfast_lock_hold_duration_seconds_count") == 1);
        await().until(() -> value("holdfast_lock_handover_duration_seconds_sum") > 0);
        assertThat(value("holdfast_lock_wait_duration_seconds_sum"))
                .isGreaterThan(value("holdfast_lock_handover_duration_seconds_sum"));
        assertThat(value("holdfast_lock_handover_duration_seconds_count")).isOne();
        assertThat(ended("released")).isOne();
        assertThat(value("holdfast_lock_hold_duration_seconds_sum")).isBetween(0.001, secondsSince(began));
        await().until(() -> value("holdfast_lock_waiters", "lock", "payments") == 0);
    }

    @Test
    void vanishedHolderDoesNotCountAsAHandover() throws Exception {
        InternalRedlock vanishing = cluster.client("pod-b");
        acquired(acquireAsync(vanishing, LOCK, PATIENCE));
        CompletableFuture<Acquisition> waiter = waiter(LOCK);
        vanishing.close();
        acquired(waiter);

        await().until(() -> value("holdfast_lock_wait_duration_seconds_count") == 1);
        assertThat(value("holdfast_lock_handover_duration_seconds_count")).isZero();
    }

    @Test
    void refusalsAreCountedByReason() throws Exception {
        acquired(acquireAsync(redlock, LOCK, Duration.ZERO));
        acquireAsync(redlock, LOCK, Duration.ZERO).get(10, TimeUnit.SECONDS);
        await().until(() -> acquisitions("held") == 1);
        // Two of three nodes are enough for the refusal, so the third one may answer later.
        await().until(() -> value("holdfast_node_answers_total", "node", "0", "answer", "held") > 0);

        waiter(LOCK).cancel(false);
        await().until(() -> acquisitions("cancelled") == 1);
        await().until(() -> value("holdfast_lock_waiters", "lock", "payments") == 0);

        cluster.server(0).kill();
        cluster.server(2).kill();
        await().until(() -> MetricsScrape.of(metrics.scrape()).value("holdfast_nodes", "state", "Unreachable") == 2);
        acquireAsync(redlock, Lock.named("orders", LEASE), Duration.ZERO).get(10, TimeUnit.SECONDS);
        await().until(() -> value("holdfast_lock_acquisitions_total", "lock", "orders", "outcome", "no-quorum") == 1);
        assertThat(value("holdfast_node_answers_total", "node", "2", "answer", "unreachable"))
                .isPositive();
        assertThat(value("holdfast_node_answers_total", "node", "1", "answer", "unreachable"))
                .isZero();
        assertThat(acquisitions("acquired")).isOne();
    }

    @Test
    void renewalsAreCountedAndTimed() throws Exception {
        Lease lease = acquired(acquireAsync(redlock, LOCK, Duration.ZERO));
        await().until(() -> value("holdfast_lock_renewals_total", "outcome", "renewed") >= 2);
        assertThat(value("holdfast_lock_renewal_duration_seconds_count"))
                .isEqualTo(value("holdfast_lock_renewals_total", "outcome", "renewed"));
        assertThat(value("holdfast_lock_renewal_duration_seconds_sum")).isPositive();
        assertThat(ended("lost")).isZero();

        cluster.server(0).kill();
        cluster.server(1).kill();
        lease.ended().get(10, TimeUnit.SECONDS);
        await().until(() -> ended("lost") == 1);
        await().until(() -> value("holdfast_lock_renewals_total", "outcome", "missed") > 0);
        assertThat(ended("released")).isZero();
    }

    @Test
    void leaseBeyondMaxHoldIsCounted() throws Exception {
        Lock bounded = new Lock("payments", LEASE, Duration.ZERO, Optional.of(Duration.ofMillis(500)), true);
        long began = System.nanoTime();
        acquired(acquireAsync(redlock, bounded, Duration.ZERO)).ended().get(10, TimeUnit.SECONDS);

        await().until(() -> value("holdfast_lock_hold_duration_seconds_count") == 1);
        assertThat(ended("max-hold")).isOne();
        assertThat(value("holdfast_lock_hold_duration_seconds_sum")).isBetween(0.5, secondsSince(began));
    }

    @Test
    void keysShareTheSeriesOfTheirLock() throws Exception {
        acquired(acquireAsync(redlock, Lock.key("payments/4711", LEASE), Duration.ZERO));
        acquired(acquireAsync(redlock, Lock.key("payments/4712/x", LEASE), Duration.ZERO));

        await().until(() -> acquisitions("acquired") == 2);
        assertThat(metrics.scrape()).doesNotContain("payments/");
    }

    @Test
    void nodesAreTimedWithoutAnyLock() {
        for (String node : new String[] {"0", "1", "2"}) {
            await().until(() -> value("holdfast_node_round_trip_seconds_count", "node", node) > 1);
            assertThat(value("holdfast_node_round_trip_seconds_sum", "node", node))
                    .isPositive();
            assertThat(value("holdfast_node_answers_total", "node", node, "answer", "read"))
                    .isGreaterThan(1);
        }
    }
}
