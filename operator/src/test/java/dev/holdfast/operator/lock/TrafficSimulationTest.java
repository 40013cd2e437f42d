package dev.holdfast.operator.lock;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.lock.FaultSchedule.Exposure;
import dev.holdfast.operator.lock.FaultSchedule.Fault;
import dev.holdfast.operator.lock.FaultSchedule.Kind;
import dev.holdfast.operator.lock.FaultSchedule.Target;
import dev.holdfast.operator.lock.TrafficInvariants.Invariant;
import dev.holdfast.operator.lock.TrafficSimulation.Result;
import dev.holdfast.redlock.internal.SampleSize;
import java.util.List;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs {@link TrafficSimulation}. A failure prints its seed, which {@code -Dsimulation.seed} runs alone. */
class TrafficSimulationTest {

    private static final int CRASH_AT = 70;

    @Test
    void invariantsHoldInEverySchedule() {
        Long seed = Long.getLong("simulation.seed");
        LongStream seeds = seed == null
                ? LongStream.range(0, Long.getLong("simulation.schedules", SampleSize.of(30, 100, 3000)))
                : LongStream.of(seed);

        seeds.forEach(it -> passes(FaultSchedule.of(it)));
    }

    /** To save time, it runs only the schedules with a fault that the bug needs. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            READS_FROM_CACHE      | STALE_WATCH            | HEALTHY_HOLDER_STAYS
            MARKS_SILENT_HOLDER   | STALE_WATCH            | HEALTHY_HOLDER_STAYS
            MARKS_SILENT_HOLDER   | POD_WITHOUT_API_SERVER | HEALTHY_HOLDER_STAYS
            WAITS_FOR_ALL_WATCHES | BROKEN_WATCH           | TRAFFIC_FOLLOWS
            NO_ROUTE_BY_REDIS     | POD_WITHOUT_API_SERVER | TRAFFIC_FOLLOWS
            """)
    void schedulesFindAPlantedBug(PlantedBug bug, Kind needed, Invariant broken) {
        Stream<FaultSchedule> finding = LongStream.range(0, 6000)
                .mapToObj(FaultSchedule::of)
                .filter(schedule -> schedule.faults().stream().anyMatch(fault -> fault.kind() == needed))
                .filter(schedule -> TrafficSimulation.run(schedule, bug)
                        .violation()
                        .filter(violation -> violation.invariant() == broken)
                        .isPresent());

        passes(finding.findFirst().orElseThrow(() -> new AssertionError("no schedule finds " + bug)));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            # fault                | resource | seconds from the crash until the Service follows
            STALE_WATCH            | pods     | 45
            BROKEN_WATCH           | secrets  | 12
            POD_WITHOUT_API_SERVER | ''       | 30
            """)
    void serviceFollowsOneFailoverDuringAFault(Kind kind, String resource, int seconds) {
        Fault fault = Fault.lasting(kind, Target.ALL, CRASH_AT - 10, resource);
        Fault crash = Fault.lasting(Kind.CRASHED_POD, Target.ACTIVE, CRASH_AT);
        for (long seed = 0; seed < 10; seed++) {
            Result result = passes(new FaultSchedule(seed, Exposure.SERVICE, 1, 3, 10, List.of(fault, crash)));

            assertThat(result.terms()).as("%s", result).isEqualTo(2);
            assertThat(result.lastProblemAt()).as("%s", result).isLessThanOrEqualTo(CRASH_AT + seconds);
        }
    }

    @Test
    void lockStaysWhenAllKubernetesNodesReturnTogether() {
        Fault outage = new Fault(Kind.CUT_OFF_NODE, Target.ALL, List.of(), 30, 130);
        for (long seed = 0; seed < 10; seed++) {
            Result result = passes(new FaultSchedule(seed, Exposure.SERVICE, 1, 3, 10, List.of(outage)));

            assertThat(result.terms()).as("%s", result).isEqualTo(1);
        }
    }

    @Test
    void gatedStandbyOnALostKubernetesNodeIsNotNamedAsSuccessor() {
        List<Fault> faults = List.of(
                Fault.lasting(Kind.CUT_OFF_NODE, Target.STANDBY, 10),
                Fault.lasting(Kind.UNREADY_POD, Target.ACTIVE, 70));

        Result result = passes(new FaultSchedule(0, Exposure.GATE, 1, 2, 10, faults));

        assertThat(result.terms()).as("%s", result).isEqualTo(1);
    }

    private static Result passes(FaultSchedule schedule) {
        Result result = TrafficSimulation.run(schedule, PlantedBug.NONE);
        assertThat(result.violation()).as("%s", result).isEmpty();
        return result;
    }
}
