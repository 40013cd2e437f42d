package dev.holdfast.sidecar.metrics;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.election.ElectionFault;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.election.VirtualElection;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import java.time.Clock;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The metrics of a real election, as Prometheus scrapes them. */
@Timeout(60)
class SidecarMetricsTest {

    private static final Duration LEASE = Duration.ofSeconds(2);

    private final SidecarMetrics metrics = new SidecarMetrics(Optional.empty());

    private double value(String name, String... labels) {
        return MetricsScrape.of(metrics.scrape()).value(name, labels);
    }

    private double state(String state) {
        return value("holdfast_lock_state", "lock", "payments", "state", state);
    }

    private double nodes(String state) {
        return value("holdfast_nodes", "node_set", "default", "state", state);
    }

    private double lost(String reason) {
        return value("holdfast_lock_transitions_total", "lock", "payments", "event", "lost", "reason", reason);
    }

    @Test
    void metricsShowTheCurrentStateOfAnElectionAndItsNodes() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            InternalRedlock redlock = cluster.client("pod-a", metrics.createObserver("default", 3));
            try (InternalElection election = new InternalElection(redlock, Lock.named("payments", LEASE))) {
                metrics.add("default", redlock);
                metrics.add(election);
                assertThat(value("holdfast_lock_held")).isZero();
                assertThat(state("Leading")).isZero();

                election.start();
                await().until(() -> value("holdfast_lock_held", "lock", "payments") == 1);
                assertThat(value("holdfast_lock_valid_seconds"))
                        .isBetween(0.0, 2.0)
                        .isNotZero();
                assertThat(state("Leading")).isOne();
                assertThat(state("Following")).isZero();
                assertThat(value("holdfast_lock_transitions_total", "event", "acquired", "reason", ""))
                        .isOne();
                assertThat(value("holdfast_nodes_needed")).isEqualTo(2);
                await().until(() -> nodes("Voting") == 3);

                cluster.server(2).kill();
                await().until(() -> nodes("Unreachable") == 1);
                assertThat(nodes("Voting")).isEqualTo(2);
                assertThat(value("holdfast_node_state", "node", "2", "state", "Unreachable"))
                        .isOne();
                assertThat(value("holdfast_node_state", "node", "2", "state", "Voting"))
                        .isZero();
                assertThat(value("holdfast_node_state", "node", "0", "state", "Voting"))
                        .isOne();

                boolean resigned =
                        election.handOver(Optional.of(Duration.ofSeconds(30))).get(10, TimeUnit.SECONDS);
                assertThat(resigned).isTrue();
                // The hand-over has no promise to wait for, but the release takes a moment.
                await().until(() -> value("holdfast_lock_held") == 0);
                assertThat(value("holdfast_lock_held")).isZero();
                assertThat(value("holdfast_lock_valid_seconds")).isZero();
                assertThat(lost("resigned")).isOne();
                assertThat(lost("lost")).isZero();
            }
        }
    }

    @Test
    void endedKeysAreCountedByReason() throws Exception {
        Duration maxHold = Duration.ofMillis(1500);
        Lock lock = new Lock("orders", LEASE, Duration.ZERO, Optional.of(maxHold), true);
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            metrics.add(lock.name());
            KeyLeaseRegistry keyLeaseRegistry =
                    new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), metrics::recordKeyLeaseEnded);
            Mutex mutex = new Mutex(
                    cluster.client("pod-a", metrics.createObserver("default", 3)),
                    lock,
                    keyLeaseRegistry,
                    LeaseTiming.MAX_LEASE);

            acquired(mutex, "released", true).release(Optional.empty()).get(10, TimeUnit.SECONDS);
            acquired(mutex, "too-long", true);
            acquired(mutex, "not-renewed", false);

            await().until(() -> endedKeys("max-hold") == 1 && endedKeys("expired") == 1);
            assertThat(endedKeys("released")).isOne();
            assertThat(endedKeys("lost")).isZero();
        }
    }

    private static KeyLease acquired(Mutex mutex, String key, boolean autoRenew) throws Exception {
        AcquireOptions acquireOptions = new AcquireOptions(Duration.ofSeconds(1), Duration.ofSeconds(5), autoRenew);
        return (KeyLease)
                ((Outcome.Acquired) mutex.acquire(new Key(key), acquireOptions, Caller.IDENTIFIED_BY_LEASE_ID_ONLY)
                                .get(10, TimeUnit.SECONDS))
                        .lease();
    }

    private double endedKeys(String reason) {
        return value("holdfast_lock_leases_ended_total", "lock", "orders", "reason", reason);
    }

    @Test
    void holdEndsAndHandoverBeginsWithTheRelease() {
        VirtualNodes nodes = new VirtualNodes(1);
        InternalRedlock redlock =
                nodes.client("pod-a", LEASE, new VirtualProcess(nodes), metrics.createObserver("default", 3));
        Lock lock = Lock.named("payments", LEASE);
        metrics.add(lock.name());
        var first = acquireAsync(redlock, lock, Duration.ZERO);
        nodes.advance(Duration.ofSeconds(1));
        var second = acquireAsync(redlock, lock, Duration.ofMinutes(1));
        nodes.advance(Duration.ofSeconds(4));

        ((Acquisition.Acquired) first.join()).lease().release();
        nodes.advance(Duration.ofSeconds(1));

        assertThat(second).isCompleted();
        assertThat(value("holdfast_lock_hold_duration_seconds_sum")).isBetween(4.99, 5.01);
        assertThat(value("holdfast_lock_handover_duration_seconds_sum"))
                .isPositive()
                .isLessThan(0.01);
    }

    @Test
    void holdBeyondMaxHoldEndsWithItsLastLease() {
        VirtualNodes nodes = new VirtualNodes(1);
        InternalRedlock redlock =
                nodes.client("pod-a", LEASE, new VirtualProcess(nodes), metrics.createObserver("default", 3));
        Lock lock = new Lock("payments", LEASE, Duration.ZERO, Optional.of(Duration.ofMillis(500)), true);
        metrics.add(lock.name());

        acquireAsync(redlock, lock, Duration.ZERO);
        nodes.advance(Duration.ofMinutes(1));

        assertThat(value("holdfast_lock_hold_duration_seconds_sum")).isBetween(0.5, 2.5);
    }

    /** Uses virtual time, because a stalled test would let the lease expire before any renewal could be missed. */
    @Test
    void expiredLeadershipCountsAsLost() {
        VirtualNodes nodes = new VirtualNodes(1);
        VirtualProcess process = new VirtualProcess(nodes);
        InternalRedlock redlock = nodes.client("pod-a", LEASE, process, metrics.createObserver("default", 3));
        InternalElection election =
                new VirtualElection(redlock, Lock.named("payments", LEASE), process, ElectionFault.NONE).election;
        metrics.add(election);
        election.start();
        nodes.advance(Duration.ofSeconds(1));
        assertThat(value("holdfast_lock_held")).isOne();

        nodes.restart(0, Duration.ofMinutes(1));
        nodes.restart(1, Duration.ofMinutes(1));
        nodes.advance(LEASE);

        assertThat(lost("lost")).isOne();
        assertThat(lost("resigned")).isZero();
        assertThat(value("holdfast_lock_leases_ended_total", "reason", "lost")).isOne();
        assertThat(value("holdfast_lock_renewals_total", "outcome", "missed")).isPositive();
    }
}
