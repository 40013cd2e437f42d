package dev.holdfast.redlock.internal.shards;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.redlock.internal.shards.VirtualPod.NotificationMode;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Changes the number of shards under running pods. {@link ShardSimulation} fails if work runs under two numbers. */
class ShardResizeSimulationTest {
    private static final int SCHEDULES = Integer.getInteger("shards.schedules", SampleSize.of(20, 250));

    @Test
    void podsGetTheNewNumberWhicheverStepTheOperatorDiesAtAndWhicheverPodIsCutOff() {
        for (int seed = 0; seed < SCHEDULES; seed++) {
            ShardSimulation run = new ShardSimulation(seed);
            Random random = run.nodes.random;
            VirtualOperator operator = start(run, 8);
            operator.crashAfterSteps.add(List.of(VirtualOperator.Step.values()).get(seed % 5));
            VirtualPod victim = run.running().getFirst();
            Consumer<Boolean> unseen = isOn -> {
                if (isOn) {
                    operator.podsWithoutUpdates.add(victim);
                } else {
                    operator.podsWithoutUpdates.remove(victim);
                }
            };
            Consumer<Boolean> fault = List.<Consumer<Boolean>>of(
                            victim.process::setCutOff,
                            unseen,
                            unseen.andThen(victim.process::setCutOff),
                            unseen.andThen(victim.process::setFrozen))
                    .get(seed % 4);

            operator.desiredShards = random.nextBoolean() ? 3 : 16;
            run.nodes.advance(run.randomMillis(0, random.nextBoolean() ? 1000 : 20_000));
            fault.accept(true);
            Duration down = run.randomMillis(0, 8000);
            IntStream.range(0, 3).filter(_ -> random.nextInt(3) == 0).forEach(node -> run.nodes.restart(node, down));
            run.nodes.advance(run.randomMillis(0, 90_000));
            operator.desiredShards = random.nextInt(4) == 0 ? random.nextInt(2, 10) : operator.desiredShards;
            fault.accept(false);

            awaitNewNumber(run, operator, ofMinutes(2).plus(ShardSimulation.MAX_LEASE_DURATION));
            assertThat(run.running()).hasSize(3);
        }
    }

    @Test
    void sidecarThatIgnoresChangesKeepsTheOldNumberInForceWithoutAPause() {
        ShardSimulation run = new ShardSimulation(1);
        VirtualOperator operator = start(run, 8);
        VirtualPod stale = run.running().getFirst();
        operator.podsThatIgnoreChanges.add(stale);
        run.resetMeasurements();

        operator.desiredShards = 16;
        run.nodes.advance(ofMinutes(2));

        assertThat(operator.shards()).isEqualTo(8);
        assertThat(run.moves()).isZero();
        stale.stop();
        awaitNewNumber(run, operator, ofMinutes(1));
    }

    @Test
    void sidecarThatTheOperatorMissesKeepsTheOthersOutUntilItEnds() {
        ShardSimulation run = new ShardSimulation(1);
        VirtualOperator operator = start(run, 8);
        VirtualPod stale = run.running().getFirst();
        operator.podsWithoutUpdates.add(stale);

        operator.desiredShards = 16;
        run.nodes.advance(ofMinutes(2));

        assertThat(operator.shards()).isEqualTo(16);
        assertThat(run.running()).map(VirtualPod::heldShardCount).containsExactly(8, 0, 0);
        stale.kill();
        awaitNewNumber(run, operator, ofMinutes(1));
    }

    private static VirtualOperator start(ShardSimulation run, int shards) {
        List.of("a", "b", "c")
                .forEach(name -> run.start(
                        name,
                        shards,
                        run.nodes.random.nextBoolean() ? NotificationMode.FOLLOWS : NotificationMode.POLLS));
        run.awaitBalanced(ofSeconds(30));
        return new VirtualOperator(run, shards);
    }

    private static void awaitNewNumber(ShardSimulation run, VirtualOperator operator, Duration atMost) {
        run.await(
                "all pods share the new number",
                atMost,
                () -> run.isBalanced()
                        && run.running().stream().allMatch(pod -> pod.shardCount() == operator.desiredShards));
    }
}
