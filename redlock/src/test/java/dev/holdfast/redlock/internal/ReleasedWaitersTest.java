package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Gatherers;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Today's engine reads the queue of a lock and the mark of an unreachable pod, as a released version stored them in Redis. */
@Timeout(60)
class ReleasedWaitersTest {

    private static final Path KEYS = Path.of("../compatibility/822b3278/redis-node/keys.txt");
    private static final Duration LEASE = Duration.ofSeconds(20);

    /**
     * A member of a sorted set.
     *
     * @param key without the prefix of its node set
     */
    private record Member(String key, String id, Instant expiry) {}

    @Test
    void holderFindsTheWaiterWhoseApplicationAsks() throws Exception {
        try (RedisCluster cluster = new RedisCluster(1, LEASE)) {
            assertThat(restore(cluster, "holder")
                            .findRequestingWaiter(Lock.named("payments", LEASE), 0)
                            .get())
                    .hasValue("waiter");
        }
    }

    @Test
    void unreachablePodFindsItsMark() throws Exception {
        try (RedisCluster cluster = new RedisCluster(1, LEASE)) {
            CompletableFuture<Optional<Map<String, Long>>> roster = new CompletableFuture<>();

            restore(cluster, "failing").unreachableMarksRoster().register("", Duration.ZERO, roster::complete);

            assertThat(roster.get().orElseThrow()).containsOnlyKeys("payments");
        }
    }

    /** A place is the time of arrival plus the offset of a priority, so another offset would show as a distant arrival. */
    @Test
    void idleWaiterHasTodaysOffset() throws IOException {
        Member idle = members().stream()
                .filter(member -> member.id().endsWith("@idle"))
                .findAny()
                .orElseThrow();
        long place = Long.parseLong(idle.id().substring(0, idle.id().indexOf('.')));

        assertThat(Instant.EPOCH.plus(place - CandidatePriority.IDLE.queuePosition(0, 0), ChronoUnit.MICROS))
                .isBetween(idle.expiry().minus(LEASE), idle.expiry());
    }

    /** Stores the recorded members with an expiry in the future, and returns the engine of this pod. */
    private static InternalRedlock restore(RedisCluster cluster, String pod) throws IOException {
        long expiry = Instant.now().plus(Duration.ofMinutes(3)).toEpochMilli();
        for (Member member : members()) {
            String key = "holdfast:{" + cluster.set().uid() + "}:" + member.key();
            assertThat(cluster.server(0).command("ZADD " + key + ' ' + expiry + ' ' + member.id()))
                    .isEqualTo(":1");
        }
        InternalRedlock engine = cluster.client(pod);
        await().until(() -> engine.nodeStatus().getFirst().state() == NodeStatus.State.VOTING);
        return engine;
    }

    /** Each line has a key, its type, its TTL, and its members with their scores. */
    private static List<Member> members() throws IOException {
        return Files.readAllLines(KEYS).stream()
                .map(line -> line.substring(line.indexOf("}:") + 2).split(" \\| ", -1))
                .flatMap(fields -> Stream.of(fields[3].split(" ", -1))
                        .gather(Gatherers.windowFixed(2))
                        .map(pair -> new Member(
                                fields[0], pair.getFirst(), Instant.ofEpochMilli(Long.parseLong(pair.getLast())))))
                .toList();
    }
}
