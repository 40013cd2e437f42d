package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import dev.holdfast.redlock.internal.Statistics.Count;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the engine through random schedules of faults, and checks the protocol's invariants after each event.
 *
 * <p>{@code -Dsimulation.seed=…} replays one schedule. {@code -Dsimulation.log=true} prints the requests to its nodes.
 * {@code -Dsimulation.schedules=…} sets the number of schedules, and {@code -Dsimulation.first=…} the first seed, so
 * that a long run can be split.
 */
class SimulationTest {

    private static final int THREADS = 2;
    private static final List<Count> ON_EXTERNAL_NODES = List.of(Count.MOVES, Count.FAILOVERS, Count.EXPELLED);

    @Test
    void invariantsHoldInEverySchedule() throws InterruptedException, ExecutionException {
        Campaign campaign = Campaign.run(
                Settings::of,
                Long.getLong("simulation.first", 1),
                Long.getLong("simulation.schedules", SampleSize.of(80, 800, 4000)),
                THREADS);
        System.out.println(campaign.summary());
        assertThat(campaign.failures()).as("%s", campaign.summary()).isEmpty();
        assertThat(Count.values())
                .filteredOn(count -> !Count.MULTI_CLUSTER_COUNTS.contains(count)
                        && !ON_EXTERNAL_NODES.contains(count)
                        && count != Count.EARLY_ADMISSIONS)
                .allMatch(count -> campaign.statistics().get(count) > 0, "happens");
    }

    /** Each mistake also ends in its schedule, and the locks must then be held again. */
    @Test
    void noMistakeWithExternalNodesGivesTwoHolders() throws InterruptedException, ExecutionException {
        Campaign campaign = Campaign.run(
                Settings::external,
                Long.getLong("simulation.first", 1),
                Long.getLong("simulation.schedules", SampleSize.of(21, 150, 700)),
                THREADS);
        System.out.println(campaign.summary());
        assertThat(campaign.failures()).as("%s", campaign.summary()).isEmpty();
        assertThat(ON_EXTERNAL_NODES).allMatch(count -> campaign.statistics().get(count) > 0, "happens");
    }

    /**
     * Waiters woke each other through nodes without a vote; a server was expelled while another one restarted; one of
     * five nodes missed an admission, and two others then lost their memory. A change of the engine gives these seeds
     * other schedules, so {@code MembershipTest} also has each case.
     */
    @ParameterizedTest
    @ValueSource(longs = {19_145, 19_859, 20_559})
    void rareScheduleOnExternalNodes(long seed) {
        assertThatNoException().isThrownBy(Simulation.of(Settings.external(seed))::run);
    }

    @Test
    void oneScheduleOnExternalNodes() {
        Simulation simulation = Simulation.of(Settings.external(Long.getLong("simulation.seed", 1)));
        simulation.run();
        assertThat(simulation.statistics.get(Count.EVENTS)).isPositive();
    }

    @Test
    void oneSchedule() {
        Simulation simulation = Simulation.of(Long.getLong("simulation.seed", 1));
        simulation.run();
        assertThat(simulation.statistics.get(Count.EVENTS)).isPositive();
    }

    @Test
    void sameSeedGivesTheSameSchedule() {
        for (long seed = 1; seed <= SampleSize.of(8, 40, 40); seed++) {
            Simulation once = Simulation.of(seed);
            once.run();
            Simulation again = Simulation.of(seed);
            again.run();
            assertThat(again.trace()).as("seed %d", seed).isEqualTo(once.trace());
        }
    }
}
