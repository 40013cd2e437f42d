package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.election.ElectionFault;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Real elections in the schedules of {@link SimulationTest}. It takes the same properties. */
class LeaderSimulationTest {

    @Test
    void invariantsHoldInEverySchedule() throws InterruptedException, ExecutionException {
        Campaign campaign = Campaign.run(
                Settings::withElections,
                Long.getLong("simulation.first", 1),
                Long.getLong("simulation.schedules", SampleSize.of(15, 400, 4000)),
                2);

        System.out.println(campaign.summary());
        assertThat(campaign.failures()).as("%s", campaign.summary()).isEmpty();
        assertThat(List.of(Count.RELEASES, Count.HANDOVERS, Count.LEASES_LOST, Count.RESUMED, Count.RESUMED_HANDOVERS))
                .allMatch(count -> campaign.statistics().get(count) > 0, "happens");
    }

    /** The test above runs the same seeds without a fault. */
    @ParameterizedTest
    @CsvSource({"RELEASES_BEFORE_LISTENERS_END, I15", "CAMPAIGNS_BEFORE_RELEASE_ENDS, I16", "IGNORES_HAND_OVER, I17"})
    void simulationFindsAFaultThatIsPlantedInTheElection(ElectionFault fault, Invariant broken)
            throws InterruptedException, ExecutionException {
        List<String> failures = Campaign.run(seed -> Settings.withElections(seed, fault), 1, 10, 1)
                .failures();

        System.out.println(fault + " is found in " + failures.size() + " of 10 schedules");
        assertThat(failures).isNotEmpty().allMatch(failure -> failure.startsWith(broken.toString()));
    }

    @Test
    void oneSchedule() {
        Simulation simulation = Simulation.of(Settings.withElections(Long.getLong("simulation.seed", 1)));
        simulation.run();
        assertThat(simulation.statistics.get(Count.EVENTS)).isPositive();
    }
}
