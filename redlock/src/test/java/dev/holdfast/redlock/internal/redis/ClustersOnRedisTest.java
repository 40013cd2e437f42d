package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.redis.ClusterServers.LEASE;
import static dev.holdfast.redlock.internal.redis.ExternalServers.AWAIT_TIMEOUT;
import static dev.holdfast.redlock.internal.redis.ExternalServers.awaitAllVoting;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.internal.AsyncAcquire;
import dev.holdfast.redlock.internal.admin.ClusterReportExchange;
import dev.holdfast.redlock.internal.admin.LockSnapshot;
import dev.holdfast.redlock.internal.admin.PauseMarker;
import dev.holdfast.redlock.internal.admin.PauseMarker.Survey;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Engines and bars of two clusters on real servers. */
@Tag("slice-clusters")
@Timeout(120)
class ClustersOnRedisTest {

    private static final Lock LOCK = Lock.named("payments", LEASE);

    @AutoClose
    private final ClusterServers servers;

    private final NodeSet fra;
    private final NodeSet dub;

    ClustersOnRedisTest() throws IOException {
        servers = new ClusterServers(RedisProcess.anyExecutable(), 4);
        fra = servers.set("fra", "dub");
        dub = servers.set("dub", "fra");
    }

    private static Lease lease(Acquisition result) {
        assertThat(result).isInstanceOf(Acquisition.Acquired.class);
        return ((Acquisition.Acquired) result).lease();
    }

    private static void awaitReason(Redlock client, String reason) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() ->
                        assertThat(client.nodeStatus().getFirst().reason()).startsWith(reason));
    }

    private LockSnapshot census() {
        return Objects.requireNonNull(new ClusterReportExchange("reader")
                .exchange(fra, Map.of(), Set.of("payments"), "")
                .locks()
                .get("payments"));
    }

    private void awaitPlace(String name) {
        String count =
                "EVAL \"return string.find(table.concat(redis.call('ZRANGE',KEYS[1],0,-1)),ARGV[1],1,true) and 1 or 0\" 1 "
                        + NodeKeys.of(fra).waitQueueKey("payments") + " " + name;
        for (int node = 0; node < 3; node++) {
            RedisProcess server = servers.server(node);
            await().atMost(AWAIT_TIMEOUT).until(() -> server.command(count).equals(":1"));
        }
    }

    private static void pause(NodeSet set) {
        PauseMarker bar = new PauseMarker("payments", "pause", new SystemEnvironment());
        await().atMost(AWAIT_TIMEOUT).until(() -> bar.advance(set, _ -> true, Duration.ZERO), Survey::isBarred);
    }

    /** The signatures of the wrong list stay on the servers, and must not count. */
    @Test
    void setStartsOnlyWhenBothClustersReachTheSameServers() throws Exception {
        Redlock first = servers.client(fra, "payments-0");
        awaitReason(first, "it waits until cluster dub reaches the same servers");
        Redlock wrong = servers.client(servers.setOn(List.of(0, 1, 3), "dub", "fra"), "payments-0");
        CompletableFuture<Acquisition> inVain =
                AsyncAcquire.acquireAsync(wrong, LOCK, LEASE.multipliedBy(5).dividedBy(2));
        assertThat(first.acquire(LOCK, LEASE.multipliedBy(5).dividedBy(2))).isInstanceOf(Acquisition.NoQuorum.class);
        assertThat(inVain.get()).isInstanceOf(Acquisition.NoQuorum.class);

        wrong.close();
        Redlock second = servers.client(dub, "payments-0");

        Lease held = lease(first.acquire(LOCK, AWAIT_TIMEOUT));
        awaitAllVoting(second);
        assertThat(second.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.HeldByAnother.class);
        assertThat(held.isHeld()).isTrue();
    }

    /** The uid of a shared set stays when a person corrects the set, and so do its keys. */
    @Test
    void setStartsWhenAClusterWithAListOfAnotherLengthIsRemoved() throws Exception {
        Redlock wrong = servers.client(servers.setOn(List.of(0), "dub", "fra"), "payments-0");
        awaitReason(wrong, "it waits until cluster fra");
        Redlock right = servers.client(fra, "payments-0");
        awaitReason(right, "its node set has 1 Redis nodes, not 3");
        wrong.close();
        awaitReason(right, "it waits until cluster dub");

        right.shareWith(List.of("fra"));

        assertThat(lease(right.acquire(LOCK, AWAIT_TIMEOUT)).isHeld()).isTrue();
    }

    @Test
    void durableWitnessVotesAgainAfterARestartWhileAClusterIsLost() throws Exception {
        try (ClusterServers durable =
                new ClusterServers(RedisProcess.anyExecutable(), 3, "--appendonly", "yes", "--appendfsync", "always")) {
            Redlock lost = durable.client(durable.set("fra", "dub"), "payments-0");
            Redlock left = durable.client(durable.set("dub", "fra"), "payments-0");
            long token = lease(lost.acquire(LOCK, AWAIT_TIMEOUT)).fencingToken();
            awaitAllVoting(left);
            lost.close();
            durable.server(0).kill();

            durable.server(2).restart();

            assertThat(lease(left.acquire(LOCK, AWAIT_TIMEOUT)).fencingToken()).isGreaterThan(token);
        }
    }

    @Test
    void lockGoesToTheNamedClusterAlthoughAPodOfTheOwnWaitsLonger() throws Exception {
        NodeSetAdmin.create(fra);
        Lease held = lease(servers.client(fra, "payments-0").acquire(LOCK, AWAIT_TIMEOUT));
        CompletableFuture<Acquisition> near =
                AsyncAcquire.acquireAsync(servers.client(fra, "payments-1"), LOCK, AWAIT_TIMEOUT);
        awaitPlace("@payments-1.fra");
        CompletableFuture<Acquisition> far =
                AsyncAcquire.acquireAsync(servers.client(dub, "payments-1"), LOCK, AWAIT_TIMEOUT);
        awaitPlace("@payments-1.dub");

        assertThat(held.release(".dub", Lease.Departure.IN_ORDER).get()).isTrue();

        Lease next = lease(far.get());
        assertThat(next.fencingToken()).isGreaterThan(held.fencingToken());
        assertThat(near).isNotDone();
        next.release(".ams", Lease.Departure.IN_ORDER).get();
        assertThat(lease(near.get()).isHeld()).isTrue();
    }

    @Test
    void censusShowsTheHolderAndThoseWhoCouldTakeOver() throws Exception {
        NodeSetAdmin.create(fra);
        assertThat(census().lease()).isEmpty();
        Lease held = lease(servers.client(fra, "payments-0").acquire(LOCK, AWAIT_TIMEOUT));
        try (InternalElection works = new InternalElection(servers.client(dub, "payments-0"), LOCK);
                InternalElection fails = new InternalElection(servers.client(dub, "failing"), LOCK);
                InternalElection watches = new InternalElection(servers.client(dub, "watcher"), LOCK)) {
            fails.setPriority(CandidatePriority.FAILING);
            watches.allow(Election.Condition.HEALTHY, false);
            List.of(works, fails, watches).forEach(InternalElection::start);
            String places = "ZCARD " + NodeKeys.of(fra).waitQueueKey("payments");
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> servers.server(0).command(places).equals(":3"));
            awaitPlace("@payments-0.dub");
            servers.server(0)
                    .command("ZADD " + NodeKeys.of(fra).waitQueueKey("payments")
                            + " 1 1000000000000000.p.1@expired.dub");

            LockSnapshot census = census();

            assertThat(census.waiters()).containsExactly("payments-0.dub");
            LockSnapshot.ObservedLease shown = census.lease().orElseThrow();
            assertThat(shown.holder()).isEqualTo(new Holder("payments-0.fra", held.fencingToken()));
            assertThat(shown.length()).isEqualTo(LEASE);
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> census().lease().orElseThrow().sequenceNumber() > shown.sequenceNumber());
        }
    }

    @Test
    void pauseEndsWhenEachClusterThatSetItHasLiftedIt() throws Exception {
        NodeSetAdmin.create(fra);
        Redlock client = servers.client(dub, "payments-0");
        awaitAllVoting(client);
        pause(fra);

        assertThat(PauseMarker.lift(dub, "payments")).isTrue();
        assertThat(census().pausing()).containsExactly("fra");
        assertThat(client.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.Kept.class);

        pause(dub);
        assertThat(census().bars()).containsExactly(Set.of("fra", "dub"));
        PauseMarker.lift(fra, "payments");
        assertThat(census().pausing()).containsExactly("dub");
        assertThat(client.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.Kept.class);

        PauseMarker.lift(dub, "payments");
        assertThat(census().bars()).isEmpty();
        assertThat(lease(client.acquire(LOCK, AWAIT_TIMEOUT)).isHeld()).isTrue();
    }

    @Test
    void pauseOfAClusterCanBeLiftedOnceThatClusterIsRemoved() throws Exception {
        NodeSetAdmin.create(fra);
        pause(dub);
        assertThat(census().pausing()).containsExactly("dub");

        // Its name is a part of the names that stay.
        assertThat(PauseMarker.lift(servers.set("fra", "dub-2", "west-dub"), "payments"))
                .isTrue();

        assertThat(census().bars()).isEmpty();
        assertThat(lease(servers.client(fra, "payments-0").acquire(LOCK, AWAIT_TIMEOUT))
                        .isHeld())
                .isTrue();
    }

    @Test
    void badNamesSayWhatToDo() {
        Redlock client = servers.client(fra, "p".repeat(253));
        assertThatIllegalArgumentException()
                .isThrownBy(() -> client.shareWith(List.of("dub", "fra")))
                .withMessageContaining("restart it");
        for (List<String> bad :
                List.of(List.<String>of(), List.of("fra", "a,b"), List.of("fra", "a.b"), List.of("-"))) {
            assertThatIllegalArgumentException()
                    .isThrownBy(() -> client.shareWith(bad))
                    .withMessageContaining("lower-case letters");
        }
        assertThatIllegalArgumentException().isThrownBy(() -> fra.open("")).withMessageContaining("use the name");
    }
}
