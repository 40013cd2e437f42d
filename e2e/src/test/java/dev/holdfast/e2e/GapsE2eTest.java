package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import dev.holdfast.e2e.TrialApp.Trait;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/**
 * Five events of the campaign, once each. An event fails if two pods work at once, or if the work does not resume. CI has
 * no quiet computer, so it leaves out the campaign's bounds. Half a lease bounds only the two events for which the
 * campaign allows more.
 */
@OnCluster
@TestInstance(Lifecycle.PER_CLASS)
@Tag("slice-failovers")
class GapsE2eTest {

    private static final double HALF_A_LEASE = Workers.LEASE.toSeconds() / 2.0;

    private final Site site;

    GapsE2eTest(Installation installation) {
        installation.install();
        site = new Site(installation, "gaps", Site.DEFAULT_QUARANTINE);
    }

    @AfterAll
    void end() {
        site.close();
    }

    @Test
    void workGoesOnAfterABadReleaseADeafApplicationAndAKilledSidecar() {
        Campaign campaign = new Campaign(site);
        // One at a time, because the pods of three events starve the kubelet on two cores.
        List<Outcome> outcomes = Stream.of(
                        Incidents.MISSING_IMAGE.withBounds(),
                        Incidents.IGNORES_SIGTERM.withBounds(),
                        Incidents.ignoresSigtermWithGrace(2).withBounds(Figure.BEYOND.atMost(HALF_A_LEASE)),
                        Incidents.SIDECAR_KILLED.withBounds(Figure.GAP.atMost(HALF_A_LEASE)))
                .flatMap(incident -> campaign.run(List.of(incident)).stream())
                .toList();

        assertBoundsAreKept(outcomes);
    }

    @Test
    void plantedDelayMissesTheBound() {
        Incident delayed = Incidents.MISSING_IMAGE
                .withBounds(Figure.GAP.atMost(HALF_A_LEASE))
                .withTraits(Trait.INJECTED_LOCK_DELAY);

        List<Outcome> outcomes = new Campaign(site).run(List.of(delayed));

        assertThat(outcomes.getFirst().failureMessages())
                .singleElement(STRING)
                .matches("missing-image, Holdfast: \\d+ ms instead of gap ≤ 5 s");
    }

    @Test
    @EnabledIfEnvironmentVariable(
            named = MachinesE2eTest.COMMAND,
            matches = ".+",
            disabledReason = "needs three machines; run e2e/gate as root")
    void rolloutIsMeasuredForHoldfastAndClientGo() {
        ElectorApp.build();

        List<Outcome> outcomes = new Campaign(site).run(List.of(ComparedIncidents.ROLLOUT.withBounds()));

        assertBoundsAreKept(outcomes);
        assertThat(outcomes).extracting(Outcome::competitor).isEqualTo(Competitor.COMPARED);
        assertThat(outcomes).allMatch(outcome -> outcome.figures().containsKey(Figure.GAP));
    }

    private void assertBoundsAreKept(List<Outcome> outcomes) {
        CampaignReport report = new CampaignReport();
        report.add(outcomes, site.describe());
        System.out.println(report);
        assertThat(outcomes).flatMap(Outcome::failureMessages).isEmpty();
    }
}
