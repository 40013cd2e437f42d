package dev.holdfast.redlock.internal.shards;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Shards with real elections on real nodes. {@link ShardScenesTest} has the times and the moves. */
@Timeout(120)
class ShardsTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final Lock LOCK = Lock.named("orders", LEASE);

    private final RedisCluster cluster = new RedisCluster(3, LEASE);
    private final List<Shards> pods = new ArrayList<>();
    private final List<AtomicLong> tokens =
            Stream.generate(AtomicLong::new).limit(Shards.MAX_SHARDS).toList();
    private final List<String> violations = new CopyOnWriteArrayList<>();

    ShardsTest() throws Exception {}

    @AfterEach
    void stop() {
        pods.forEach(Shards::close);
        cluster.close();
        assertThat(violations).isEmpty();
    }

    /** A token is positive while its term lasts, and negative afterwards. */
    private Shards pod(String name, int count) {
        Shards pod = new Shards(cluster.client(name), LOCK, count, "", new SystemEnvironment());
        for (int shard = 0; shard < count; shard++) {
            AtomicLong token = tokens.get(shard);
            pod.elections().get(shard).observe(event -> {
                if (event instanceof ElectionEvent.Acquired(long next)) {
                    long last = token.getAndSet(next);
                    if (last > 0 || next <= -last) {
                        violations.add(name + " began with " + next + " after " + last);
                    }
                } else if (event instanceof ElectionEvent.Lost lost) {
                    token.compareAndSet(lost.fencingToken(), -lost.fencingToken());
                }
            });
        }
        pods.add(pod);
        pod.start();
        return pod;
    }

    private static int held(Shards pod) {
        return (int) pod.elections().stream()
                .filter(election -> election.leadership() instanceof Leadership.Leading)
                .count();
    }

    private void awaitHeld(Integer... numbers) {
        await().atMost(PATIENCE)
                .untilAsserted(() -> assertThat(pods).map(ShardsTest::held).containsExactly(numbers));
    }

    @Test
    void podsThatAskDivideTheShardsAndHandThemOverWhenTheyEnd() throws Exception {
        Shards a = pod("a", 12);
        Shards b = pod("b", 12);
        Shards c = pod("c", 12);
        Shards silent = pod("silent", 12);
        a.follow();
        awaitHeld(12, 0, 0, 0);

        b.follow();
        c.follow();
        awaitHeld(4, 4, 4, 0);
        assertThat(c.participation()).isEqualTo(new Participation.Enlisted());
        assertThat(silent.participation()).isEqualTo(new Participation.Absent());

        a.stop().get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        awaitHeld(0, 6, 6, 0);

        b.close();
        awaitHeld(0, 0, 12, 0);
    }

    @Test
    void podWithAnotherNumberOfShardsBeginsWhenTheOldOneHasEnded() {
        Shards old = pod("old", 4);
        old.follow();
        awaitHeld(4);

        Shards next = pod("next", 8);
        next.follow();
        await().atMost(PATIENCE).until(() -> next.participation().equals(new Participation.OtherCount("old", 4)));
        assertThat(held(next)).isZero();

        old.close();
        awaitHeld(0, 8);
    }

    @Test
    void podThatEndsSoonKeepsItsShardsAndInheritsNone() {
        Shards a = pod("a", 4);
        Shards ending = pod("ending", 4);
        a.follow();
        ending.follow();
        awaitHeld(2, 2);

        ending.takeNoMore();
        a.close();
        Shards next = pod("next", 4);
        next.follow();

        await().atMost(PATIENCE).until(() -> held(next) + held(ending) == 4);
        assertThat(held(ending)).isEqualTo(2);
    }

    @Test
    void changedLeaseAppliesToEachShard() {
        Shards a = pod("a", 2);
        Duration shorter = LEASE.dividedBy(2);

        a.change(Lock.named("orders", shorter));
        a.follow();

        await().atMost(PATIENCE)
                .untilAsserted(() -> assertThat(a.elections())
                        .map(InternalElection::leadership)
                        .allMatch(Leadership.Leading.class::isInstance));
        assertThat(a.elections())
                .map(InternalElection::leadership)
                .noneMatch(now -> now instanceof Leadership.Leading leading
                        && leading.validFor().compareTo(shorter) > 0);
    }

    @Test
    void podThatHasResignedForLongStillStops() throws Exception {
        Shards a = pod("a", 2);
        a.asked(true);
        awaitHeld(2);

        a.handOver(Optional.of(Duration.ofHours(1)));
        a.asked(true);
        awaitHeld(0);

        a.stop().get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        assertThat(a.participation()).isEqualTo(new Participation.Absent());
    }

    @Test
    void refusedLeaseReachesNoListenerAndTheElectionTriesAgain() {
        AtomicBoolean mayBegin = new AtomicBoolean();
        AtomicInteger tries = new AtomicInteger();
        List<ElectionEvent> events = new CopyOnWriteArrayList<>();
        try (InternalElection election = new InternalElection(cluster.client("a"), LOCK)) {
            election.setTermStartGuard(_ -> tries.incrementAndGet() > 0 && mayBegin.get());
            election.observe(events::add);
            election.start();

            await().atMost(PATIENCE).until(() -> tries.get() >= 2);
            assertThat(events).noneMatch(ElectionEvent.Acquired.class::isInstance);

            mayBegin.set(true);
            await().atMost(PATIENCE).until(() -> election.leadership() instanceof Leadership.Leading);
        }
    }

    @Test
    void numberOfShardsHasBounds() {
        assertThatThrownBy(() -> pod("a", 1)).hasMessage("shards is 1; set 2 to 64");
        assertThatThrownBy(() -> pod("a", 65)).hasMessage("shards is 65; set 2 to 64");
    }
}
