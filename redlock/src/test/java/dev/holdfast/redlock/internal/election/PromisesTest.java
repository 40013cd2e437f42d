package dev.holdfast.redlock.internal.election;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;

/** No hand-over breaks a promise, whatever its reason. Uses two pods on real nodes. */
@Tag("slice-engine")
@Timeout(60)
class PromisesTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(15);

    private final RedisCluster cluster = new RedisCluster(3, LEASE);
    private final Election leader = election("pod-a");
    private final Election follower = election("pod-b");
    private final CompletableFuture<Long> nextBegan = new CompletableFuture<>();
    private final List<ElectionEvent> events = new CopyOnWriteArrayList<>();

    PromisesTest() throws Exception {}

    private Election election(String pod) {
        return new Election(cluster.client(pod), Lock.named("payments", LEASE));
    }

    @BeforeEach
    void start() {
        leader.observe(events::add);
        leader.start();
        await().atMost(PATIENCE).until(() -> leader.leadership() instanceof Leadership.Leading);
        follower.observe(event -> {
            if (event instanceof ElectionEvent.Acquired) {
                nextBegan.complete(System.nanoTime());
            }
        });
        follower.start();
    }

    @AfterEach
    void stop() throws Exception {
        leader.close();
        follower.close();
        cluster.close();
    }

    private static void cause(Reason reason, Election election) {
        switch (reason) {
            case RESIGNED -> election.handOver(Optional.empty());
            case HANDED_OVER -> election.handOver(token(election), "pod-b");
            case UNHEALTHY -> election.allow(Condition.HEALTHY, false);
            case OUT_OF_ORDER -> election.allow(Condition.IN_ORDER, false);
            case MAX_HOLD ->
                election.change(new Lock("payments", LEASE, Duration.ZERO, Optional.of(Duration.ofMillis(1)), true));
            case STOPPED -> election.stop();
            case LOST, FEWER_HOLDERS -> throw new IllegalArgumentException("this test cannot cause " + reason);
        }
    }

    private static long token(Election election) {
        return ((Leadership.Leading) election.leadership()).fencingToken();
    }

    @ParameterizedTest
    @EnumSource(
            mode = Mode.EXCLUDE,
            names = {"LOST", "FEWER_HOLDERS"})
    void nextHolderBeginsAfterTheLastPromiseHasRunOut(Reason reason) throws Exception {
        long token = token(leader);
        long asked = System.nanoTime();
        Leadership answer = leader.promise();
        long believedUntil = asked;

        cause(reason, leader);

        // An application does not keep the lock by requesting more promises.
        while (answer instanceof Leadership.Leading leading) {
            believedUntil = Math.max(believedUntil, asked + leading.validFor().toNanos());
            asked = System.nanoTime();
            answer = leader.promise();
        }
        assertThat(nextBegan.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isGreaterThan(believedUntil);
        assertThat(events)
                .anyMatch(ElectionEvent.HandingOver.class::isInstance)
                .contains(new ElectionEvent.Lost(token, reason));
    }

    @Test
    void resigningNeedsTheTokenOfTheTerm() throws Exception {
        Leadership.Leading promise = (Leadership.Leading) leader.promise();

        assertThat(leader.resign(promise.fencingToken() - 1, Optional.empty()).get(10, TimeUnit.SECONDS))
                .as("with an earlier token")
                .isFalse();
        assertThat(leader.resign(promise.fencingToken(), Optional.empty()).get(10, TimeUnit.SECONDS))
                .isTrue();

        assertThat(nextBegan).succeedsWithin(PATIENCE);
    }
}
