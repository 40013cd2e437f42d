package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static dev.holdfast.redlock.internal.admin.SharedRedis.OPERATOR;
import static dev.holdfast.redlock.internal.admin.SharedRedis.call;
import static dev.holdfast.redlock.internal.admin.SharedRedis.user;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.acquired;
import static dev.holdfast.redlock.internal.redis.RedlockOnRedisTest.get;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.NoQuorum;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.Failures;
import dev.holdfast.redlock.internal.redis.Functions;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.Scripts.Script;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import redis.clients.jedis.exceptions.JedisAccessControlException;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisDataException;

/** What the user of one namespace can do to the locks of another, and to the nodes that they share. */
@Timeout(60)
@EnabledIf(
        value = "dev.holdfast.redlock.internal.redis.InstalledServersTest#hasFunctions",
        disabledReason = "needs valkey-server, or redis-server 7.0 or later, on the PATH")
@Tag("slice-engine")
class NamespacesTest {

    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final Lock LOCK = Lock.named("payments", SharedRedis.LEASE);
    private static final String ENTRY = "holdfast:{victim}:lock:payments";

    private static final List<String> REFUSED = List.of(
            "GET " + ENTRY,
            "MGET holdfast:{thief}:node " + ENTRY,
            "SET " + ENTRY + " x",
            "SET holdfast:{victim}:max 4503599627370495",
            "DEL " + ENTRY,
            "DEL holdfast:{victim}:node",
            "PEXPIRE " + ENTRY + " 1",
            "ZADD holdfast:{victim}:wait:payments 0 me",
            "ZRANGE holdfast:{victim}:wait:payments 0 -1",
            "SET elsewhere x",
            "PUBLISH " + ENTRY + " x",
            "SUBSCRIBE " + ENTRY,
            "PSUBSCRIBE *",
            "SSUBSCRIBE " + ENTRY,
            "PUBSUB CHANNELS",
            "KEYS *",
            "SCAN 0",
            "RANDOMKEY",
            "DBSIZE",
            "EXISTS " + ENTRY,
            "OBJECT FREQ " + ENTRY,
            "MEMORY USAGE " + ENTRY,
            "DUMP " + ENTRY,
            "COPY " + ENTRY + " holdfast:{thief}:x",
            "RENAME " + ENTRY + " holdfast:{thief}:x",
            "SELECT 1",
            "SWAPDB 0 1",
            "FLUSHALL",
            "CLIENT LIST",
            "CLIENT KILL USER ns:victim",
            "CLIENT PAUSE 1000",
            "CLIENT NO-EVICT on",
            "CONFIG GET *",
            "CONFIG SET maxmemory 1",
            "ACL LIST",
            "ACL GETUSER ns:victim",
            "ACL SETUSER ns:thief ~*",
            "ACL LOG",
            "FUNCTION LIST",
            "FUNCTION FLUSH",
            "FUNCTION KILL",
            "EVAL return 0",
            "SCRIPT FLUSH",
            "MONITOR",
            "SLOWLOG GET",
            "MULTI",
            "REPLICAOF 127.0.0.1 1",
            "SYNC",
            "SAVE",
            "BGREWRITEAOF",
            "SHUTDOWN");

    static Stream<Path> servers() {
        return SharedRedis.withFunctions();
    }

    @ParameterizedTest
    @MethodSource("servers")
    void namespaceCannotAccessAnother(Path executable) throws Exception {
        List<NodeUser> users = List.of(OPERATOR, user("victim"), user("thief"));
        try (SharedRedis redis = new SharedRedis(executable, 1, users);
                NodeConnection thief = redis.connect("ns:thief", "thief");
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            redis.admin().admit(Set.of("victim", "thief"));
            try (InternalRedlock victim = (InternalRedlock) redis.set("victim").open("pod")) {
                Lease lease = acquired(acquireAsync(victim, LOCK, PATIENCE));
                long before = lease.fencingToken();

                for (String command : REFUSED) {
                    assertThat(call(thief, command.split(" ")))
                            .as(command)
                            .isInstanceOf(JedisAccessControlException.class);
                }
                String marker = new String((byte[]) call(operator, "GET", "holdfast:{victim}:node"), UTF_8);
                String entry = "4503599627370495 me 1 1000 0 me";
                for (String own : List.of("victim", "thief")) {
                    String node = "holdfast:{" + own + "}:node";
                    String max = "holdfast:{" + own + "}:max";
                    for (String function : Stream.of(Functions.MemoryMode.values())
                            .map(Functions::lockFunctionName)
                            .toList()) {
                        assertThat(call(thief, "FCALL", function, "3", node, max, ENTRY, marker, "0", "A", entry, "0"))
                                .as("%s with %s", function, node)
                                .isInstanceOf(JedisAccessControlException.class);
                    }
                }
                for (Script script : List.of(Script.STATUS, Script.ADMIT, Script.READMIT)) {
                    assertThat(call(
                                    thief,
                                    "FCALL",
                                    Functions.functionName(script),
                                    "3",
                                    "holdfast:{victim}:node",
                                    "holdfast:{victim}:max",
                                    "holdfast:{victim}:watch",
                                    "victim/0",
                                    "x",
                                    "0"))
                            .as(script.name())
                            .isInstanceOf(JedisAccessControlException.class);
                }
                // A namespace may change the numbers of its own set.
                assertThat(call(thief, "SET", "holdfast:{thief}:max", "4503599627370495"))
                        .isNotNull();
                assertThat(new String((byte[]) call(thief, "INFO", "everything"), UTF_8))
                        .doesNotContain("victim")
                        .doesNotContain("payments");

                assertThat(lease.isHeld()).isTrue();
                lease.release().get(5, TimeUnit.SECONDS);
                assertThat(acquired(acquireAsync(victim, LOCK, PATIENCE)).fencingToken())
                        .isBetween(before + 1, before + TimeUnit.MINUTES.toMicros(2));
            }
        }
    }

    @ParameterizedTest
    @MethodSource("servers")
    void fullNodeGrantsFromItsReserveAndThenOnlyRenewsAndReleases(Path executable) throws Exception {
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR, user("a"), user("b")));
                NodeConnection b = redis.connect("ns:b", "b");
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            call(operator, "CONFIG", "SET", "maxmemory", "12mb");
            redis.admin().admit(Set.of("a", "b"));
            try (InternalRedlock holder = (InternalRedlock) redis.set("a").open("holder")) {
                Lease lease = acquired(acquireAsync(holder, LOCK, PATIENCE));
                Lease released = acquired(acquireAsync(holder, Lock.named("report", SharedRedis.LEASE), PATIENCE));
                fill(b, operator);
                acquired(acquireAsync(holder, Lock.named("from-the-reserve", SharedRedis.LEASE), PATIENCE))
                        .close();
                try (NodeLoad load = new NodeLoad()) {
                    assertThat(load.check(redis.admin().set("any")))
                            .flatMap(NodeLoad.Load::overQuota)
                            .containsExactly("b");
                }
                // Now the reserve is gone too.
                call(operator, "CONFIG", "SET", "maxmemory", "8mb");
                long keys = (Long) call(operator, "DBSIZE");

                try (InternalRedlock other = (InternalRedlock) redis.set("a").open("other")) {
                    await().until(() -> other.nodeStatus().getFirst().state() == State.VOTING);
                    for (int i = 0; i < 5; i++) {
                        assertThat(get(acquireAsync(other, Lock.named("new-" + i, SharedRedis.LEASE), Duration.ZERO)))
                                .isInstanceOfSatisfying(
                                        NoQuorum.class,
                                        refused -> assertThat(refused.toString())
                                                .contains(Failures.OUT_OF_MEMORY_MESSAGE));
                        Thread.sleep(SharedRedis.LEASE.toMillis() / 2);
                    }
                    assertThat(other.nodeStatus()).extracting(NodeStatus::state).containsExactly(State.VOTING);
                }
                assertThat(NodeSetAdmin.inspect(redis.set("a")))
                        .extracting(NodeStatus::state, NodeStatus::reason)
                        .containsExactly(tuple(State.VOTING, Failures.OUT_OF_MEMORY_MESSAGE));
                assertThat(lease.isHeld()).isTrue();
                released.release().get(5, TimeUnit.SECONDS);
                assertThat(new String((byte[]) call(operator, "GET", "holdfast:{a}:lock:report"), UTF_8))
                        .endsWith(" - 0 0 0 -");
                assertNothingGrows(b, operator);
                assertThat(call(operator, "DBSIZE")).isEqualTo(keys);

                call(operator, "CONFIG", "SET", "maxmemory", "100mb");
                Acquisition next = get(acquireAsync(holder, Lock.named("report", SharedRedis.LEASE), PATIENCE));
                assertThat(next).isInstanceOf(Acquisition.Acquired.class);
            }
        }
    }

    /** A server also buffers incoming commands, and maxmemory does not limit that. */
    @ParameterizedTest
    @MethodSource("servers")
    void hugeCommandIsRefusedBeforeItIsBuffered(Path executable) throws Exception {
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR, user("a")));
                NodeConnection a = redis.connect("ns:a", "a");
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            try {
                assertThat(call(a, "SET", "holdfast:{a}:x", "x".repeat(50_000_000)))
                        .isInstanceOf(JedisDataException.class);
            } catch (JedisConnectionException _) {
                // The node closed the connection before it had received everything.
            }
            String memory = Handshake.parseInfo(new String((byte[]) call(operator, "INFO", "memory"), UTF_8))
                    .get("used_memory_peak");
            assertThat(Long.parseLong(String.valueOf(memory))).isLessThan(10_000_000);
        }
    }

    /** Fills the node with plain commands. The user may send them, because functions run with its rights. */
    private static void fill(NodeConnection user, NodeConnection operator) {
        call(user, "SET", "holdfast:{b}:lock:small", "0000000000000001 me 1 1000 0 me");
        call(user, "SET", "holdfast:{b}:lock:2000", "0000000000000001 " + "m".repeat(2000) + " 1 1000 0 me");
        call(user, "SET", "holdfast:{b}:lock:900", "0000000000000001 " + "m".repeat(900) + " 1 1000 0 -");
        for (int size = 100_000; size > 10; size /= 10) {
            int written = 0;
            while (!(call(user, "SET", "holdfast:{b}:" + size + "-" + written, "x".repeat(size))
                    instanceof JedisDataException)) {
                written++;
            }
        }
        // Otherwise a connection that ends would free enough memory for more data.
        call(operator, "CONFIG", "SET", "maxmemory", "11mb");
    }

    /** Tries to exceed the memory limit through the functions that may write on a full node. */
    private static void assertNothingGrows(NodeConnection user, NodeConnection operator) {
        String node = "holdfast:{b}:node";
        String max = "holdfast:{b}:max";
        String marker = new String((byte[]) call(user, "GET", node), UTF_8);
        String small = "holdfast:{b}:lock:small";
        String text = "9".repeat(10_000);
        String full = Functions.lockFunctionName(Functions.MemoryMode.FULL);
        String[] renew = {"R", "me", "2", "1000", "0", "0000000000000001", "", "0", "0"};

        assertThat((List<?>) ((List<?>) onFullNode(user, marker, "holdfast:{b}:lock:none", renew)).getFirst())
                .hasSize(2);
        assertThat(onFullNode(user, marker, small, renew)).isEqualTo(List.of(1L));
        for (int argument = 1; argument < renew.length; argument++) {
            String[] longer = renew.clone();
            longer[argument] = text;
            onFullNode(user, marker, small, longer);
        }
        onFullNode(user, marker, small, "A", "0000000000000009 " + text + " 1 1000 0 me", "0");
        onFullNode(user, marker, small, "R", "- 0 0 0 -", "2", "1000", "0", "0", "", "0", "0");
        assertThat((byte[]) call(user, "GET", small)).hasSizeLessThan(50);
        for (int size : List.of(2000, 900)) {
            String[] growing = renew.clone();
            growing[1] = "m".repeat(size);
            growing[5] = "0000000000000002";
            assertThat((List<?>) ((List<?>) onFullNode(user, marker, "holdfast:{b}:lock:" + size, growing)).getFirst())
                    .hasSize(2);
        }

        assertThat(call(user, "FCALL", full, "3", node, "holdfast:{b}:none", small, marker, "0", "O", "-"))
                .isInstanceOf(List.class);
        String status = Functions.functionName(Script.STATUS);
        call(user, "DEL", node);
        assertThat(call(user, "FCALL", status, "3", node, max, "holdfast:{b}:none", "b/0", "nonce"))
                .isInstanceOf(JedisDataException.class);
        assertThat(call(user, "FCALL", status, "3", node, max, "holdfast:{b}:watch", "b/0", text))
                .isInstanceOf(JedisDataException.class);
        // This takes the place of the deleted marker. A full node can record a loss of memory, and can be admitted
        // again.
        assertThat(call(user, "FCALL", status, "3", node, max, "holdfast:{b}:watch", "b/0", "nonce"))
                .isInstanceOf(List.class);
        assertThat(call(operator, "STRLEN", "holdfast:{b}:watch")).isNotEqualTo(0L);
    }

    private static Object onFullNode(NodeConnection user, String marker, String lock, String... request) {
        String[] call = {
            "FCALL",
            Functions.lockFunctionName(Functions.MemoryMode.FULL),
            "3",
            "holdfast:{b}:node",
            "holdfast:{b}:max",
            lock,
            marker,
            "0"
        };
        return call(user, Stream.concat(Stream.of(call), Stream.of(request)).toArray(String[]::new));
    }
}
