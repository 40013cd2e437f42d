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
 * Five events of the campaign, once each. CI has no quiet computer, so these bounds only tell a release of the lock from
 * the end of a validity, which takes over half a lease.
 */
@OnCluster
@TestInstance(Lifecycle.PER_CLASS)
@Tag("slice-failovers")
class GapsE2eTest {

    private static final double HALF_A_LEASE = Workers.LEASE.toSeconds() / 2.0;

    private static final Incident MISSING_IMAGE = Incidents.MISSING_IMAGE.withBounds(Figure.GAP.atMost(HALF_A_LEASE));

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
        // One at a time, because these gaps wait for the kubelet. The pods of three events starve it on two cores.
        List<Outcome> outcomes = Stream.of(
                        MISSING_IMAGE,
                        Incidents.IGNORES_SIGTERM.withBounds(Figure.BEYOND.atMost(HALF_A_LEASE)),
                        Incidents.ignoresSigtermWithGrace(2).withBounds(Figure.BEYOND.atMost(HALF_A_LEASE)),
                        Incidents.SIDECAR_KILLED.withBounds(Figure.GAP.atMost(HALF_A_LEASE)))
                .flatMap(incident -> campaign.run(List.of(incident)).stream())
                .toList();

        assertBoundsAreKept(outcomes);
    }

    @Test
    void plantedDelayMissesTheBound() {
        List<Outcome> outcomes = new Campaign(site).run(List.of(MISSING_IMAGE.withTraits(Trait.INJECTED_LOCK_DELAY)));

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

        List<Outcome> outcomes =
                new Campaign(site).run(List.of(ComparedIncidents.ROLLOUT.withBounds(Figure.GAP.atMost(HALF_A_LEASE))));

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
