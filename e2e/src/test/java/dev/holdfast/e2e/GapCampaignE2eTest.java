package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.holdfast.e2e.TrialApp.Trait;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Measures for how long nobody works after each event. e2e/campaign explains the properties. */
@OnCluster
@Tag("campaign")
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/campaign as root")
@TestInstance(Lifecycle.PER_CLASS)
class GapCampaignE2eTest {

    private final List<String> events = Stream.concat(ComparedIncidents.all().stream(), Incidents.all().stream())
            .flatMap(List::stream)
            .map(Incident::id)
            .distinct()
            .toList();
    private final List<String> chosen = choose(System.getProperty("campaign.events", ""));
    private final boolean plantsDelay = Boolean.getBoolean("campaign.plantDelay");
    private final CampaignReport report = new CampaignReport();
    private final Installation installation;
    private @Nullable Site site;

    GapCampaignE2eTest(Installation installation) {
        this.installation = installation;
    }

    /** @param ids separated by commas; empty for all */
    private List<String> choose(String ids) {
        List<String> wanted = ids.isEmpty() ? events : List.of(ids.split(",", -1));
        assertThat(wanted).as("campaign.events").isSubsetOf(events);
        return wanted;
    }

    private boolean isChosen(Incident incident) {
        return chosen.contains(incident.id());
    }

    @TestFactory
    Stream<DynamicTest> somebodyWorksSoonAfterEachEventBesideClientGo() {
        if (ComparedIncidents.all().stream().flatMap(List::stream).anyMatch(this::isChosen)) {
            ElectorApp.build(); // This takes minutes on a new machine.
        }
        return rounds(ComparedIncidents.all(), Map.of(), Site.DEFAULT_QUARANTINE);
    }

    /** These events need no short quarantine, and a lower limit shortens the time between them. */
    @TestFactory
    Stream<DynamicTest> somebodyWorksSoonAfterEachEventAndNeverTwo() {
        return rounds(
                Incidents.all(),
                Map.of("clusterNodeSet.maxLeaseDuration", Workers.LEASE.toSeconds() + "s"),
                Workers.LEASE);
    }

    private Stream<DynamicTest> rounds(List<List<Incident>> all, Map<String, String> values, Duration quarantine) {
        List<List<Incident>> lists = all.stream()
                .map(together -> together.stream()
                        .filter(this::isChosen)
                        .map(incident -> plantsDelay ? incident.withTraits(Trait.INJECTED_LOCK_DELAY) : incident)
                        .toList())
                .filter(together -> !together.isEmpty())
                .toList();
        if (lists.isEmpty()) {
            return Stream.of();
        }
        installation.reinstall(values);
        Site fresh = new Site(installation, "campaign", quarantine);
        site = fresh;
        return IntStream.rangeClosed(1, Integer.parseInt(System.getProperty("campaign.runs", "3")))
                .boxed()
                .flatMap(round -> lists.stream()
                        .map(incidents -> dynamicTest(incidents + " in round " + round, () -> run(fresh, incidents))));
    }

    private void run(Site where, List<Incident> incidents) throws IOException {
        Instant began = Instant.now();
        List<Outcome> outcomes = new Campaign(where).run(incidents);
        report.add(outcomes, where.describe());
        report.write(
                Project.ROOT
                        .resolve(System.getProperty("campaign.reports", "e2e/target"))
                        .resolve(plantsDelay ? "planted.tsv" : "gaps.tsv"),
                events);
        List<String> complaints = outcomes.stream()
                .flatMap(outcome -> outcome.failureMessages().stream())
                .toList();
        System.out.printf(
                "%s took %d s %s%n",
                incidents, Duration.between(began, Instant.now()).toSeconds(), complaints);
        assertThat(complaints).isEmpty();
    }

    @AfterEach
    void end() {
        if (site != null) {
            site.close();
            site = null;
            installation.uninstall();
        }
    }

    @AfterAll
    void printResults() {
        System.out.println(report);
    }
}
