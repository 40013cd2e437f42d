package dev.holdfast.redlock.internal.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.admin.PauseMarker.Remaining;
import dev.holdfast.redlock.internal.admin.PauseMarker.Survey;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.lease.InternalLease;
import dev.holdfast.redlock.internal.redis.ExternalServers;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Clients that know nothing of bars, on real nodes. */
@Timeout(90)
class PauseMarkerTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    private final PauseMarker bar = new PauseMarker("payments", "pause", new SystemEnvironment());

    private Survey advanceUntil(NodeSet set, boolean mayDisplace, Predicate<Survey> wanted) {
        return await().atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(5))
                .until(() -> bar.advance(set, _ -> mayDisplace, Duration.ofMillis(200)), wanted);
    }

    private static InternalLease acquire(Redlock client) throws InterruptedException {
        return (InternalLease) ((Acquisition.Acquired) client.acquire(LOCK, PATIENCE)).lease();
    }

    private static boolean leads(InternalElection election) {
        return election.leadership() instanceof Leadership.Leading;
    }

    @Test
    void holderHandsOverToTheBarAndNoWaiterLeadsUntilItIsLifted() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                InternalElection waiter = new InternalElection(cluster.client("b"), LOCK)) {
            InternalLease lease = acquire(cluster.client("a"));
            waiter.start();
            assertThat(advanceUntil(cluster.set(), false, _ -> true).leases())
                    .containsExactly(new Remaining(0, "a", lease.fencingToken(), false));

            assertThat(lease.release("pause", Lease.Departure.IN_ORDER).get()).isTrue();

            assertThat(advanceUntil(cluster.set(), true, Survey::isBarred).greatestToken())
                    .isGreaterThanOrEqualTo(lease.fencingToken());
            assertThat(cluster.client("c").acquire(LOCK.withHolders(50), Duration.ZERO))
                    .isNotInstanceOf(Acquisition.Acquired.class);
            assertThat(leads(waiter)).isFalse();

            assertThat(PauseMarker.lift(cluster.set(), "payments")).isTrue();

            await().atMost(PATIENCE).until(() -> leads(waiter));
            assertThat(((Leadership.Leading) waiter.leadership()).fencingToken())
                    .isGreaterThan(lease.fencingToken());
            assertThat(cluster.server(0)
                            .command("EXISTS " + NodeKeys.of(cluster.set()).entryKey("payments#49")))
                    .contains(":0");
        }
    }

    @Test
    void displacedHolderKeepsItsPromiseAndTheBarOutlastsTheLossOfAMajority() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            Redlock client = cluster.client("a");
            InternalLease lease = acquire(client);

            advanceUntil(cluster.set(), true, Survey::isBarred);
            assertThat(lease.isHeld()).isFalse();

            cluster.server(0).restart();
            cluster.server(1).restart();
            Survey inQuarantine = advanceUntil(cluster.set(), false, _ -> true);
            assertThat(inQuarantine.isBarred()).isFalse();
            assertThat(inQuarantine.faults()).hasSize(2).allMatch(fault -> fault.endsWith("does not vote yet"));
            await().atMost(PATIENCE)
                    .until(() -> NodeSetAdmin.inspect(cluster.set()).stream()
                            .allMatch(node -> node.state() == NodeStatus.State.VOTING));
            await().atMost(PATIENCE).until(() -> client.acquire(LOCK, Duration.ZERO) instanceof Acquisition.Kept);

            PauseMarker.lift(cluster.set(), "payments");
            assertThat(acquire(client).fencingToken()).isGreaterThan(lease.fencingToken());
        }
    }

    @Tag("slice-engine")
    @Test
    void crashedHolderIsDisplacedWithoutPermissionAlsoOnExternalNodes() throws Exception {
        try (ExternalServers servers = new ExternalServers(3, LEASE);
                Redlock other = servers.set().open("b")) {
            try (Redlock crashed = servers.set().open("a")) {
                acquire(crashed);
            }

            advanceUntil(servers.set(), false, Survey::isBarred);

            assertThat(other.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.Kept.class);
            assertThat(PauseMarker.lift(servers.set(), "payments")).isTrue();
            assertThat(acquire(other).isHeld()).isTrue();
        }
    }

    @Test
    void suspendedElectionKeepsItsTermButDoesNotCampaign() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                InternalElection election = new InternalElection(cluster.client("a"), LOCK)) {
            election.start();
            await().atMost(PATIENCE).until(() -> leads(election));
            election.suspend(true);
            await().atMost(PATIENCE).until(election::isSuspended);
            long token = ((Leadership.Leading) election.promise(Duration.ofMillis(1))).fencingToken();

            assertThat(election.resign(token, Optional.of(Duration.ZERO)).get()).isTrue();
            await().during(Duration.ofMillis(500)).atMost(PATIENCE).until(() -> !leads(election));

            election.suspend(false);
            await().atMost(PATIENCE).until(() -> leads(election));
        }
    }
}
