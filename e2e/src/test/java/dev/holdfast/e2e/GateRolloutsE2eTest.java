package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Rolls out a Deployment whose only Ready pod is the holder. Shows which settings complete and which get stuck, and
 * what Helm and kubectl say.
 */
@OnCluster
@Tag("slice-rollouts")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class GateRolloutsE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration PROGRESS_DEADLINE = Duration.ofSeconds(15);

    /** A rollout that is not stuck takes less time, even on a busy machine. */
    private static final Duration STUCK_AFTER = Duration.ofSeconds(12);

    private static final String MAX_UNAVAILABLE = "strategy.rollingUpdate.maxUnavailable";
    private static final String NAME = "vault";

    private final AvailabilityCases cases = new AvailabilityCases("gate");
    private final Installation installation;
    private final Kube kube;
    private final RolloutStatus rollout;
    private Workload workload;
    private int revision = 1;

    GateRolloutsE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("gates");
        rollout = RolloutStatus.of(kube, installation.kubeconfig());
    }

    @BeforeAll
    void install() {
        installation.install();
        workload = Workload.withGate(kube, NAME)
                .with("progressDeadlineSeconds", PROGRESS_DEADLINE.toSeconds())
                .with(MAX_UNAVAILABLE, "100%");
        workload.upgrade(installation.kubeconfig(), PATIENCE);
        workload.awaitRollout(3, 1);
    }

    @AfterAll
    void printResults() {
        System.out.printf("%nreadinessGate Holder; lease %s%n%s", Workload.LEASE, cases);
        kube.deleteNamespaceAsync();
    }

    /** Helm waits for {@code replicas - maxUnavailable} ready pods, which is none here. */
    @Test
    @Order(1)
    void rolloutCompletesWithMaxUnavailable100Percent() {
        cases.runAndCheck("maxUnavailable 100%, helm upgrade --wait", workload, this::roll);

        awaitOneReady();
    }

    @Test
    @Order(2)
    void rolloutStatusFailsAlthoughTheRolloutIsComplete() {
        CommandResult result = rollout.of(NAME, PROGRESS_DEADLINE.multipliedBy(2));

        assertThat(result).matches(it -> !it.succeeded());
        assertThat(result.output()).containsAnyOf("exceeded its progress deadline", "timed out waiting");
        assertThat(workload.ofRevision(revision)).hasSize(3);
        assertThat(workload.readyPods()).hasSize(1);
    }

    @Test
    @Order(3)
    void rolloutCompletesWithMaxUnavailableOneBelowReplicas() {
        workload = workload.with(MAX_UNAVAILABLE, 2);

        cases.runAndCheck("maxUnavailable 2 of 3, helm upgrade --wait", workload, this::roll);

        awaitOneReady();
    }

    @Test
    @Order(4)
    void rolloutWithDefaultSettingsGetsStuckUntilTheyAreCorrected() {
        workload = workload.with(MAX_UNAVAILABLE, "25%").with("revision", revision + 1);

        cases.runAndCheck("default settings, for " + STUCK_AFTER.toSeconds() + " s", workload, () -> {
            assertThatThrownBy(() -> workload.upgrade(installation.kubeconfig(), STUCK_AFTER))
                    .hasMessageContaining("deadline");
            // After the hand-over to the new pod, the Deployment deletes one old pod before it creates another.
            await("a surge of one pod")
                    .atMost(PATIENCE)
                    .until(() -> workload.pods().size() == 4);
            assertThat(workload.ofRevision(revision)).isNotEmpty();
            assertThat(workload.holders()).hasSize(1);
        });

        workload = workload.with(MAX_UNAVAILABLE, "100%");
        cases.runAndCheck("the same, corrected to maxUnavailable 100%", workload, this::roll);
        awaitOneReady();
    }

    @Test
    @Order(5)
    void scalingDownKeepsTheHolderToTheLast() {
        List<String> holder = workload.holders();

        cases.runAndCheck("scale from three to one", workload, () -> {
            scale(1);
            workload.awaitRollout(1, revision);
        });
        assertThat(workload.readyPods()).isEqualTo(holder);

        cases.runAndCheck("scale to zero, and to three when no pod is left", workload, () -> {
            scale(0);
            await("no pods and no holder")
                    .atMost(PATIENCE)
                    .until(() -> kube.pods("app", NAME).isEmpty()
                            && workload.lock().at("/status/holder").isMissingNode());
            scale(3);
            workload.awaitRollout(3, revision);
        });
        awaitOneReady();
    }

    /** A disruption budget counts followers as unhealthy, so the holder is its only healthy pod. */
    @Test
    @Order(6)
    void disruptionBudgetProtectsTheHolderUntilItResigns() {
        cases.runAndCheck("drain: budgets refuse the holder until it resigns", workload, () -> {
            String holder = workload.holders().getFirst();
            List<String> followers = new ArrayList<>(workload.ofRevision(revision));
            followers.remove(holder);
            try (Drain drain = Drain.of(kube)) {
                drain.createDisruptionBudget(NAME, "maxUnavailable: 1");
                assertThat(drain.evict(holder)).isFalse();
                assertThat(followers).noneMatch(drain::evict);

                drain.createDisruptionBudget(NAME, "minAvailable: 1");
                assertThat(drain.evict(holder)).isFalse();
                followers.forEach(drain::evictEventually);
                workload.awaitRollout(3, revision);
                assertThat(drain.evict(holder)).isFalse();

                workload.resign(holder, "{\"standDown\":\"30s\"}");
                drain.evictEventually(holder);
                workload.awaitRollout(3, revision);
            }
        });
        awaitOneReady();
    }

    private void roll() {
        revision++;
        workload = workload.with("revision", revision);
        workload.upgrade(installation.kubeconfig(), PATIENCE);
        workload.awaitRollout(3, revision);
    }

    private void awaitOneReady() {
        await("one ready pod, the holder")
                .atMost(PATIENCE)
                .until(() -> workload.readyPods().size() == 1
                        && workload.readyPods().equals(workload.holders())
                        && workload.readyPods().equals(workload.podsWithHolderLabel()));
    }

    private void scale(int replicas) {
        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName(NAME)
                .scale(replicas);
    }
}
