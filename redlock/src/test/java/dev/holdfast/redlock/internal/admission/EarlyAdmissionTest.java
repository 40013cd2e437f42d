package dev.holdfast.redlock.internal.admission;

import static java.time.Duration.ZERO;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.internal.Campaign;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.SampleSize;
import dev.holdfast.redlock.internal.Settings;
import dev.holdfast.redlock.internal.SimOperator;
import dev.holdfast.redlock.internal.Simulation;
import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.TotalLossSchedules;
import dev.holdfast.redlock.internal.Violation;
import dev.holdfast.redlock.internal.VirtualNodes;
import dev.holdfast.redlock.internal.VirtualProcess;
import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** The operator ends quarantines early. The schedules take the properties of {@code SimulationTest}. */
class EarlyAdmissionTest {

    private static final Duration LONGEST = ofSeconds(60);

    @Test
    void invariantsHoldInEverySchedule() throws InterruptedException, ExecutionException {
        Campaign campaign = Campaign.run(
                Settings::withEarlyAdmission,
                Long.getLong("simulation.first", 1),
                Long.getLong("simulation.schedules", SampleSize.of(12, 200, 4000)),
                2);

        System.out.println(campaign.summary());
        assertThat(campaign.failures()).as("%s", campaign.summary()).isEmpty();
        assertThat(campaign.statistics().get(Count.EARLY_ADMISSIONS))
                .as(Count.EARLY_ADMISSIONS.text)
                .isPositive();
    }

    @Test
    void oneSchedule() {
        Simulation simulation = Simulation.of(Settings.withEarlyAdmission(Long.getLong("simulation.seed", 1)));
        simulation.run();
        assertThat(simulation.statistics.get(Count.EVENTS)).isPositive();
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("thorough")
    void simulationFindsAFaultOfTheOperator(SimOperator.Fault fault) {
        long seed = LongStream.rangeClosed(1, 2000)
                .map(each -> 6 * each)
                .filter(each -> fails(each, fault))
                .findFirst()
                .orElseThrow();

        System.out.println(fault + " is found by seed " + seed);
        assertThat(fails(seed, SimOperator.Fault.NONE)).isFalse();
    }

    private static boolean fails(long seed, SimOperator.Fault fault) {
        Simulation simulation = Simulation.of(Settings.withEarlyAdmission(seed));
        simulation.operator.fault = fault;
        try {
            simulation.run();
            return false;
        } catch (Violation _) {
            return true;
        }
    }

    /** Random schedules rarely lose a majority just after a holder with a long delay has vanished. */
    @ParameterizedTest
    @CsvSource({"30, true", "10, false"})
    void lockDelayOutlastsALossOnlyIfTheBoundIncludesIt(int bound, boolean isKept) {
        Lock lock = new Lock("a", ofSeconds(10), ofSeconds(20), Optional.empty(), 1, true);
        VirtualNodes nodes = new VirtualNodes(1);
        VirtualProcess holder = new VirtualProcess(nodes);
        List<Acquisition> results = new ArrayList<>();
        nodes.operator(LONGEST, ofSeconds(bound));
        nodes.client("holder", LONGEST, holder)
                .contend(lock, Contender.FOREVER, results::add)
                .start();
        nodes.advance(ofSeconds(1));
        holder.kill();
        IntStream.range(0, 3).forEach(node -> nodes.restart(node, ZERO));
        nodes.client("next", LONGEST, new VirtualProcess(nodes))
                .contend(lock, Contender.FOREVER, results::add)
                .start();

        nodes.advance(ofSeconds(29));
        assertThat(results).hasSize(isKept ? 1 : 2);
        nodes.advance(ofSeconds(10));
        assertThat(results).hasSize(2);
    }

    /** The guarantees name this limit. */
    @Test
    void afterTwoTotalLossesWallClocksMustAgreeWithinTheShortenedQuarantine() {
        assertThat(TotalLossSchedules.run(SafetyRules.DEFAULT, ZERO, ofSeconds(10)))
                .isNull();
        assertThat(TotalLossSchedules.run(SafetyRules.DEFAULT, ZERO, ofSeconds(20)))
                .startsWith("I4");
    }

    /** The shortest quarantine of these schedules is ten seconds. */
    @Test
    void tokensRiseThroughRepeatedLossesWhileWallClocksAgreeWithinTheShortenedQuarantine() {
        List<Long> seeds =
                LongStream.rangeClosed(1, SampleSize.of(100, 2000)).boxed().toList();

        assertThat(seeds)
                .allSatisfy(seed -> assertThat(TotalLossSchedules.runRandom(seed, ofSeconds(10)))
                        .isNull());
        assertThat(seeds).anyMatch(seed -> TotalLossSchedules.runRandom(seed, ofSeconds(20)) != null);
    }

    @ParameterizedTest
    @CsvSource({"10, 0, 11", "10, 1000, 22", "60, 0, 64", "60, 1000, 127"})
    void quorumVotesWhenItIsExpected(int bound, int secondIsDownFor, int seconds) {
        VirtualNodes nodes = new VirtualNodes(1);
        nodes.restart(0, ZERO);
        nodes.restart(1, ofSeconds(secondIsDownFor));
        InternalRedlock operator = nodes.operator(LONGEST, ofSeconds(bound));
        Instant lostAt = operator.wallTime();
        nodes.advance(ofSeconds(2));
        Instant expected = operator.quorumExpectedAt().orElseThrow();

        while (operator.nodeStatus().getFirst().state() != State.VOTING) {
            nodes.advance(Duration.ofMillis(50));
        }

        assertThat(expected).isCloseTo(operator.wallTime(), within(1200, ChronoUnit.MILLIS));
        assertThat(Duration.between(lostAt, operator.wallTime()))
                .isBetween(ofSeconds(seconds - 2), ofSeconds(seconds + 1));
        assertThat(operator.quorumExpectedAt()).isEmpty();
    }
}
