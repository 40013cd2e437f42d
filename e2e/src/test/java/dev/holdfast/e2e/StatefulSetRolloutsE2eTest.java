package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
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
 * Rolls out StatefulSets. With the lock's Service, the default settings work. With the readiness gate, only the
 * strategy OnDelete completes.
 */
@OnCluster
@Tag("slice-rollouts")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class StatefulSetRolloutsE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    /** A rollout that is not stuck takes less time, even on a busy machine. */
    private static final Duration STUCK_AFTER = Duration.ofSeconds(12);

    private final AvailabilityCases cases = new AvailabilityCases("statefulset");
    private final Installation installation;
    private final Kube kube;
    private Workload served;
    private Workload ordered;
    private Workload rolling;
    private Workload manual;

    StatefulSetRolloutsE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("stateful");
    }

    @BeforeAll
    void install() {
        installation.install();
        served = Workload.withService(kube, "served").with("kind", "StatefulSet");
        ordered = Workload.withGate(kube, "ordered").with("kind", "StatefulSet");
        rolling = parallel("rolling");
        manual = parallel("manual").with("strategy.type", "OnDelete");
        List.of(served, ordered, rolling, manual).forEach(Workload::apply);
        List.of(served, rolling, manual).forEach(workload -> workload.awaitRollout(3, 1));
    }

    @AfterAll
    void printResults() {
        System.out.printf("%nStatefulSets of three; lease %s%n%s", Workload.LEASE, cases);
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void rolloutWithTheServiceCompletes() {
        cases.runAndCheck("Service, default settings", served, () -> {
            served.with("revision", 2).apply();
            served.awaitRollout(3, 2);
            await("all ready").atMost(PATIENCE).until(() -> served.readyPods().size() == 3);
        });
    }

    /** The controller replaces the last pod first, and waits until it is Ready. But only the holder can be Ready. */
    @Test
    @Order(2)
    void rollingUpdateWithTheGateGetsStuck() {
        cases.runAndCheck("gate, Parallel, RollingUpdate: gets stuck", rolling, () -> {
            rolling.with("revision", 2).apply();
            await("the last pod replaced")
                    .atMost(PATIENCE)
                    .until(() -> rolling.ofRevision(2).contains("rolling-2")
                            && rolling.podsWithCondition("ContainersReady").size() == 3);
            sleep(STUCK_AFTER);
            assertThat(rolling.ofRevision(1)).contains("rolling-0");
            assertThat(rolling.holders()).hasSize(1);
        });
    }

    @Test
    @Order(3)
    void onDeleteWithTheGateCompletesWhenPodsAreDeleted() {
        cases.runAndCheck("gate, Parallel, OnDelete: followers first, the holder last", manual, () -> {
            manual.with("revision", 2).apply();
            String holder = manual.holders().getFirst();
            manual.ofRevision(1).stream().filter(pod -> !pod.equals(holder)).forEach(this::replace);
            // The holder may have already handed over to one of the new pods.
            replace(holder);
            manual.awaitRollout(3, 2);
            await("one ready").atMost(PATIENCE).until(() -> manual.readyPods().size() == 1);
        });
    }

    /** Runs last, so that the controller has had enough time to create the third pod. */
    @Test
    @Order(4)
    void orderedReadyWithTheGateNeverCreatesTheThirdPod() {
        assertThat(ordered.podsWithCondition("ContainersReady")).containsExactlyInAnyOrder("ordered-0", "ordered-1");
        assertThat(ordered.pods()).hasSize(2);
        assertThat(ordered.readyPods()).containsExactly("ordered-0");
        assertThat(ordered.holders()).containsExactly("ordered-0");
    }

    private Workload parallel(String name) {
        return Workload.withGate(kube, name).with("kind", "StatefulSet").with("podManagementPolicy", "Parallel");
    }

    private void replace(String pod) {
        kube.deleteWithGrace(pod);
        await("a new " + pod)
                .atMost(PATIENCE)
                .until(() -> manual.ofRevision(2).contains(pod)
                        && manual.podsWithCondition("ContainersReady").contains(pod));
    }

    private static void sleep(Duration duration) {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }
}
