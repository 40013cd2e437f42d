package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.admin.SharedRedis.OPERATOR;
import static dev.holdfast.redlock.internal.admin.SharedRedis.call;
import static dev.holdfast.redlock.internal.admin.SharedRedis.user;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.Roster;
import dev.holdfast.redlock.internal.admin.SharedRedis;
import dev.holdfast.redlock.internal.protocol.LockNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Rosters on external nodes, and on nodes that many sets share. {@code LockNodeContract} has the single request. */
@Timeout(120)
class RosterOnRedisTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration STAYS = Duration.ofMinutes(5);
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final Lock LOCK = Lock.named("orders", LEASE);

    private static Optional<Map<String, Long>> enlistOnce(Roster roster, String entry) {
        CompletableFuture<Optional<Map<String, Long>>> read = new CompletableFuture<>();
        roster.register(entry, STAYS, read::complete);
        return read.join();
    }

    private static Map<String, Long> register(Roster roster, String entry) {
        return await().atMost(PATIENCE)
                .until(() -> enlistOnce(roster, entry), Optional::isPresent)
                .orElseThrow();
    }

    private static void assertShared(InternalRedlock one, InternalRedlock other) throws InterruptedException {
        Roster watched = one.roster(LOCK);
        Semaphore news = new Semaphore(0);
        watched.watch(news::release);
        // Each node calls once for the subscription, and once for each new entry.
        int nodes = one.nodeStatus().size();
        assertThat(news.tryAcquire(nodes, PATIENCE.toSeconds(), TimeUnit.SECONDS))
                .isTrue();

        assertThat(register(other.roster(LOCK), "b 1")).containsOnlyKeys("b 1");

        assertThat(news.tryAcquire(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
        assertThat(register(watched, "a 1")).containsOnlyKeys("a 1", "b 1");
    }

    @Test
    void externalNodesKeepARosterWhileAQuorumAnswers() throws Exception {
        try (ExternalServers servers = new ExternalServers(3, LEASE)) {
            NodeSetAdmin.create(servers.set(servers.set().nodes(), LEASE, false));
            InternalRedlock a = servers.client("a");
            assertShared(a, servers.client("b"));

            servers.server(0).kill();
            assertThat(register(a.roster(LOCK), "a 2")).containsKey("a 2");

            servers.server(1).kill();
            assertThat(enlistOnce(a.roster(LOCK), "a 3")).isEmpty();
        }
    }

    @ParameterizedTest
    @MethodSource("dev.holdfast.redlock.internal.admin.NamespacesTest#servers")
    @EnabledIf(
            value = "dev.holdfast.redlock.internal.redis.InstalledServersTest#hasFunctions",
            disabledReason = "needs valkey-server, or redis-server 7.0 or later, on the PATH")
    void fullNodeRefusesAnEntryAndRenewsALeaseOfTheSameCall(Path executable) throws Exception {
        try (SharedRedis redis = new SharedRedis(executable, 1, List.of(OPERATOR, user("a")));
                NodeConnection operator = redis.connect("operator", "operator-secret")) {
            redis.admin().admit(Set.of("a"));
            try (InternalRedlock a = (InternalRedlock) redis.set("a").open("a");
                    InternalRedlock b = (InternalRedlock) redis.set("a").open("b")) {
                assertShared(a, b); // With the rights of a namespace.
            }
            try (LockNode node = RedisEngines.connect(redis.set("a"), Optional.empty(), new SystemEnvironment())
                    .getFirst()) {
                AtomicLong sequenceNumber = new AtomicLong();
                await().atMost(PATIENCE)
                        .until(() -> together(node, renewal(sequenceNumber)).equals(List.of(new Reply.Done())));
                call(operator, "CONFIG", "SET", "maxmemory", "1");

                Request entry = new Request.Register("orders#pods", "c 1", STAYS.toMillis());
                List<Reply> replies = await().atMost(PATIENCE)
                        .until(
                                () -> together(node, entry, renewal(sequenceNumber), entry),
                                all -> all.stream().noneMatch(Reply.Unreachable.class::isInstance));

                Reply refused = new Reply.NoVote(Failures.OUT_OF_MEMORY_MESSAGE);
                assertThat(replies).containsExactly(refused, new Reply.Done(), refused);
            }
        }
    }

    private static Request renewal(AtomicLong sequenceNumber) {
        Request.ExpiryEvidence nothing = new Request.ExpiryEvidence("", 0, 0);
        return new Request.Renew("orders", "x@a", sequenceNumber.incrementAndGet(), 60_000, 0, nothing, 5);
    }

    /** Requests before one flush leave in one call. */
    private static List<Reply> together(LockNode node, Request... requests) {
        List<CompletableFuture<Reply>> replies = new ArrayList<>();
        for (Request request : requests) {
            replies.add(new CompletableFuture<>());
            node.send(request, replies.getLast()::complete);
        }
        node.flush();
        return replies.stream().map(CompletableFuture::join).toList();
    }
}
