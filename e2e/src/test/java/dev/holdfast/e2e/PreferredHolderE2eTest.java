package dev.holdfast.e2e;

import static dev.holdfast.e2e.Site.eventually;
import static dev.holdfast.e2e.Site.machineOf;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.readiness.Readiness;
import java.time.Duration;
import java.time.Instant;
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
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Three pods on three machines share a lock with a readiness gate. Labels and cordons decide which one holds it. */
@OnCluster
@Tag("slice-rollouts")
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class PreferredHolderE2eTest {

    private static final String LOCK = "payments";

    private final Measurements measured = new Measurements();
    private final Installation installation;
    private final Kube kube;
    private final NodeShell shell;
    private final Workers workers;

    PreferredHolderE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("prefer");
        shell = NodeShell.start(kube, Images.app());
        workers = new Workers(shell, LOCK);
    }

    @BeforeAll
    void install() {
        installation.install();
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: payments}
                spec:
                  exposure: {readinessGate: Holder}
                  prefer: [{size: large}, {size: medium}]
                """);
        workers.apply(3);
        workers.awaitCandidates(3);
    }

    @AfterEach
    void uncordon() {
        kube.setSchedulable(true);
    }

    @AfterAll
    void printResults() {
        System.out.println(measured);
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void bestLivingPodTakesOverWithoutTheOperator() {
        Leader before = workers.holder();
        Pod frozen = workers.pod(before);
        eventually("the condition Preferred")
                .untilAsserted(() -> assertThat(reasons()).contains("NoPodHasLabel"));
        Pod youngest = replaceAFollowerOf(before);
        label(frozen, "large");
        label(youngest, "medium");
        try (Kube system = installation.operator()) {
            new Operator(system).scale(0);
            Instant began = Instant.now();

            signal("STOP", frozen);
            Leader next = workers.holder();
            signal("CONT", frozen);
            new Operator(system).scale(2);

            assertThat(next.pod()).isEqualTo(youngest.getMetadata().getName());
            measured.add(
                    "the holder freezes, nobody works for",
                    workers.awaitWork(LOCK).since(began).longestGap());
        }
    }

    @Test
    @Order(2)
    void drainOfTheHoldersMachineEndsWithoutHelp() {
        Leader before = workers.holder();
        eventually("only the holder is Ready")
                .untilAsserted(() -> assertThat(workers.pods())
                        .filteredOn(Readiness::isPodReady)
                        .extracting(pod -> pod.getMetadata().getName())
                        .containsExactly(before.pod()));
        Instant began = Instant.now();
        try (Drain drain = Drain.of(kube)) {
            drain.createDisruptionBudget(LOCK, "minAvailable: 1");
            assertThat(drain.evict(before.pod())).isFalse();
        }

        Kubectl.find(installation.kubeconfig(), kube.namespace())
                .orElseThrow()
                .run("drain", machineOf(workers.pod(before)), "--pod-selector=app=" + LOCK, "--timeout=1m")
                .orThrow();

        measured.add("kubectl drain of a gated holder's machine", Duration.between(began, Instant.now()));
        WorkLog log = workers.awaitWork(LOCK).since(began);
        measured.add("... nobody works for", log.longestGap());
        assertThat(log.leaders().inOrder()).hasSize(2).startsWith(before);
    }

    /** Returns the new pod. It has waited for the shortest time, so it would come last without a label. */
    private Pod replaceAFollowerOf(Leader holder) {
        List<String> old =
                workers.pods().stream().map(pod -> pod.getMetadata().getName()).toList();
        kube.deleteWithGrace(old.stream()
                .filter(pod -> !pod.equals(holder.pod()))
                .findFirst()
                .orElseThrow());
        workers.awaitCandidates(3);
        return workers.pods().stream()
                .filter(pod -> !old.contains(pod.getMetadata().getName()))
                .findFirst()
                .orElseThrow();
    }

    private void label(Pod pod, String size) {
        kube.client()
                .resource(pod)
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"labels\":{\"size\":\"" + size + "\"}}}");
    }

    private void signal(String signal, Pod pod) {
        shell.signal(signal, pod, "app");
        shell.signal(signal, pod, "holdfast");
    }

    private JsonNode lock() {
        return kube.resource("holdfast.dev/v1alpha1", "DistributedLock", LOCK);
    }

    private List<String> reasons() {
        return lock().at("/status/conditions").findValuesAsText("reason");
    }
}
