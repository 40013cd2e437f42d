package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Loses, cuts off and drains machines. Each has a Redis node and a pod that competes for the lock, and two have a
 * replica of the operator. The tests run in this order, and spare the machine of the control plane.
 */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Order(Order.DEFAULT + 2)
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
@Tag("slice-failovers")
class MachinesE2eTest {

    /** Names a command with the arguments of e2e/cluster/machine. */
    static final String COMMAND = "HOLDFAST_E2E_MACHINE";

    /** Another pod would have taken over after this time, if the holder had stopped renewing. */
    private static final Duration TAKEOVER = Workers.LEASE.plusSeconds(3);

    private final Measurements gaps = new Measurements();
    private final Installation installation;
    private final Kube kube;
    private final RedisPods redis;
    private final Workers workers;
    private final List<String> breakable;

    MachinesE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("machines");
        redis = new RedisPods(installation.operator(), "cluster");
        workers = new Workers(NodeShell.start(kube, Images.app()), "payments");
        breakable =
                kube.client().nodes().withoutLabel("node-role.kubernetes.io/control-plane").list().getItems().stream()
                        .map(node -> node.getMetadata().getName())
                        .toList();
    }

    @BeforeAll
    void install() {
        // Keeps the quarantine of an empty node short.
        installation.reinstall(Map.of("clusterNodeSet.maxLeaseDuration", "10s"));
        redis.awaitHealthy();
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: payments}
                spec: {exposure: {service: {ports: [{port: 80}]}}}
                """);
        workers.apply(3);
        workers.awaitCandidates(3);
    }

    @AfterEach
    void repairAllMachines() {
        breakable.forEach(this::repair);
        kube.setSchedulable(true);
    }

    @AfterAll
    void printResults() {
        System.out.printf("%nlongest time without work; lease %s%n%s%n", Workers.LEASE, gaps);
        kube.deleteNamespaceAsync();
        redis.kube().close();
        installation.uninstall();
    }

    @Test
    @Order(1)
    void redisNodesRunOnDifferentMachines() {
        assertThat(redis.pods())
                .extracting(MachinesE2eTest::machineOf)
                .hasSize(3)
                .doesNotHaveDuplicates();
    }

    @Test
    @Order(2)
    void anotherPodWorksAfterTheHoldersMachineIsLostAndGoesOnWhenItReturns() {
        assertTakeover("lose", "the holder's machine is lost, and returns");
    }

    @Test
    @Order(3)
    void holderThatIsCutOffStopsBeforeAnotherPodWorks() {
        assertTakeover("cut", "the holder's machine is cut off, and joins again");
    }

    private void assertTakeover(String fault, String description) {
        Leader before = holderOnABreakableMachine();
        String machine = machineOf(workers.pod(before));
        Instant began = Instant.now();

        inflict(fault, machine);
        Leader next = workers.holder();
        workers.awaitHolderPublished(next);
        redis.awaitVotes(2);
        repair(machine);

        assertThat(awaitRecovery(description, began).leaders().inOrder()).containsExactly(before, next);
    }

    @Test
    @Order(4)
    void holderWorksOnWhileAnotherMachineIsCutOff() {
        Leader holder = workers.holder();
        String own = machineOf(workers.pod(holder));
        String other = breakable.stream()
                .filter(machine -> !machine.equals(own))
                .findFirst()
                .orElseThrow();
        Instant began = Instant.now();

        inflict("cut", other);
        await("work for longer than a lease")
                .atMost(Duration.ofMinutes(1))
                .until(() -> workers.awaitWork("payments").goesOnAfter(began.plus(TAKEOVER)));
        repair(other);

        assertThat(awaitRecovery("another machine is cut off", began).leaders().inOrder())
                .containsExactly(holder);
    }

    @ParameterizedTest
    @ValueSource(strings = {"cut-api", "pause-kubelet"})
    @Order(5)
    void holderThatKubernetesCannotReachHandsOverAlthoughItReachesRedis(String fault) {
        Leader before = holderOnABreakableMachine();
        String machine = machineOf(workers.pod(before));
        Instant began = Instant.now();

        inflict(fault, machine);
        Leader next = workers.holder();
        workers.awaitHolderPublished(next);
        repair(machine);

        WorkLog log = awaitRecovery("Kubernetes cannot reach the holder (" + fault + ")", began);
        assertThat(log.leaders().inOrder()).containsExactly(before, next);
    }

    @Test
    @Order(6)
    void drainOfTheHoldersMachineHandsTheLockOver() {
        Leader before = holderOnABreakableMachine();
        String machine = machineOf(workers.pod(before));
        Instant began = Instant.now();

        // With --force, it also evicts the single pods of earlier tests.
        Kubectl.find(installation.kubeconfig(), kube.namespace())
                .orElseThrow()
                .run("drain", machine, "--ignore-daemonsets", "--force", "--timeout=2m")
                .orThrow();

        WorkLog log = awaitRecovery("the holder's machine is drained", began);
        assertThat(log.leaders().inOrder()).hasSize(2).startsWith(before);
        assertThat(redis.pods()).extracting(MachinesE2eTest::machineOf).doesNotContain(machine);
        awaitSpread("MajorityOnOneMachine");
    }

    /** The drain has left two nodes on one machine, and the drained one takes pods again since that test ended. */
    @Test
    @Order(7)
    void redisNodesSpreadAgainAfterTheDrain() {
        Leader holder = workers.holder();
        Instant began = Instant.now();

        awaitSpread("OwnMachines");
        redis.awaitHealthy();

        assertThat(redis.pods()).extracting(MachinesE2eTest::machineOf).doesNotHaveDuplicates();
        WorkLog log = workers.awaitWork("payments").since(began);
        gaps.add("a Redis node moves to the free machine", log.longestGap());
        assertThat(log.leaders().inOrder()).containsExactly(holder);
    }

    private void awaitSpread(String reason) {
        await("the condition NodesSpread")
                .atMost(Duration.ofMinutes(1))
                .pollInterval(Duration.ofMillis(500))
                .untilAsserted(() -> {
                    JsonNode conditions = redis.status().path("conditions");
                    assertThat(conditions.findValuesAsText("reason"))
                            .as("%s", conditions)
                            .contains(reason);
                });
    }

    private Leader holderOnABreakableMachine() {
        Leader holder = workers.handOverTo(pod -> breakable.contains(machineOf(pod)));
        workers.awaitHolderPublished(holder);
        return holder;
    }

    /** Waits until all pods and nodes are back. Returns the work on all machines since the fault. */
    private WorkLog awaitRecovery(String description, Instant began) {
        workers.awaitCandidates(3);
        redis.awaitHealthy();
        new Operator(redis.kube()).scale(2);
        workers.awaitHolderPublished(workers.holder());
        WorkLog log = workers.awaitWork("payments").since(began);
        gaps.add(description, log.longestGap());
        return log;
    }

    private void inflict(String fault, String machine) {
        workers.setReachable(machine, false);
        CommandLine.of(System.getenv(COMMAND), fault, machine).output();
    }

    private void repair(String machine) {
        CommandLine.of(System.getenv(COMMAND), "start", machine).output();
        workers.setReachable(machine, true);
    }

    private static String machineOf(Pod pod) {
        return pod.getSpec().getNodeName();
    }
}
