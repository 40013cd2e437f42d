package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.admin.SharedRedis.OPERATOR;
import static dev.holdfast.redlock.internal.admin.SharedRedis.call;
import static dev.holdfast.redlock.internal.admin.SharedRedis.user;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import dev.holdfast.redlock.internal.redis.Functions;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Node sets of several namespaces on the same real servers, and the operator's work on them. */
@Timeout(60)
@EnabledIf(
        value = "dev.holdfast.redlock.internal.redis.InstalledServersTest#hasFunctions",
        disabledReason = "needs valkey-server, or redis-server 7.0 or later, on the PATH")
@Tag("slice-engine")
class MultiTenantNodesTest {

    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final Lock LOCK = Lock.named("payments", SharedRedis.LEASE);
    private static final byte[] NO_FUNCTIONS = {};

    static Stream<Path> servers() {
        return SharedRedis.withFunctions();
    }

    private static State thirdOf(Redlock client) {
        return client.nodeStatus().get(2).state();
    }

    @ParameterizedTest
    @MethodSource("servers")
    void nodeWithoutStorageVotesAgainWithoutTheOperator(Path executable) throws Exception {
        try (SharedRedis redis = new SharedRedis(executable, 3, List.of(OPERATOR, user("a")))) {
            byte[] functions = Files.readAllBytes(redis.folder.resolve("functions.rdb"));
            assertThat(redis.admin().admit(Set.of("a"))).containsExactly("a");
            try (Redlock client = redis.set("a").open("pod")) {
                Lease lease = acquired(acquireAsync(client, LOCK, PATIENCE));
                await().atMost(PATIENCE).until(() -> thirdOf(client) == State.VOTING);

                redis.servers.get(2).restart();

                await().atMost(PATIENCE).until(() -> thirdOf(client) == State.QUARANTINED);
                assertThat(redis.admin().voting(Set.of("a")))
                        .containsExactly(
                                new Outcome.Done<>(Set.of("a")),
                                new Outcome.Done<>(Set.of("a")),
                                new Outcome.Done<>(Set.of()));
                await().atMost(PATIENCE).until(() -> thirdOf(client) == State.VOTING);
                assertThat(lease.isHeld()).isTrue();
            }
            assertThat(Files.readAllBytes(redis.folder.resolve("functions.rdb")))
                    .isEqualTo(functions);
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void nodeWithStorageKeepsItsFunctions(Path executable) throws Exception {
        List<NodeUser> users = List.of(OPERATOR, user("a"));
        try (SharedRedis redis =
                new SharedRedis(executable, 1, users, "--appendonly", "yes", "--appendfsync", "always")) {
            assertThat(redis.admin().configure(Functions.file(NO_FUNCTIONS), users, 500))
                    .containsExactly(new Outcome.Done<>(0));
            assertThat(redis.admin().admit(Set.of("a"))).containsExactly("a");

            redis.servers.getFirst().restart();

            try (Redlock client = redis.set("a").open("pod")) {
                assertThat(acquired(acquireAsync(client, LOCK, PATIENCE)).isHeld())
                        .isTrue();
            }
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void functionsOfOtherVersionsAreKept(Path executable) throws Exception {
        String old = Functions.CURRENT_LIBRARY_SOURCE.replaceAll("(holdfast_(?:[a-z]+_)?)[0-9a-f]{8}", "$101234567");
        byte[] both = Functions.file(Functions.toRdbFile(List.of(old)));
        assertThat(Functions.parseLibraries(both)).containsExactly(old, Functions.CURRENT_LIBRARY_SOURCE);
        assertThat(Functions.file(both)).isSameAs(both);
        assertThatThrownBy(() -> Functions.file(new byte[] {1, 2, 3})).isInstanceOf(IllegalArgumentException.class);

        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR));
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            for (int i = 0; i < 2; i++) {
                assertThat(redis.admin().configure(both, List.of(OPERATOR), 500))
                        .containsExactly(new Outcome.Done<>(0));
            }
            assertThat((List<?>) call(operator, "FUNCTION", "LIST")).hasSize(2);
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void newSetNeedsAQuorumAndOtherNodesJoinLater(Path executable) throws Exception {
        Set<String> uids = Set.of("a", "b");
        try (SharedRedis redis = new SharedRedis(executable, 3, List.of(OPERATOR, user("a")))) {
            redis.servers.get(2).kill();
            assertThat(redis.admin().admit(uids)).isEqualTo(uids);
            assertThat(redis.admin().admit(uids)).as("not fresh any more").isEmpty();
            assertThat(redis.admin().voting(uids).subList(0, 2))
                    .containsExactly(new Outcome.Done<>(uids), new Outcome.Done<>(uids));
            assertThat(redis.admin().voting(uids).get(2)).isInstanceOf(Outcome.Failed.class);
            try (Redlock client = redis.set("a").open("pod")) {
                Lease lease = acquired(acquireAsync(client, LOCK, PATIENCE));
                redis.servers.get(2).start();
                await().atMost(PATIENCE).until(() -> thirdOf(client) == State.VOTING);
                assertThat(lease.isHeld()).isTrue();
            }

            redis.servers.get(1).kill();
            redis.servers.get(2).kill();
            assertThat(redis.admin().admit(Set.of("c"))).isEmpty();
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void passwordIsReplacedWithoutLosingALease(Path executable) throws Exception {
        NodeUser before = new NodeUser("ns:a", Rights.FUNCTIONS, "a", List.of(NodeUser.hash("old")));
        NodeUser both = new NodeUser("ns:a", Rights.FUNCTIONS, "a", List.of(NodeUser.hash("old"), NodeUser.hash("a")));
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR, before));
                NodeConnection thief = redis.connect("ns:a", "old")) {
            MultiTenantNodes admin = redis.admin();
            admin.admit(Set.of("a"));
            assertThat(admin.configure(NO_FUNCTIONS, List.of(OPERATOR, both), 500))
                    .containsExactly(new Outcome.Done<>(0));
            try (Redlock client = redis.set("a").open("pod")) {
                Lease lease = acquired(acquireAsync(client, LOCK, PATIENCE));
                assertThat(call(thief, "GET", "holdfast:{a}:node")).isInstanceOf(byte[].class);

                assertThat(admin.configure(NO_FUNCTIONS, List.of(OPERATOR, user("a")), 500))
                        .containsExactly(new Outcome.Done<>(0));

                assertThatThrownBy(() -> call(thief, "GET", "holdfast:{a}:node"))
                        .hasMessageContaining("Unexpected end of stream");
                assertThatThrownBy(() -> redis.connect("ns:a", "old")).hasMessageContaining("WRONGPASS");
                Thread.sleep(2 * SharedRedis.LEASE.toMillis());
                assertThat(lease.isHeld()).isTrue();
            }
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void userKeepsAQuorumWhileTheNodesRemoveItsOldPassword(Path executable) throws Exception {
        NodeUser both = new NodeUser("ns:a", Rights.FUNCTIONS, "a", List.of(NodeUser.hash("old"), NodeUser.hash("a")));
        try (SharedRedis redis = new SharedRedis(executable, 3, List.of(OPERATOR, both))) {
            redis.admin().admit(Set.of("a"));
            try (Redlock client = redis.set("a").open("pod")) {
                List<Long> votes = new CopyOnWriteArrayList<>();
                client.observeNodes(nodes -> votes.add(nodes.stream()
                        .filter(node -> node.state() == State.VOTING)
                        .count()));
                await().atMost(PATIENCE).until(() -> votes.contains(3L));
                votes.clear();

                assertThat(redis.admin().configure(NO_FUNCTIONS, List.of(OPERATOR, user("a")), 500))
                        .containsOnly(new Outcome.Done<>(0));

                await().atMost(PATIENCE).until(() -> votes.contains(3L));
                assertThat(List.copyOf(votes)).containsOnly(2L, 3L);
            }
        }
    }

    /** All servers, even those without functions. Sets with their own nodes do not need functions. */
    static Stream<Path> allServers() throws Exception {
        return RedisProcess.executables();
    }

    @ParameterizedTest
    @MethodSource("allServers")
    void thousandsOfUsersAreAddedChangedAndRemoved(Path executable) throws Exception {
        Rights rights = servers().anyMatch(executable::equals) ? Rights.FUNCTIONS : Rights.SCRIPTS;
        List<NodeUser> users = new ArrayList<>(List.of(OPERATOR));
        IntStream.range(0, 3000)
                .mapToObj(i -> new NodeUser("ns:" + i, rights, "uid-" + i, List.of(NodeUser.hash("password"))))
                .forEach(users::add);
        assertThat(NodeUser.parse(NodeUser.file(users))).isEqualTo(users);
        try (SharedRedis redis = new SharedRedis(executable, 1, users.subList(0, 1), "--appendonly", "no");
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            MultiTenantNodes admin = redis.admin();
            assertThat(admin.configure(NO_FUNCTIONS, users, 500)).containsExactly(new Outcome.Done<>(0));
            redis.connect("ns:6", "password").close();
            // The operator's connection, the connection of this call, and perhaps one that has just ended.
            assertThat(admin.connections())
                    .singleElement()
                    .matches(outcome -> outcome instanceof Outcome.Done(var open) && open >= 2 && open <= 3);

            NodeUser removed = users.removeLast();
            users.set(7, new NodeUser("ns:6", rights, "uid-6", List.of(NodeUser.hash("another"))));
            assertThat(admin.configure(NO_FUNCTIONS, users, 600)).containsExactly(new Outcome.Done<>(1));

            redis.connect("ns:6", "another").close();
            assertThatThrownBy(() -> redis.connect("ns:6", "password")).hasMessageContaining("WRONGPASS");
            assertThatThrownBy(() -> redis.connect(removed.name(), "password")).hasMessageContaining("WRONGPASS");
            assertThat(new String((byte[]) call(operator, "INFO", "clients"), UTF_8))
                    .contains("maxclients:600");
        }
    }

    @Test
    void operatorCannotLockItselfOut() throws Exception {
        try (SharedRedis redis =
                new SharedRedis(RedisProcess.anyExecutable(), 1, List.of(OPERATOR), "--appendonly", "no")) {
            assertThatThrownBy(() -> redis.admin().configure(NO_FUNCTIONS, List.of(), 500))
                    .hasMessageContaining("operator");
        }
    }

    /** Each namespace may write anything into its own set. */
    @ParameterizedTest
    @MethodSource("servers")
    void corruptedSetsDoNotAffectOthers(Path executable) throws Exception {
        List<String> spoiled =
                IntStream.range(0, 300).mapToObj(i -> "spoiled-" + i).toList();
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR));
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            spoiled.forEach(uid -> call(operator, "SET", "holdfast:{" + uid + "}:max", "x"));
            try (SharedQuarantine quarantine =
                    new SharedQuarantine(redis.set("cluster", "operator", "operator-secret"))) {
                quarantine.watch(Set.copyOf(
                        Stream.concat(spoiled.stream(), Stream.of("idle")).toList()));

                await().atMost(SharedRedis.LEASE.multipliedBy(5))
                        .until(() -> redis.admin()
                                .voting(Set.of("idle"))
                                .equals(List.of(new Outcome.Done<>(Set.of("idle")))));
            }
        }
    }

    /** A reply above a mebibyte ends the connection, which all sets share. */
    @ParameterizedTest
    @MethodSource("servers")
    void hugeValuesOfSomeSetsDoNotAffectOthers(Path executable) throws Exception {
        List<String> spoiled =
                IntStream.range(0, 20).mapToObj(i -> "spoiled-" + i).toList();
        Set<String> all =
                Set.copyOf(Stream.concat(spoiled.stream(), Stream.of("idle")).toList());
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR));
                NodeConnection operator = redis.connect("operator", "operator-secret");
                SharedQuarantine quarantine =
                        new SharedQuarantine(redis.set("cluster", "operator", "operator-secret"))) {
            for (String key : List.of("node", "max", "watch")) {
                spoiled.forEach(uid -> call(operator, "SET", "holdfast:{" + uid + "}:" + key, "9".repeat(600_000)));
            }
            call(operator, "ZADD", "holdfast:{other-type}:node", "0", "member");
            assertThat(redis.admin().voting(all)).containsExactly(new Outcome.Done<>(Set.of()));
            assertThat(redis.admin().voting(Set.of("other-type"))).containsExactly(new Outcome.Done<>(Set.of()));

            quarantine.watch(all);

            await().atMost(SharedRedis.LEASE.multipliedBy(5))
                    .until(() -> redis.admin().voting(all).equals(List.of(new Outcome.Done<>(Set.of("idle")))));
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void deletingASetKeepsOtherSets(Path executable) throws Exception {
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR, user("a"), user("b")));
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            redis.admin().admit(Set.of("a", "b"));
            try (Redlock a = redis.set("a").open("pod");
                    Redlock b = redis.set("b").open("pod")) {
                acquired(acquireAsync(a, LOCK, PATIENCE));
                acquired(acquireAsync(b, LOCK, PATIENCE));
            }
            assertThat(redis.admin().delete("a")).containsExactly(new Outcome.Done<>(3L));
            assertThat(redis.admin().delete("a")).containsExactly(new Outcome.Done<>(0L));
            assertThat(call(operator, "DBSIZE")).isEqualTo(3L);
            assertThat(redis.admin().voting(Set.of("a", "b"))).containsExactly(new Outcome.Done<>(Set.of("b")));
        }
    }
}
