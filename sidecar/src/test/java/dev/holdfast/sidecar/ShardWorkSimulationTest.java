package dev.holdfast.sidecar;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.sidecar.ShardWorkSimulation.ShardArrival;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Shards whose rounds are long or fail. {@code -Dshards.schedules=…} sets the number of schedules of each case. */
class ShardWorkSimulationTest {

    private static final int SCHEDULES = Integer.getInteger("shards.schedules", SampleSize.of(2, 4, 50));
    private static final String BROKEN = "pod-0";

    /** Runs each schedule from a state in which the pods have four shards each. */
    private static void inEachSchedule(int pods, Consumer<ShardWorkSimulation> schedule) {
        for (int seed = 0; seed < SCHEDULES; seed++) {
            ShardWorkSimulation run = new ShardWorkSimulation(seed, 4 * pods);
            run.start(pods);
            run.timeUntil(run::isBalanced);
            run.nodes.advance(ofMinutes(1));
            run.passUpTo(ofSeconds(5));
            run.arrivals.clear();
            try {
                schedule.accept(run);
            } catch (AssertionError e) {
                throw new AssertionError("seed " + seed + ": " + e.getMessage(), e);
            }
        }
    }

    private static void beginRoundsOf(Duration length, ShardWorkSimulation run) {
        run.roundDuration = length;
        run.nodes.advance(ofSeconds(2));
    }

    private static void failEverywhere(Duration length, ShardWorkSimulation run) {
        run.roundFails = (_, _) -> true;
        run.nodes.advance(length);
        run.roundFails = (_, _) -> false;
    }

    @ParameterizedTest
    @CsvSource({", 0", "PT30S, 4", "PT2M, 0"})
    void shardsThatMoveToANewPodHaveTwoWorkersOnlyIfARoundOutlastsAnExplicitTimeout(
            @Nullable Duration timeout, int overlaps) {
        inEachSchedule(2, run -> {
            if (timeout != null) {
                run.setHandOverTimeout(timeout);
            }
            beginRoundsOf(ofSeconds(50), run);

            run.start(2);
            run.timeUntil(run::isBalanced);

            assertThat(run.overlaps).hasSize(overlaps);
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {4, 16})
    void anotherNumberOfShardsWaitsForRunningRounds(int shards) {
        inEachSchedule(2, run -> {
            beginRoundsOf(ofSeconds(90), run);

            run.resize(shards);
            run.timeUntil(() -> run.arrivals.size() >= shards);

            assertThat(run.overlaps).isEmpty();
        });
    }

    @Test
    void addedShardsGetTheHandOverTimeout() {
        inEachSchedule(2, run -> {
            run.setHandOverTimeout(ofMinutes(2));

            run.resize(16);
            run.timeUntil(() -> run.arrivals.size() >= 16);

            assertThat(run.clients).allMatch(client -> client.pod.shards.hasHandOverTimeout());
            assertThat(run.clients.getFirst().pod.shards.elections().getLast().handOverTimeout())
                    .hasMinutes(2);
        });
    }

    /** A round of 3 s stands for one that fails by a timeout. After a long outage, the clients back off for 30 s. */
    @ParameterizedTest
    @CsvSource({"2, 20, 10, 20", "3, 20, 10, 20", "2, 3000, 10, 20", "4, 3000, 10, 20", "3, 20, 180, 40"})
    void shardsAreBalancedSoonAfterAnOutageThatFailsAllWork(
            int pods, int roundMillis, int outageSeconds, int limitSeconds) {
        inEachSchedule(pods, run -> {
            run.roundDuration = ofMillis(roundMillis);
            failEverywhere(ofSeconds(outageSeconds), run);

            run.nodes.advance(ofSeconds(limitSeconds));

            assertThat(run.isBalanced()).isTrue();
            assertThat(run.overlaps).isEmpty();
        });
    }

    @Test
    void podThatJoinsAsAnOutageEndsDoesNotKeepAllShards() {
        inEachSchedule(2, run -> {
            failEverywhere(ofSeconds(10), run);
            run.start(1);

            run.nodes.advance(ofSeconds(18));

            assertThat(run.isBalanced()).isTrue();
        });
    }

    /**
     * Lets all rounds of the first pod hang, and starts two more pods. Returns the shards that leave the first pod at
     * the lock's timeout. Its client does not exit, as with fenced work.
     */
    private static List<Integer> escapeFromHungRounds(ShardWorkSimulation run) {
        run.setHandOverTimeout(ofSeconds(30));
        Set<Integer> hung = new HashSet<>();
        run.roundHangs = (pod, shard) -> pod.equals(BROKEN) && hung.add(shard);
        run.nodes.advance(ofSeconds(2));
        run.roundHangs = (_, _) -> false;
        run.start(2);
        run.nodes.advance(ofMinutes(1));
        List<Integer> escaped = run.arrivals.stream()
                .map(ShardArrival::shard)
                .filter(hung::contains)
                .toList();
        assertThat(escaped).hasSize(2);
        run.arrivals.clear();
        return escaped;
    }

    @Test
    void shardDoesNotReturnToThePodInWhichItsRoundStillHangs() {
        inEachSchedule(2, run -> {
            List<Integer> escaped = escapeFromHungRounds(run);

            List.copyOf(run.clients.subList(2, 4)).forEach(run::kill);
            run.nodes.advance(ofSeconds(15));

            assertThat(run.arrivals).extracting(ShardArrival::pod).doesNotContain(BROKEN);
            assertThat(run.arrivals).extracting(ShardArrival::shard).containsAll(escaped);
        });
    }

    @Test
    void shardThatHadToReturnToAHungRoundLeavesWhenAnotherPodTakesShards() {
        inEachSchedule(2, run -> {
            List<Integer> escaped = escapeFromHungRounds(run);
            List.copyOf(run.clients.subList(1, 4)).forEach(run::kill);
            run.nodes.advance(ofSeconds(30));

            run.start(1);
            run.nodes.advance(ofSeconds(20));

            assertThat(run.arrivals).extracting(ShardArrival::shard).containsAll(escaped);
        });
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 3})
    void podWhoseWorkKeepsFailingGetsNoShardForAMinuteAlthoughTheOthersHaveHadAnError(int pods) {
        inEachSchedule(pods, run -> {
            Set<String> hasFailed = new HashSet<>(Set.of(BROKEN));
            run.roundFails = (pod, _) -> hasFailed.add(pod);
            run.nodes.advance(ofSeconds(10));
            run.roundFails = (pod, _) -> pod.equals(BROKEN);
            run.nodes.advance(ofSeconds(5));
            run.arrivals.clear();

            run.nodes.advance(ofSeconds(50));

            assertThat(run.arrivals).isEmpty();
            assertThat(run.clients.getFirst().ownedShardCount()).isZero();
        });
    }

    /** The evidence of an outage is wrong for this pod, so it must expire. */
    @Test
    void podThatDoesNotRecoverFromAnOutageSoonTriesOnlyOnceAMinute() {
        inEachSchedule(2, run -> {
            failEverywhere(ofSeconds(10), run);
            run.roundFails = (pod, _) -> pod.equals(BROKEN);
            run.nodes.advance(ofSeconds(65));
            run.arrivals.clear();

            run.nodes.advance(ofMinutes(2));

            assertThat(run.arrivals)
                    .filteredOn(arrival -> arrival.pod().equals(BROKEN))
                    .hasSizeBetween(4, 2 * 4);
        });
    }

    @Test
    void poisonMessageThatCirculatesMovesNoOtherShard() {
        inEachSchedule(2, run -> {
            int poisoned = run.nodes.random.nextInt(8);
            run.roundFails = (_, shard) -> shard == poisoned;
            // The first failures can make the plan exchange one shard between the pods.
            run.nodes.advance(ofSeconds(10));
            run.arrivals.clear();

            run.nodes.advance(ofMinutes(3));

            List<Integer> moved = run.arrivals.stream().map(ShardArrival::shard).toList();
            assertThat(moved).isNotEmpty().containsOnly(poisoned);
        });
    }
}
