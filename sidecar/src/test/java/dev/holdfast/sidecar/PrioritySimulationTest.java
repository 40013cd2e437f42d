package dev.holdfast.sidecar;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.sidecar.PrioritySimulation.Rule;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code -Dsimulation.schedules=…} sets the number of schedules. */
class PrioritySimulationTest {

    private static final int SCHEDULES = Integer.getInteger("simulation.schedules", SampleSize.of(30, 3_000));

    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    void rulesHoldInEverySchedule(int holders) {
        LongStream.rangeClosed(1, SCHEDULES)
                .forEach(seed -> assertThat(new PrioritySimulation(seed, holders, _ -> {}).run())
                        .as("seed %d", seed)
                        .isEmpty());
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 3})
    void lockThatStaysWithAnIdlePodIsFound(int holders) {
        assertThat(brokenRules(holders, pod -> pod.priority.setEventThatEndsIdlePriority(Optional.empty())))
                .containsOnly(Rule.IDLE_HOLDER_YIELDS, Rule.WAITING_POD_GOES_FIRST);
    }

    @Test
    void holderThatYieldsToAnyBetterPriorityIsFound() {
        assertThat(brokenRules(
                        1,
                        pod -> pod.election.observe(
                                _ -> pod.process.after(20_000_000_000L, pod.election::yieldToHigherPriority))))
                .contains(Rule.OTHERS_KEEP_THE_LOCK);
    }

    private static Stream<Rule> brokenRules(int holders, Consumer<SimulatedPod> fault) {
        return LongStream.rangeClosed(1, 10)
                .boxed()
                .flatMap(seed -> new PrioritySimulation(seed, holders, fault).run().keySet().stream());
    }
}
