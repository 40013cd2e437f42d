package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.redis.ExternalServers.AWAIT_TIMEOUT;
import static dev.holdfast.redlock.internal.redis.ExternalServers.awaitAllVoting;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.admin.NodeInspector;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.ProbeResults;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Mistakes with external nodes, on real servers. None gives two holders, and each has a reason that names it. */
@Tag("slice-external-nodes")
@Timeout(120)
class ExternalNodesTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Lock LOCK = Lock.named("payments", LEASE);

    static Stream<Path> executables() throws IOException {
        return RedisProcess.executables();
    }

    /** A set that votes at once, and has no records, like each set of formats 0 and 1. */
    private static ExternalServers voting(int nodes) throws Exception {
        ExternalServers servers = new ExternalServers(nodes, LEASE);
        NodeSetAdmin.create(servers.set(servers.set().nodes(), LEASE, false));
        return servers;
    }

    private static Lease acquire(Redlock client) throws InterruptedException {
        Acquisition result = client.acquire(LOCK, AWAIT_TIMEOUT);
        assertThat(result).isInstanceOf(Acquisition.Acquired.class);
        return ((Acquisition.Acquired) result).lease();
    }

    private static void awaitReason(Supplier<List<NodeStatus>> status, int node, String beginning) {
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> {
            assertThat(status.get().get(node).reason()).startsWith(beginning);
            assertThat(status.get().get(node).state()).isNotEqualTo(State.VOTING);
        });
    }

    private static void awaitMistake(NodeSet set, int node, FailureCause cause, String beginning) {
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> {
            NodeInspector.NodeInspection found =
                    NodeInspector.inspect(set, Optional.empty()).get(node);
            assertThat(found.status().reason()).startsWith(beginning);
            assertThat(found.status().state()).isNotEqualTo(State.VOTING);
            assertThat(found.cause()).hasValue(cause);
        });
    }

    @Test
    void newSetStartsOnlyWhenAllNodesAnswer() throws Exception {
        try (ExternalServers servers = new ExternalServers(3, LEASE)) {
            servers.server(2).kill();
            Redlock client = servers.client("a");

            assertThat(client.acquire(LOCK, LEASE.multipliedBy(3))).isInstanceOf(Acquisition.NoQuorum.class);
            awaitReason(
                    client::nodeStatus,
                    0,
                    "too few other Redis nodes vote, so this one waits until all of them answer");

            servers.server(2).start();
            assertThat(acquire(client).isHeld()).isTrue();
        }
    }

    @ParameterizedTest
    @MethodSource("executables")
    void holderKeepsItsLockWhileOneNameMoves(Path executable) throws Exception {
        try (ExternalServers servers = new ExternalServers(executable, 3, LEASE)) {
            NodeSetAdmin.create(servers.set());
            Lease held = acquire(servers.client("a"));
            RedisProcess replacement = servers.newServer();

            servers.address(0).routeTo(replacement.endpoint());

            await().atMost(AWAIT_TIMEOUT).until(() -> !replacement.heldBy("a").isEmpty());
            assertThat(held.isHeld()).isTrue();
            assertThat(NodeSetAdmin.inspect(servers.set())).allMatch(node -> node.state() == State.VOTING);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3})
    void oldHolderStopsBeforeANewOneBeginsWhenMostNamesMoveAndMoveBack(int names) throws Exception {
        try (ExternalServers servers = voting(3)) {
            Lease first = acquire(servers.client("a"));

            for (int node = 0; node < names; node++) {
                servers.address(node).routeTo(servers.newServer().endpoint());
            }
            Lease second = acquire(servers.client("b"));
            assertThat(first.isHeld()).isFalse();
            assertThat(second.fencingToken()).isGreaterThan(first.fencingToken());

            for (int node = 0; node < names; node++) {
                servers.address(node).routeTo(servers.server(node).endpoint());
            }
            assertThat(NodeSetAdmin.inspect(servers.set()).subList(0, names))
                    .noneMatch(node -> node.state() == State.VOTING);
            Lease third = acquire(servers.client("c"));
            assertThat(second.isHeld()).isFalse();
            assertThat(third.fencingToken()).isGreaterThan(second.fencingToken());
        }
    }

    @Test
    void addressWithSeveralServersHasNoVoteUntilItIsCorrected() throws Exception {
        try (ExternalServers servers = new ExternalServers(1, LEASE)) {
            Endpoint first = servers.server(0).endpoint();
            servers.address(0)
                    .routeTo(
                            first,
                            servers.newServer().endpoint(),
                            servers.newServer().endpoint());
            awaitMistake(servers.set(), 0, FailureCause.SEVERAL_SERVERS, "its address leads to several servers");
            Redlock one = servers.client("a");
            Redlock other = servers.client("b");

            assertThat(one.acquire(LOCK, LEASE.multipliedBy(3))).isInstanceOf(Acquisition.NoQuorum.class);
            awaitReason(other::nodeStatus, 0, "its address leads to several servers");

            servers.address(0).routeTo(first);
            assertThat(acquire(one).isHeld()).isTrue();
            awaitAllVoting(other);
            assertThat(other.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.HeldByAnother.class);
        }
    }

    @Test
    void oneLookNoticesABalancerThatTakesTurns() throws Exception {
        try (ExternalServers servers = new ExternalServers(1, LEASE);
                ExternalNodeProbe externalNodeProbe =
                        new ExternalNodeProbe(servers.set(), 0, new SystemEnvironment())) {
            servers.address(0)
                    .routeTo(servers.server(0).endpoint(), servers.newServer().endpoint());

            ProbeResult probeResult =
                    externalNodeProbe.probe(new Probe("nonce", true, List.of(Probe.NOBODY), 0, "", List.of()));

            assertThat(probeResult.status()).isEqualTo(new Reply.NoVote(ProbeResults.SEVERAL_SERVERS));
        }
    }

    /** As with the name of a Service for all three. The other servers refuse this place, but that is not the cause. */
    @Test
    void addressOfAllNodesIsNamedAsSeveralServers() throws Exception {
        try (ExternalServers servers = voting(3)) {
            servers.address(0)
                    .routeTo(
                            servers.server(1).endpoint(),
                            servers.server(2).endpoint(),
                            servers.server(0).endpoint());

            assertThat(NodeSetAdmin.inspect(servers.set()).getFirst().reason())
                    .startsWith("its address leads to several servers");
        }
    }

    @Test
    void wrongListTakesNoNodeFromTheOthers() throws Exception {
        try (ExternalServers servers = voting(3)) {
            Redlock right = servers.client("a");
            Lease held = acquire(right);
            await().atMost(AWAIT_TIMEOUT).until(() -> isInUse(servers, 2));
            List<Endpoint> list = new ArrayList<>(servers.set().nodes());
            list.set(2, servers.newServer().endpoint());
            NodeSet wrongSet = servers.set(list, LEASE, true);
            Redlock wrong = servers.client(wrongSet, "b");

            assertThat(wrong.acquire(LOCK, LEASE.multipliedBy(2))).isInstanceOf(Acquisition.HeldByAnother.class);

            awaitReason(wrong::nodeStatus, 2, "another server has this place");
            awaitMistake(wrongSet, 2, FailureCause.IN_USE, "another server has this place");
            assertThat(held.isHeld()).isTrue();
            awaitAllVoting(right);
        }
    }

    private static boolean isInUse(ExternalServers servers, int node) throws IOException {
        return servers.server(0)
                .command("EXISTS " + NodeKeys.of(servers.set()).allKeysGlob().replace("*", "used:" + node))
                .equals(":1");
    }

    @Test
    void replacedServerHasNoVoteAndBecomesAMemberAgain() throws Exception {
        try (ExternalServers servers = voting(3)) {
            servers.address(0).routeTo(servers.newServer().endpoint());
            Redlock before = servers.client("a");
            awaitAllVoting(before);
            before.close();

            servers.address(0).routeTo(servers.server(0).endpoint());

            awaitMistake(servers.set(), 0, FailureCause.REPLACED, "another server has taken its place");
            awaitAllVoting(servers.client("b"));
        }
    }

    @Test
    void listOfAnotherLengthOrWithAnotherMaxLeaseGetsNoVote() throws Exception {
        try (ExternalServers servers = voting(3)) {
            awaitAllVoting(servers.client("a"));
            Redlock shorter = servers.client(servers.set(servers.set().nodes().subList(0, 1), LEASE, true), "b");
            Redlock longer = servers.client(servers.set(servers.set().nodes(), LEASE.multipliedBy(2), true), "c");

            assertThat(shorter.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.NoQuorum.class);
            assertThat(longer.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.NoQuorum.class);

            awaitReason(shorter::nodeStatus, 0, "its node set has 3 Redis nodes, not 1");
            awaitReason(longer::nodeStatus, 0, "the node set has maxLeaseDuration 2000ms, not 4000ms");
        }
    }

    @ParameterizedTest
    @MethodSource("executables")
    void failoverAndBackEndsTheVoteAlthoughNoProcessSawIt(Path executable) throws Exception {
        // So long that the lost lease would still be valid.
        Duration longLease = Duration.ofMinutes(10);
        Lock lock = Lock.named("payments", longLease);
        try (ExternalServers servers = new ExternalServers(executable, 1, longLease)) {
            NodeSetAdmin.create(servers.set());
            RedisProcess master = servers.server(0);
            RedisProcess replica = servers.newServer();
            Redlock holder = servers.client("a");
            assertThat(holder.acquire(lock, Duration.ZERO)).isInstanceOf(Acquisition.Acquired.class);
            holder.close();

            replicate(replica, master);
            awaitMistake(servers.set(), 0, FailureCause.REPLICATION, "it has replicas");
            replica.command("REPLICAOF NO ONE");
            replica.command(
                    "DEL " + NodeKeys.of(servers.set()).entryKey("payments")); // A write that the replica missed.
            replicate(master, replica);
            master.command("REPLICAOF NO ONE");

            assertThat(master.command("EXISTS " + NodeKeys.of(servers.set()).admissionMarkerKey()))
                    .isEqualTo(":1");
            Redlock next = servers.client("b");
            assertThat(next.acquire(lock, Duration.ZERO)).isInstanceOf(Acquisition.NoQuorum.class);
            awaitReason(next::nodeStatus, 0, "in quarantine");
        }
    }

    @Test
    void replicaThatAttachesEndsTheVoteOnAnOpenConnection() throws Exception {
        try (ExternalServers servers = new ExternalServers(1, Duration.ofMinutes(10))) {
            NodeSetAdmin.create(servers.set());
            Redlock client = servers.client("a");
            acquire(client).close();

            replicate(servers.newServer(), servers.server(0));

            assertThat(client.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.NoQuorum.class);
            awaitReason(client::nodeStatus, 0, "it has replicas");
        }
    }

    private static void replicate(RedisProcess replica, RedisProcess master) throws IOException {
        replica.command("REPLICAOF 127.0.0.1 " + master.endpoint().port());
        String isSynced = "EVAL \"return string.find(redis.call('INFO','replication'),'link_status:up') and 1 or 0\" 0";
        await().atMost(AWAIT_TIMEOUT).until(() -> replica.command(isSynced).equals(":1"));
    }

    /** A process whose lock's file lacks the flag {@code external} runs the scripts and the rules of managed nodes. */
    @Test
    void processesWithoutTheFlagExternalShareLocksAndAdmitNodesBesideOthers() throws Exception {
        try (ExternalServers servers = new ExternalServers(3, LEASE)) {
            Redlock unflagged = servers.client(servers.set(servers.set().nodes(), LEASE, false), "unflagged");
            Lease first = acquire(unflagged);
            awaitAllVoting(unflagged);
            Redlock current = servers.client("current");
            assertThat(current.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.HeldByAnother.class);

            servers.server(1).restart();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> !servers.server(1).heldBy("unflagged").isEmpty());
            assertThat(first.isHeld()).isTrue();
            first.close();

            Lease second = acquire(current);
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> !servers.server(1).heldBy("current").isEmpty());
            assertThat(second.fencingToken()).isGreaterThan(first.fencingToken());
            assertThat(unflagged.acquire(LOCK, Duration.ZERO)).isInstanceOf(Acquisition.HeldByAnother.class);
        }
    }

    @Test
    void sentinelIsNamedAsOne(@TempDir Path folder) throws Exception {
        int port = FreePorts.pair();
        Path configuration = Files.writeString(folder.resolve("sentinel.conf"), "bind 127.0.0.1\nport " + port + "\n");
        Process sentinel = new ProcessBuilder(
                        RedisProcess.anyExecutable().toString(), configuration.toString(), "--sentinel")
                .directory(folder.toFile())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        try {
            awaitReason(() -> NodeSetAdmin.inspect(NodeSet.of("test", "127.0.0.1:" + port)), 0, "it is a Sentinel");
        } finally {
            sentinel.destroyForcibly().waitFor();
        }
    }
}
