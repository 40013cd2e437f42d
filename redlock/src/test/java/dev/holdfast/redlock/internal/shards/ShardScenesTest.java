package dev.holdfast.redlock.internal.shards;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.redlock.internal.shards.VirtualPod.NotificationMode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What happens to shards every day, in virtual time. Each scene prints its figures. */
class ShardScenesTest {

    private static final int SEEDS = Integer.getInteger("shards.seeds", SampleSize.of(1, 4, 16));
    private static final int SEEDS_OF_FIFTY_PODS = Math.max(1, SEEDS / 4);
    private static final Duration NO_GAP = ofMillis(100);
    private static final Duration WITHIN_THE_LEASE = ShardSimulation.LEASE.plusMillis(20);

    /** Five seconds of settling, and a few looks at the roster. */
    private static final Duration LEVELLING = ofSeconds(8);

    private final Map<String, DoubleSummaryStatistics> figures = new LinkedHashMap<>();

    /** Each run begins with pods that share evenly, and ends when nothing has moved for a while. */
    private void play(
            String title,
            int seeds,
            int pods,
            int count,
            NotificationMode notificationMode,
            Consumer<ShardSimulation> scene) {
        for (int seed = 1; seed <= seeds; seed++) {
            ShardSimulation run = new ShardSimulation(seed);
            for (int pod = 0; pod < pods; pod++) {
                // The first two pods share a machine.
                run.start(new ShardMembership.LocalPod("old-" + pod, "m" + Math.max(1, pod), count), notificationMode);
                run.nodes.advance(run.randomMillis(0, 200));
            }
            run.awaitBalanced(ofSeconds(30));
            run.nodes.advance(run.randomMillis(8000, 12_000));
            run.resetMeasurements();

            scene.accept(run);

            int moves = run.moves();
            run.nodes.advance(ofSeconds(10));
            long requests = run.nodes.requests();
            run.nodes.advance(ofSeconds(10));
            assertThat(run.moves()).as("seed %d: moves after the scene", seed).isEqualTo(moves);
            note("moves for each shard", (double) moves / count);
            note("longest gap in s", run.longestGap().toNanos() / 1e9);
            note("requests a second afterwards", (run.nodes.requests() - requests) / 10.0);
        }
        StringBuilder line = new StringBuilder("%s, %s, %d seeds".formatted(title, notificationMode, seeds));
        figures.forEach(
                (name, all) -> line.append("; %s %.2f (most %.3f)".formatted(name, all.getAverage(), all.getMax())));
        System.out.println(line);
    }

    private void note(String figure, double value) {
        figures.computeIfAbsent(figure, _ -> new DoubleSummaryStatistics()).accept(value);
    }

    private void awaitEven(ShardSimulation run, Duration atMost) {
        note("s until even", run.awaitBalanced(atMost).toMillis() / 1e3);
    }

    private void assertAtMost(double movesForEachShard, Duration gap) {
        assertThat(figures)
                .hasEntrySatisfying(
                        "moves for each shard", all -> assertThat(all.getMax()).isLessThanOrEqualTo(movesForEachShard))
                .hasEntrySatisfying(
                        "longest gap in s", all -> assertThat(all.getMax()).isLessThanOrEqualTo(gap.toMillis() / 1e3));
    }

    /** A shard of an application that only polls also waits for its last promise. */
    private static Duration levelling(NotificationMode notificationMode) {
        return notificationMode == NotificationMode.POLLS ? LEVELLING.plus(ShardSimulation.LEASE) : LEVELLING;
    }

    private static List<VirtualPod> shuffled(ShardSimulation run) {
        List<VirtualPod> pods = new ArrayList<>(run.running());
        Collections.shuffle(pods, run.nodes.random);
        return pods;
    }

    /** A new pod asks before it is ready, and then an old one stops. */
    @ParameterizedTest
    @EnumSource(NotificationMode.class)
    void rolloutOfADeploymentMovesEachShardOnce(NotificationMode notificationMode) {
        play("rollout of 3", SEEDS, 3, 16, notificationMode, run -> {
            for (VirtualPod old : shuffled(run)) {
                run.nodes.advance(run.randomMillis(5000, 20_000));
                run.start("new-" + old.localPod.pod(), 16, notificationMode);
                run.nodes.advance(run.randomMillis(50, 1000));
                old.stop();
            }
            awaitEven(run, levelling(notificationMode));
        });
        assertAtMost(1.2, NO_GAP);
    }

    /** A client that stops asks for no more shards, resigns each shard when its round ends, and only then leaves. */
    @Test
    void rolloutOfClientsThatResignTheirShardsOneByOneMovesEachShardOnce() {
        play("rollout of 3 clients", SEEDS, 3, 12, NotificationMode.FOLLOWS, run -> {
            for (VirtualPod old : shuffled(run)) {
                run.nodes.advance(run.randomMillis(5000, 20_000));
                run.start("new-" + old.localPod.pod(), 12, NotificationMode.FOLLOWS);
                run.nodes.advance(run.randomMillis(500, 1000));
                old.requestShards(false);
                old.workers.forEach(VirtualWorker::finish);
                run.nodes.advance(ofMillis(300));
                old.stop();
            }
            awaitEven(run, LEVELLING);
        });
        assertAtMost(1.2, ofSeconds(1));
    }

    /** The next pod starts on its machine at that moment, and takes the CPU. */
    @Test
    void newPodThatStallsForHalfASecondStillGetsTheShardsOfTheOldOne() {
        play("rollout with a stall", SEEDS, 3, 16, NotificationMode.FOLLOWS, run -> {
            for (VirtualPod old : shuffled(run)) {
                VirtualPod next = run.start("new-" + old.localPod.pod(), 16, NotificationMode.FOLLOWS);
                run.nodes.advance(run.randomMillis(500, 1000));
                next.process.setFrozen(true);
                old.stop();
                run.nodes.advance(ofMillis(600));
                next.process.setFrozen(false);
                run.nodes.advance(ofSeconds(2));
            }
            awaitEven(run, LEVELLING);
        });
        assertAtMost(1.2, ofMillis(700));
    }

    @ParameterizedTest
    @EnumSource(NotificationMode.class)
    void rolloutOfAStatefulSetMovesEachShardTwiceAtMost(NotificationMode notificationMode) {
        play("StatefulSet of 3", SEEDS, 3, 16, notificationMode, run -> {
            for (VirtualPod old : run.running().reversed()) {
                old.stop();
                run.await("the pod has ended", ofSeconds(11), () -> !old.process.isAlive());
                run.nodes.advance(run.randomMillis(5000, 20_000));
                run.start(old.localPod, notificationMode);
                run.nodes.advance(run.randomMillis(50, 1000));
            }
            awaitEven(run, levelling(notificationMode));
        });
        assertAtMost(2, NO_GAP);
    }

    private void scaleUp(ShardSimulation run, int count, int to, int withinMillis) {
        for (int pod = 3; pod < to; pod++) {
            run.nodes.advance(run.randomMillis(0, 2 * withinMillis / (to - 3)));
            run.start("new-" + pod, count, NotificationMode.FOLLOWS);
        }
        awaitEven(run, LEVELLING);
    }

    @Test
    void fromThreePodsToEightOnlyTheSurplusMoves() {
        play("3 to 8 pods", SEEDS, 3, 16, NotificationMode.FOLLOWS, run -> scaleUp(run, 16, 8, 5000));
        assertAtMost(10 / 16.0, NO_GAP);
    }

    @Test
    @Tag("thorough")
    void fromThreePodsToFiftyOnlyTheSurplusMoves() {
        play("3 to 50 pods", SEEDS_OF_FIFTY_PODS, 3, 64, NotificationMode.FOLLOWS, run -> scaleUp(run, 64, 50, 15_000));
        assertAtMost(58 / 64.0, NO_GAP);
    }

    /** Standbys stop too, so a shard may move several times. */
    @Test
    @Tag("thorough")
    void fromFiftyPodsToThreeWithinTwoSeconds() {
        play("50 to 3 pods", SEEDS_OF_FIFTY_PODS, 50, 64, NotificationMode.FOLLOWS, run -> {
            for (VirtualPod pod : shuffled(run).subList(3, 50)) {
                run.nodes.advance(run.randomMillis(0, 85));
                pod.stop();
            }
            awaitEven(run, LEVELLING);
        });
        assertAtMost(4, ofSeconds(1));
    }

    /** The roster does not show the last move yet. */
    @Test
    void podThatStopsRightAfterItGaveShardsAwayLeavesTheOthersEven() {
        int runs = 5 * SEEDS;
        int uneven = 0;
        for (int seed = 1; seed <= runs; seed++) {
            ShardSimulation run = new ShardSimulation(seed);
            VirtualPod first = run.start("a", 16, NotificationMode.FOLLOWS);
            run.awaitBalanced(ofSeconds(1));
            run.start("b", 16, NotificationMode.FOLLOWS);
            run.nodes.advance(run.randomMillis(0, 2000));
            run.start("c", 16, NotificationMode.FOLLOWS);
            run.awaitBalanced(LEVELLING);

            first.stop();
            run.nodes.advance(ofSeconds(1));

            uneven += run.isBalanced() ? 0 : 1;
        }
        assertThat(uneven).isZero();
    }

    @Test
    void shardsOfAPodThatCrashesHaveOwnersWithinTheLease() {
        play("1 of 3 pods crashes", SEEDS, 3, 16, NotificationMode.FOLLOWS, run -> {
            shuffled(run).getFirst().kill();
            awaitEven(run, WITHIN_THE_LEASE.plus(LEVELLING));
        });
        // Six shards at most. Three of them have a second standby, which may win and then passes them on.
        assertAtMost(9 / 16.0, WITHIN_THE_LEASE);
    }

    @Test
    void shardsOfAMachineWithTwoPodsHaveOwnersWithinTheLease() {
        play("a machine with 2 of 5 pods dies", SEEDS, 5, 16, NotificationMode.FOLLOWS, run -> {
            run.running().subList(0, 2).forEach(VirtualPod::kill);
            awaitEven(run, WITHIN_THE_LEASE.plus(LEVELLING));
        });
        assertAtMost(0.75, WITHIN_THE_LEASE);
    }

    @Test
    void applicationThatHangsLosesItsShardsAfterTenSecondsAndGetsSomeWhenItAsksAgain() {
        play("an application hangs, and returns", SEEDS, 3, 16, NotificationMode.POLLS, run -> {
            VirtualPod pod = shuffled(run).getFirst();
            pod.setHanging(true);
            run.nodes.advance(ofMillis(9990).minusNanos(run.nodes.now() - pod.lastRequestAt));
            assertThat(run.moves()).isZero();
            assertThat(pod.heldShardCount()).isBetween(5, 6);

            run.nodes.advance(NO_GAP);
            assertThat(run.running()).map(VirtualPod::heldShardCount).containsExactlyInAnyOrder(0, 8, 8);

            run.nodes.advance(ofSeconds(30));
            pod.setHanging(false);
            awaitEven(run, levelling(NotificationMode.POLLS).plusSeconds(1));
        });
        assertAtMost(11 / 16.0, NO_GAP);
    }

    @Test
    void podThatWantsNoMoreKeepsItsShardsAndGetsNoOthers() {
        play("a pod wants no more, and another stops", SEEDS, 3, 16, NotificationMode.FOLLOWS, run -> {
            List<VirtualPod> pods = shuffled(run);
            int held = pods.get(0).heldShardCount();
            pods.get(0).requestShards(false);
            run.nodes.advance(run.randomMillis(0, 1000));
            pods.get(1).stop();
            run.nodes.advance(ofSeconds(20));

            assertThat(pods).map(VirtualPod::heldShardCount).containsExactly(held, 0, 16 - held);
        });
        assertAtMost(6 / 16.0, ofMillis(300));
    }

    @Test
    void podsWithAnotherCountWaitUntilTheLastOldOneHasEnded() {
        play("16 beside 32", SEEDS, 3, 16, NotificationMode.POLLS, run -> {
            List<VirtualPod> old = run.running();
            List<VirtualPod> next =
                    List.of(run.start("a", 32, NotificationMode.POLLS), run.start("b", 32, NotificationMode.POLLS));
            old.get(0).stop();
            old.get(1).stop();
            run.nodes.advance(ofSeconds(60));
            assertThat(next)
                    .map(pod -> pod.shards.participation())
                    .containsOnly(new Participation.OtherCount("old-2", 16));
            assertThat(old.get(2).heldShardCount()).isEqualTo(16);

            if (run.nodes.random.nextBoolean()) {
                old.get(2).stop();
            } else {
                old.get(2).kill();
            }
            awaitEven(run, ofSeconds(45));
        });
    }

    @Test
    void ofTwoCountsThatStartAtOnceOneGetsAllItsShards() {
        for (int seed = 1; seed <= 10 * SEEDS; seed++) {
            ShardSimulation run = new ShardSimulation(seed);
            for (int pod = 0; pod < 2 + seed % 5; pod++) {
                run.start("pod-" + pod, pod % 2 == 0 ? 16 : 32, NotificationMode.FOLLOWS);
                run.nodes.advance(run.randomMillis(0, 1));
            }
            run.await(
                    "a pod has a shard",
                    ofSeconds(3),
                    () -> run.running().stream().anyMatch(pod -> pod.heldShardCount() > 0));
            run.awaitBalanced(LEVELLING.plusSeconds(2));
        }
    }
}
