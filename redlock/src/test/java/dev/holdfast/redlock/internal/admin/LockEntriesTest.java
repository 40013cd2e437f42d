package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.SharedRedis.OPERATOR;
import static dev.holdfast.redlock.internal.admin.SharedRedis.user;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.SecureNodesTest;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Security;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Which entries on real nodes prove that a lease has ended. */
@Timeout(90)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // All rows of the table share the nodes.
class LockEntriesTest {

    private static final Duration LEASE = Duration.ofSeconds(3);
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private RedisCluster shared;

    @BeforeAll
    void start() throws Exception {
        shared = new RedisCluster(3, LEASE);
    }

    @AfterAll
    void stop() {
        shared.close();
    }

    /** Pod {@code a} claims the token 50, which its attempt 1 got. Each cell has an entry's number, holder and owner. */
    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            it is held                       | false | 50 1@a 1@a     | 50 1@a 1@a     | 50 1@a 1@a
            a quorum has its release         | true  | 50 - -         | 50 - -         | 50 1@a 1@a
            a minority has its release       | false | 50 - -         | 50 1@a 1@a     | 50 1@a 1@a
            it is reserved for a successor   | true  | 50 ~9.2@b -    | 50 ~9.2@b -    |
            a successor holds                | true  | 60 2@b 2@b     | 61 2@b -       | 50 1@a 1@a
            a successor has a longer name    | true  | 60 2@ab -      | 60 2@ab -      |
            release and successor are mixed  | true  | 60 2@b 2@b     | 50 - -         | 50 1@a 1@a
            the same pod holds again         | true  | 60 2@a 2@a     | 60 2@a 2@a     | 50 1@a 1@a
            its namesake elsewhere holds     | true  | 60 2@a.y 2@a.y | 60 2@a.y 2@a.y |
            a bar has followed it            | true  | 50 ! -         | 50 ! -         |
            a bar has only displaced it      | false | 50 ! 1@a,7,3   | 50 ! 1@a,7,3   | 50 ! 1@a,7,3
            all entries are gone             | false |                |                |
            nodes have only an older release | false | 40 - -         | 40 - -         | 50 1@a 1@a
            nodes have only an older holder  | false | 40 0@b 0@b     | 40 0@b 0@b     | 50 1@a 1@a
            an attempt has won a minority    | false | 60 2@b 2@b     | 50 1@a 1@a     | 50 1@a 1@a
            failed attempts raised numbers   | false | 60 1@a -       | 70 1@a 2@b     | 60 1@a -
            the same on shared nodes         | false | 60 1@a.x -     | 70 1@a.x -     | 60 1@a.x -
            one node gave it a larger number | false | 55 1@a 1@a     | 60 - -         | 50 1@a 1@a
            """)
    void onlyAQuorumWithAReleaseOrAGreaterTokenEndsALease(
            String name, boolean hasEnded, String first, String second, String third) throws Exception {
        String lock = name.replace(' ', '-');
        String[] cells = {first, second, third};
        for (int node = 0; node < cells.length; node++) {
            if (cells[node] != null) {
                String[] words = cells[node].split(" ", -1);
                String entry = "%016d %s 7 3000 0 %s".formatted(Long.parseLong(words[0]), words[1], words[2]);
                assertThat(shared.server(node)
                                .command("SET " + NodeKeys.of(shared.set()).entryKey(lock) + " \"" + entry + '"'))
                        .isEqualTo("+OK");
            }
        }

        LockEntries entries = read(shared.set(), lock, 1);

        assertThat(entries.hasQuorum(shared.set().uid())).isTrue();
        assertThat(entries.hasEnded(shared.set().uid(), lock, 0, "a", 50)).isEqualTo(hasEnded);
    }

    @Test
    void eachSlotHasItsOwnLeaseAndOnlyNodesThatVoteCount() throws Exception {
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            NodeSet set = cluster.set();
            Lock lock = Lock.named("pay", LEASE).withHolders(2);
            Lease kept = acquire(cluster.client("a"), lock);
            Lease released = acquire(cluster.client("b"), lock);
            assertThat(released.release().get()).isTrue();

            LockEntries entries = read(set, "pay", 2);

            assertThat(entries.hasEnded(set.uid(), "pay", kept.slot(), "a", kept.fencingToken()))
                    .isFalse();
            assertThat(entries.lease(set.uid(), "pay", kept.slot()))
                    .hasValueSatisfying(
                            lease -> assertThat(lease.holder().pod()).isEqualTo("a"));
            assertThat(entries.hasEnded(set.uid(), "pay", released.slot(), "b", released.fencingToken()))
                    .isTrue();

            // Like a server that has restarted with old data, and one that is down.
            cluster.server(0)
                    .command("SET " + NodeKeys.of(set).admissionMarkerKey() + " \"" + NodeKeys.nodeId(set, 0)
                            + " 0123 g 1 3000 0\"");
            cluster.server(1).kill();

            LockEntries later = read(set, "pay", 2);
            assertThat(later.hasQuorum(set.uid())).isFalse();
            assertThat(later.hasEnded(set.uid(), "pay", released.slot(), "b", released.fencingToken()))
                    .isFalse();
        }
    }

    @Test
    void rightsOfAUserOfExternalNodesAreEnough() throws Exception {
        NodeSet set = shared.set();
        for (int node = 0; node < 3; node++) {
            shared.server(node)
                    .command("ACL SETUSER holdfast >secret "
                            + String.join(" ", SecureNodesTest.RULES).replace("\n", " "));
        }
        Lease lease = acquire(shared.client("a"), Lock.named("limited", LEASE));
        assertThat(lease.release().get()).isTrue();
        Security login = new Security(() -> Optional.of(new Credentials("holdfast", "secret")), Optional.empty());

        LockEntries entries = read(new NodeSet("test", set.uid(), set.nodes(), LEASE, false, login), "limited", 1);

        assertThat(entries.hasEnded(set.uid(), "limited", 0, "a", lease.fencingToken()))
                .isTrue();
    }

    static Stream<Path> withFunctions() {
        return SharedRedis.withFunctions().limit(1);
    }

    @ParameterizedTest(allowZeroInvocations = true)
    @MethodSource("withFunctions")
    void hugeValuesOfOneNamespaceDoNotHideTheLocksOfAnother(Path executable) throws Exception {
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR, user("shop"), user("noisy")))) {
            assertThat(redis.admin().admit(Set.of("shop", "noisy"))).hasSize(2);
            long token;
            try (Redlock client = redis.set("shop").open("a")) {
                Lease lease = acquire(client, Lock.named("pay", LEASE));
                token = lease.fencingToken();
                assertThat(lease.release().get()).isTrue();
            }
            try (NodeConnection noisy = redis.connect("ns:noisy", "noisy")) {
                for (String lock : List.of("lock-0", "lock-1", "lock-2")) {
                    SharedRedis.call(noisy, "SET", new NodeKeys("noisy").entryKey(lock), "x".repeat(600_000));
                }
                SharedRedis.call(noisy, "ZADD", new NodeKeys("noisy").entryKey("lock-3"), "1", "of another type");
            }
            Map<String, Integer> many =
                    IntStream.range(0, 700).boxed().collect(Collectors.toMap(i -> "lock-" + i, _ -> 1));

            LockEntries entries = LockEntries.read(
                    redis.admin().set("cluster"),
                    Map.of("noisy", many, "shop", Map.of("pay", 1), "unknown", Map.of("pay", 1)));

            assertThat(entries.hasEnded("shop", "pay", 0, "a", token)).isTrue();
            assertThat(entries.hasEnded("noisy", "lock-0", 0, "a", token)).isFalse();
            assertThat(entries.hasQuorum("unknown")).isFalse();
        }
    }

    private static LockEntries read(NodeSet set, String lock, int slots) {
        return LockEntries.read(set, Map.of(set.uid(), Map.of(lock, slots)));
    }

    private static Lease acquire(Redlock client, Lock lock) throws InterruptedException {
        return ((Acquisition.Acquired) client.acquire(lock, PATIENCE)).lease();
    }
}
