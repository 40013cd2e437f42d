package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Measures for how long nobody works after each of the {@link Incidents}. e2e/campaign explains the properties. */
@OnCluster
@Tag("campaign")
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/campaign as root")
@TestInstance(Lifecycle.PER_CLASS)
class GapCampaignE2eTest {

    private final List<List<Incident>> chosen = choose(System.getProperty("campaign.events", ""));
    private final Installation installation;
    private final Site site;
    private final CampaignReport report;

    GapCampaignE2eTest(Installation installation) {
        this.installation = installation;
        installation.reinstall(Map.of("clusterNodeSet.maxLeaseDuration", Site.QUARANTINE.toSeconds() + "s"));
        site = new Site(installation, "campaign");
        report = new CampaignReport("Measured on " + LocalDate.now(ZoneOffset.UTC) + " with " + site.describe());
    }

    /** @param ids separated by commas; empty for all */
    private static List<List<Incident>> choose(String ids) {
        List<String> wanted = ids.isEmpty() ? List.of() : List.of(ids.split(",", -1));
        assertThat(wanted)
                .as("campaign.events")
                .isSubsetOf(Incidents.all().stream()
                        .flatMap(List::stream)
                        .map(Incident::id)
                        .toList());
        return Incidents.all().stream()
                .map(together -> together.stream()
                        .filter(incident -> wanted.isEmpty() || wanted.contains(incident.id()))
                        .toList())
                .filter(together -> !together.isEmpty())
                .toList();
    }

    @TestFactory
    Stream<DynamicTest> somebodyWorksSoonAfterEachEventAndNeverTwo() {
        return IntStream.rangeClosed(1, Integer.parseInt(System.getProperty("campaign.runs", "3")))
                .boxed()
                .flatMap(round -> chosen.stream()
                        .map(incidents -> dynamicTest(incidents + " in round " + round, () -> run(incidents))));
    }

    private void run(List<Incident> incidents) throws IOException {
        Instant began = Instant.now();
        List<Outcome> outcomes = new Campaign(site).run(incidents);
        report.add(outcomes);
        report.write(Project.ROOT.resolve(System.getProperty("campaign.reports", "e2e/target")));
        List<String> complaints = outcomes.stream()
                .flatMap(outcome -> outcome.complaints().stream())
                .toList();
        System.out.printf(
                "%s took %d s %s%n",
                incidents, Duration.between(began, Instant.now()).toSeconds(), complaints);
        assertThat(complaints).isEmpty();
    }

    @AfterAll
    void printResults() {
        System.out.println(report.table());
        site.close();
        installation.uninstall();
    }
}
