package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/**
 * Breaks Redis nodes, the operator, the API server and the chart while the example invoice-worker pays invoices. After
 * each fault, one pod must hold the lock and pay, every status must show this pod, and the database must contain no
 * wrong payment. {@link InvoiceWorkerE2eTest} breaks the holder itself.
 */
@OnCluster
@Tag("slice-engine")
@TestInstance(Lifecycle.PER_CLASS)
class FaultCampaignE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration LEASE = Duration.ofSeconds(3);
    private static final Duration OUTAGE = Duration.ofSeconds(12);
    private static final String API = "holdfast.dev/v1alpha1";
    private static final String LOCK = "invoices";
    private static final String WORKER = "worker";

    private final PaymentPauses pauses = new PaymentPauses();
    private final Installation installation;
    private final Kube kube;
    private final Kube operator;
    private final NodeShell shell;
    private final ExamplePods workers;
    private final Ledger ledger;

    FaultCampaignE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("faults");
        operator = installation.operator();
        shell = NodeShell.start(kube, Images.app());
        workers = new ExamplePods(kube, "invoice-worker", WORKER);
        ledger = new Ledger(kube);
    }

    @BeforeAll
    void install() {
        installation.install();
        Example.named("invoice-worker").applyWithNodes(kube, "maxLeaseDuration: 5s", UnaryOperator.identity());
        ledger.awaitAfter(0, _ -> true);
        awaitRecovery();
    }

    @AfterAll
    void printResults() {
        System.out.printf(
                "%nfaults while invoices are paid; lease %s, two invoices per second, %,d paid%n%s%n",
                LEASE, ledger.entries().size(), pauses);
        operator.close();
        kube.deleteNamespaceAsync();
    }

    @Test
    void holderKeepsTheLockIfOneNodeLosesItsData() {
        stays("kill -9 of one Redis node, which comes back empty", () -> wipe(1));
    }

    @Test
    void holderKeepsTheLockIfOneNodeIsCutOff() {
        stays("one Redis node cut off for two leases", () -> {
            Pod node = pod(node(2));
            shell.setNetworkConnected(node, "redis", false);
            pass(LEASE.multipliedBy(2));
            shell.setNetworkConnected(node, "redis", true);
        });
    }

    @Test
    void holderKeepsTheLockIfOneNodeIsFrozen() {
        stays("one Redis node frozen for two leases", () -> {
            Pod node = pod(node(0));
            shell.signal("STOP", node, "redis");
            pass(LEASE.multipliedBy(2));
            shell.signal("CONT", node, "redis");
        });
    }

    @Test
    void workGoesOnIfTwoNodesAreDeleted() {
        staysOrMoves("deletion of two Redis nodes of three", () -> {
            kube.forceDelete(node(0));
            kube.forceDelete(node(1));
        });
    }

    @Test
    void workGoesOnIfTwoNodesLoseTheirData() {
        staysOrMoves("kill -9 of two Redis nodes, which come back empty", () -> wipe(0, 1));
    }

    @Test
    void workGoesOnIfAllNodesAreDeleted() {
        staysOrMoves(
                "deletion of all Redis nodes",
                () -> IntStream.range(0, 3).forEach(slot -> kube.forceDelete(node(slot))));
    }

    @Test
    void workGoesOnIfAllNodesLoseTheirData() {
        staysOrMoves("kill -9 of all Redis nodes, which come back empty", () -> wipe(0, 1, 2));
    }

    @Test
    void lockIsAcquiredAgainWithoutTheOperator() {
        moves("kill -9 of the holder's sidecar, no operator", () -> {
            new Operator(operator).scale(0);
            long before = ledger.newest().token();
            killHoldersSidecar();
            ledger.awaitAfter(ledger.newest().entry(), entry -> entry.token() > before);
            new Operator(operator).scale(2);
        });
    }

    @Test
    void lockIsAcquiredAgainWithoutTheApiServer() {
        moves("kill -9 of the holder's sidecar, no API server for " + OUTAGE.toSeconds() + " s", () -> {
            Pod holder = workers.named(ledger.newest().pod());
            shell.freezeApiServer(OUTAGE, holder, shell.commandToKillSidecarWithoutResume(holder));
            pass(OUTAGE.plusSeconds(1));
        });
    }

    @Test
    void holderKeepsTheLockDuringAHelmUpgrade() {
        stays(
                "helm upgrade: two new operators",
                () -> installation.install(Map.of("operator.podAnnotations.revision", "second")));
    }

    /** Causes a fault. The holder must keep the lock. */
    private void stays(String what, Runnable fault) {
        Ledger.Entry before = ledger.newest();
        cause(what, fault);
        assertThat(ledger.newest().token()).isEqualTo(before.token());
    }

    /** Causes a fault. A pod must acquire the lock again, perhaps the same one. */
    private void moves(String what, Runnable fault) {
        Ledger.Entry before = ledger.newest();
        cause(what, () -> {
            fault.run();
            ledger.awaitAfter(before.entry(), entry -> entry.token() > before.token());
        });
    }

    /** Causes a fault of most nodes. The holder keeps the lock only if they return in time. Work must go on after its old lease. */
    private void staysOrMoves(String what, Runnable fault) {
        cause(what, () -> {
            fault.run();
            pass(LEASE);
        });
    }

    private void cause(String what, Runnable fault) {
        Ledger.Entry before = ledger.newest();
        fault.run();
        ledger.awaitAfter(ledger.newest().entry(), _ -> true);
        awaitRecovery();
        pauses.add(what, ledger.longestPauseAfter(before.entry()), before, ledger.newest());
        assertThat(ledger.violations()).as(Leaders.VIOLATION_LABEL).isEmpty();
    }

    /** Waits until three workers run, all nodes vote, and every status shows the same holder. */
    private void awaitRecovery() {
        await("three running workers, three votes and one holder")
                .atMost(PATIENCE)
                .ignoreExceptions() // The API server or the database may be down.
                .untilAsserted(() -> {
                    assertThat(workers.all())
                            .hasSize(3)
                            .allSatisfy(pod -> assertThat(Payments.condition(pod, "ContainersReady"))
                                    .isEqualTo("True"));
                    JsonNode set = kube.resource(API, "RedisNodeSet", "default");
                    assertThat(condition(set, "AllNodesVoting")).isEqualTo("True");
                    JsonNode lock = kube.resource(API, "DistributedLock", LOCK);
                    assertThat(condition(lock, "Ready")).isEqualTo("True");
                    assertThat(condition(lock, "Held")).isEqualTo("True");
                    Ledger.Entry newest = ledger.newest();
                    assertThat(lock.at("/status/holder/pod").asText()).isEqualTo(newest.pod());
                    assertThat(lock.at("/status/holder/fencingToken").asLong()).isEqualTo(newest.token());
                    assertThat(workers.all().stream()
                                    .filter(pod -> Payments.condition(pod, "holdfast.dev/" + LOCK)
                                            .equals("True"))
                                    .map(pod -> pod.getMetadata().getName()))
                            .containsExactly(newest.pod());
                });
    }

    private static String condition(JsonNode resource, String type) {
        for (JsonNode condition : resource.at("/status/conditions")) {
            if (condition.path("type").asText().equals(type)) {
                return condition.path("status").asText();
            }
        }
        return "absent";
    }

    private static String node(int slot) {
        return "holdfast-default-" + slot + "-0";
    }

    private Pod pod(String name) {
        return workers.named(name);
    }

    /** Finds all processes first, so that they stop at almost the same time. */
    private void wipe(int... slots) {
        IntStream.of(slots)
                .mapToObj(slot -> pod(node(slot)))
                .collect(Collectors.toMap(
                        pod -> pod.getSpec().getNodeName(),
                        pod -> shell.processes(pod, "redis"),
                        (some, more) -> some + " " + more))
                .forEach((machine, processes) -> shell.run(machine, "kill -KILL " + processes));
    }

    private void killHoldersSidecar() {
        shell.killSidecarWithoutResume(workers.named(ledger.newest().pod()));
    }

    private static void pass(Duration time) {
        try {
            Thread.sleep(time);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted", e);
        }
    }
}
