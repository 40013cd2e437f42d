package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandResult;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Rolls out, scales and drains a Deployment that uses the lock's Service. All pods are Ready, so the default settings
 * work.
 */
@OnCluster
@Tag("slice-rollouts")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class RolloutsE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final String NAME = "till";

    private final AvailabilityCases cases = new AvailabilityCases("service");
    private final Installation installation;
    private final Kube kube;
    private final RolloutStatus rollout;
    private Workload workload;

    RolloutsE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("rollouts");
        rollout = RolloutStatus.of(kube, installation.kubeconfig());
    }

    @BeforeAll
    void install() {
        installation.install();
        workload = Workload.withService(kube, NAME);
        workload.upgrade(installation.kubeconfig(), PATIENCE);
        workload.awaitRollout(3, 1);
    }

    @AfterEach
    void uncordon() {
        kube.setSchedulable(true);
    }

    @AfterAll
    void printResults() {
        System.out.printf("%nService of the holder; lease %s%n%s", Workload.LEASE, cases);
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void helmUpgradeWithWaitSucceeds() {
        workload = workload.with("revision", 2);

        cases.runAndCheck("helm upgrade --wait", workload, () -> {
            workload.upgrade(installation.kubeconfig(), PATIENCE);
            assertThat(workload.ofRevision(2)).hasSize(3);
            assertThat(workload.readyPods()).hasSizeGreaterThanOrEqualTo(3);
            workload.awaitRollout(3, 2);
        });
    }

    @Test
    @Order(2)
    void rolloutWithDefaultSettingsCompletes() {
        cases.runAndCheck("new revision, " + rollout.checkName(), workload, () -> {
            patch("{\"spec\":{\"template\":{\"metadata\":{\"annotations\":{\"revision\":\"3\"}}}}}");
            assertThat(rollout.of(NAME, PATIENCE)).matches(CommandResult::succeeded);
            workload.awaitRollout(3, 3);
        });
    }

    @Test
    @Order(3)
    void lastPodHoldsTheLock() {
        cases.runAndCheck("scale from three to one", workload, () -> {
            scale(1);
            workload.awaitRollout(1, 3);
        });

        assertThat(workload.holders()).isEqualTo(workload.readyPods());
        awaitShown(workload.holders());
    }

    @Test
    @Order(4)
    void noPodHoldsWhileScaledToZero() {
        cases.runAndCheck("scale to zero, and to three when no pod is left", workload, () -> {
            scale(0);
            await("no pods").atMost(PATIENCE).until(() -> kube.pods("app", NAME).isEmpty());
            awaitShown(List.of());
            assertThat(workload.lock().at("/status/holder").isMissingNode()).isTrue();
            scale(3);
            workload.awaitRollout(3, 3);
        });
    }

    /**
     * The cluster may have only one machine. Then {@code kubectl drain} would never finish, because the new pods stay
     * pending. The test checks this state, and then uncordons the machine.
     */
    @Test
    @Order(5)
    void drainEvictsOnePodAtATime() {
        List<String> drained = new ArrayList<>(workload.holders());
        workload.readyPods().stream().filter(pod -> !drained.contains(pod)).forEach(drained::add);
        assertThat(drained).hasSize(3);

        cases.runAndCheck("drain: all three evicted, the holder first, budget maxUnavailable 1", workload, () -> {
            try (Drain drain = Drain.of(kube)) {
                drain.createDisruptionBudget(NAME, "maxUnavailable: 1");
                kube.setSchedulable(false);
                drain.evictEventually(drained.getFirst());
                await("another pod holds the lock")
                        .atMost(PATIENCE)
                        .until(() -> workload.holders().size() == 1);
                assertThat(drain.evict(drained.getLast())).isFalse();
                kube.setSchedulable(true);
                drained.stream().skip(1).forEach(drain::evictEventually);
                await("three new pods")
                        .atMost(PATIENCE)
                        .until(() -> workload.readyPods().size() == 3
                                && workload.holders().size() == 1);
            }
        });

        assertThat(workload.readyPods()).doesNotContainAnyElementsOf(drained);
    }

    private void awaitShown(List<String> pods) {
        await("the Service's endpoints " + pods)
                .atMost(PATIENCE)
                .until(() -> workload.endpoints().equals(pods));
        assertThat(workload.podsWithHolderLabel()).isEqualTo(pods);
    }

    private void scale(int replicas) {
        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName(NAME)
                .scale(replicas);
    }

    private void patch(String change) {
        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName(NAME)
                .patch(PatchContext.of(PatchType.JSON_MERGE), change);
    }
}
