package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.Statistics.Count;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;

/** Random schedules of two clusters. It takes the same properties as {@link SimulationTest}. */
class ClusterSimulationTest {

    private static final int THREADS = 2;

    /** Each {@link MultiClusterScenario} also ends in its schedule, and the locks must then be held again. */
    @Test
    void noSceneOfTwoClustersGivesTwoHolders() throws InterruptedException, ExecutionException {
        Campaign campaign = Campaign.run(
                Settings::acrossClusters,
                Long.getLong("simulation.first", 1),
                Long.getLong("simulation.schedules", SampleSize.of(14, 70, 70)),
                THREADS);
        System.out.println(campaign.summary());
        assertThat(campaign.failures()).as("%s", campaign.summary()).isEmpty();
        assertThat(Count.MULTI_CLUSTER_COUNTS)
                .allMatch(count -> campaign.statistics().get(count) > 0, "happens");
        assertThat(campaign.statistics().get(Count.RULE_A))
                .as("durable nodes that came back")
                .isPositive();
    }

    @Test
    void oneSchedule() {
        Simulation simulation = Simulation.of(Settings.acrossClusters(Long.getLong("simulation.seed", 1)));
        simulation.run();
        assertThat(simulation.statistics.get(Count.EVENTS)).isPositive();
    }
}
