package dev.holdfast.redlock.internal;

import java.time.LocalDate;
import java.time.ZoneId;
import java.util.concurrent.ExecutionException;
import java.util.function.LongFunction;

/**
 * Runs any number of schedules, and prints the results as a Markdown table. Start it by hand.
 *
 * <p>System properties: {@code simulation.schedules} (1,000,000), {@code simulation.first} (1, the first seed),
 * {@code simulation.threads} (2), {@code simulation.external} (false; external nodes, with each mistake in turn),
 * {@code simulation.clusters} (false; two clusters, with each scene in turn), {@code simulation.early} (false; the operator ends quarantines early).
 */
final class SimulationMain {

    private SimulationMain() {}

    public static void main(String[] args) throws InterruptedException, ExecutionException {
        long first = Long.getLong("simulation.first", 1);
        long schedules = Long.getLong("simulation.schedules", 1_000_000);
        LongFunction<Settings> settings = Boolean.getBoolean("simulation.clusters")
                ? Settings::acrossClusters
                : Boolean.getBoolean("simulation.external")
                        ? Settings::external
                        : Boolean.getBoolean("simulation.early") ? Settings::withEarlyAdmission : Settings::of;
        Campaign campaign = Campaign.run(settings, first, schedules, Integer.getInteger("simulation.threads", 2));
        System.out.println("Run on " + LocalDate.now(ZoneId.systemDefault()) + ", seeds " + first + " to "
                + (first + schedules - 1) + ":");
        System.out.println();
        System.out.println(campaign.summary());
        System.exit(campaign.failures().isEmpty() ? 0 : 1);
    }
}
