package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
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
 * Installs the chart and an example, waits for a holder, and then breaks one thing after another. The tests run in this
 * order.
 */
@OnCluster
@Order(Order.DEFAULT + 1)
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
@Tag("slice-sidecar")
class LeaderElectionE2eTest {

    /** How much longer than its lease a holder may seem to lead, because the test's commands and polls take time. */
    private static final Duration SLACK = Duration.ofSeconds(3);

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    private static final String OPTED_IN = """
            apiVersion: v1
            kind: Pod
            metadata:
              name: not-injected
              labels:
                holdfast.dev/inject: "true"
              annotations:
                holdfast.dev/locks: payments
            spec:
              containers:
                - name: app
                  image: never-pulled
            """;

    /** Keeps the quarantine of an empty node short. */
    private static final Map<String, String> NODES = Map.of("clusterNodeSet.maxLeaseDuration", "5s");

    private final Measurements measured = new Measurements();
    private final Installation installation;
    private final Kube kube;
    private final HolderRecorder recorder;
    private final NodeShell shell;
    private final Kube operator;
    private final Payments payments;

    LeaderElectionE2eTest(Installation installation) {
        this.installation = installation;
        operator = installation.operator();
        kube = installation.namespace("leader");
        shell = NodeShell.start(kube, Images.app());
        recorder = new HolderRecorder(kube, Payments.NAME);
        payments = new Payments(kube, recorder, operator, "cluster");
    }

    @BeforeAll
    void install() {
        long began = System.nanoTime();
        installation.reinstall(NODES);
        measured.add("helm install, until the operator is ready", Duration.ofNanos(System.nanoTime() - began));

        payments.awaitAllNodesVoting();
        measured.add("apply the example without its label, first answer", withoutSidecar());
        began = System.nanoTime();
        Instant applied = Instant.now();
        Example.named("leader-election").applyTo(kube);
        Observation first = payments.awaitHolderAfter(0, PATIENCE);
        // On new nodes, the first token is the wall time in microseconds.
        Instant acquired = Instant.EPOCH.plus(first.token(), ChronoUnit.MICROS);
        measured.add("apply the example, a pod holds the lock", Duration.between(applied, acquired));
        measured.add("apply the example, first answer of the holder", first.since(began));
        payments.awaitReady();
    }

    private Duration withoutSidecar() {
        Kube plain = installation.namespace("plain");
        long began = System.nanoTime();
        Example.named("leader-election")
                .applyTo(
                        plain, yaml -> yaml.replace("holdfast.dev/inject: \"true\"", "holdfast.dev/inject: \"false\""));
        await("an answer")
                .atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(20))
                .until(() -> plain.pods("app", Payments.NAME).stream()
                        .anyMatch(pod -> plain.httpGet(pod.getMetadata().getName(), 8080) != null));
        Duration took = Duration.ofNanos(System.nanoTime() - began);
        plain.deleteNamespaceAsync();
        return took;
    }

    @AfterEach
    void tokensRiseAndTwoPodsNeverHold() {
        kube.setSchedulable(true);
        assertThat(recorder.violations()).as(Leaders.VIOLATION_LABEL).isEmpty();
        assertThat(recorder.holders()).extracting(Observation::token).isSorted().doesNotHaveDuplicates();
    }

    @AfterAll
    void printResults() {
        recorder.close();
        kube.setSchedulable(true);
        System.out.printf(
                "%nlease %s; holders seen: %d, answers: %,d%n%s%n",
                Payments.LEASE, recorder.holders().size(), recorder.responseCount(), measured);
        kube.deleteNamespaceAsync();
        operator.close();
    }

    @Test
    @Order(1)
    void statusNamesTheHolder() {
        Observation holder = payments.holder();

        await("status").atMost(Duration.ofSeconds(10)).untilAsserted(() -> {
            JsonNode status = payments.lock().at("/status");
            assertThat(status.at("/holder/pod").asText()).isEqualTo(holder.pod());
            assertThat(status.at("/holder/fencingToken").asLong()).isEqualTo(holder.token());
            assertThat(status.at("/candidates").asInt()).isEqualTo(3);
            assertThat(payments.holderPod().getMetadata().getLabels())
                    .containsEntry("holder.holdfast.dev/payments", "true");
        });
        assertThat(payments.pods())
                .filteredOn(pod -> "True".equals(Payments.condition(pod, Payments.CONDITION)))
                .singleElement()
                .satisfies(pod -> assertThat(Payments.conditionMessage(pod))
                        .matches(
                                "settings [0-9a-f]{8}, format 8, holds payments with fencing token " + holder.token()));
    }

    @Test
    @Order(2)
    void serviceReachesOnlyTheHolder() {
        assertServiceReaches(payments.holder().pod());
    }

    @Test
    @Order(3)
    void sidecarsShowTheHolder() {
        Observation holder = payments.holder();

        assertThat(payments.pods()).hasSize(3).allSatisfy(pod -> {
            String name = pod.getMetadata().getName();
            boolean holds = name.equals(holder.pod());
            JsonNode state = payments.stateIn(name);
            assertThat(state.at("/held").asBoolean()).isEqualTo(holds);
            assertThat(state.at("/state").asText()).isEqualTo(holds ? "Leading" : "Following");
            assertThat(state.at("/fencingToken").asLong()).isEqualTo(holds ? holder.token() : 0);
            assertThat(state.at("/holder/pod").asText()).isEqualTo(holder.pod());
            assertThat(payments.heldStatusIn(name)).isEqualTo(holds ? "200" : "423");
        });
    }

    @Test
    @Order(3)
    void debugCopyTakesNoLock() {
        Kubectl.find(installation.kubeconfig(), kube.namespace())
                .orElseThrow()
                .run(
                        "debug",
                        payments.holder().pod(),
                        "--copy-to=copy",
                        "--profile=restricted",
                        "--container=app",
                        "--",
                        "sleep",
                        "600")
                .orThrow();
        try {
            JsonNode answer = await("an answer of the copy's sidecar")
                    .atMost(PATIENCE)
                    .ignoreExceptions()
                    .until(() -> payments.stateIn("copy"), JsonNode::isObject);

            assertThat(answer.at("/status").asInt()).isEqualTo(503);
            assertThat(answer.at("/detail").asText()).contains("this pod takes no lock");
        } finally {
            kube.forceDelete("copy");
        }
    }

    /** GapsE2eTest has the sidecar that resumes. */
    @Test
    @Order(4)
    void killedSidecarWithoutItsStateLosesTheLock() {
        Observation before = payments.holder();

        long began = System.nanoTime();
        shell.killSidecarWithoutResume(payments.holderPod());

        Duration took = payments.awaitHolderAfter(before.token(), PATIENCE).since(began);
        measured.add("kill -9 of the holder's sidecar, next holder", took);
        payments.awaitReady();
    }

    @Test
    @Order(5)
    void killedPodLosesTheLock() {
        Observation before = payments.holder();
        Pod pod = payments.holderPod();

        long began = System.nanoTime();
        shell.signal("KILL", pod, "holdfast");
        kube.forceDelete(before.pod());

        Observation next = payments.awaitHolderAfter(before.token(), PATIENCE);
        measured.add("kill -9 and deletion of the holder's pod, next holder", next.since(began));
        assertThat(next.pod()).isNotEqualTo(before.pod());
        payments.awaitReady();
    }

    @Test
    @Order(6)
    void deletedPodHandsOver() {
        Observation before = payments.holder();

        long began = System.nanoTime();
        kube.deleteWithGrace(before.pod());

        Observation next = payments.awaitHolderAfter(before.token(), PATIENCE);
        measured.add("deletion of the holder's pod with grace, next holder", next.since(began));
        assertThat(next.pod()).isNotEqualTo(before.pod());
        awaitService(next.pod());
        measured.add("the same, Service answers from it", Duration.ofNanos(System.nanoTime() - began));
        assertServiceReaches(next.pod());
        payments.awaitReady();
    }

    @Test
    @Order(7)
    void holderKeepsTheLockWithoutOneRedisNode() throws InterruptedException {
        payments.awaitAllNodesVoting();
        Observation before = payments.holder();
        kube.setSchedulable(false); // Otherwise a new pod would start at once.

        operator.forceDelete("holdfast-cluster-0-0");

        Thread.sleep(Payments.LEASE.multipliedBy(2));
        assertThat(payments.awaitCurrentHolder(PATIENCE)).isEqualTo(before);
        long began = System.nanoTime();
        kube.setSchedulable(true);
        payments.awaitAllNodesVoting();
        measured.add("one Redis node back, all vote", Duration.ofNanos(System.nanoTime() - began));
        assertThat(payments.holder()).isEqualTo(before);
    }

    @Test
    @Order(8)
    void noPodHoldsWithoutAMajorityOfNodes() throws InterruptedException {
        Observation before = payments.holder();
        kube.setSchedulable(false);

        long began = System.nanoTime();
        operator.forceDelete("holdfast-cluster-0-0");
        operator.forceDelete("holdfast-cluster-1-0");

        await("no pod holds the lock").atMost(PATIENCE).until(() -> recorder.allReportNotLeading(payments.names()));
        Duration lasted = Duration.ofNanos(recorder.lastHeldNanos() - began);
        measured.add("two of three Redis nodes lost, no pod holds the lock", lasted);
        assertThat(lasted).isLessThan(Payments.LEASE.plus(SLACK));
        Thread.sleep(Payments.LEASE);
        assertThat(recorder.timeSinceLastHolder()).isGreaterThan(Payments.LEASE);
        assertThat(payments.pods()).allSatisfy(pod -> {
            assertThat(Payments.condition(pod, Payments.CONDITION)).isEqualTo("False");
            assertThat(payments.heldStatusIn(pod.getMetadata().getName())).isEqualTo("503");
        });

        began = System.nanoTime();
        kube.setSchedulable(true);
        measured.add(
                "both back, next holder",
                payments.awaitHolderAfter(before.token(), PATIENCE).since(began));
        payments.awaitAllNodesVoting();
    }

    @Test
    @Order(9)
    void holderKeepsTheLockWhileNodesAreReplaced() {
        payments.awaitAllNodesVoting();
        Observation before = payments.holder();
        Set<String> old = redisPods();
        AtomicInteger fewestVotes = new AtomicInteger(Integer.MAX_VALUE);
        long began = System.nanoTime();

        Map<String, String> values = new HashMap<>(NODES);
        values.put("clusterNodeSet.resources.limits.memory", "160Mi");
        installation.install(values);

        await("three new Redis pods")
                .atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(50))
                .until(() -> {
                    Set<String> now = redisPods();
                    fewestVotes.accumulateAndGet(
                            payments.nodeSet().at("/status/voting").asInt(), Math::min);
                    return now.size() == 3 && now.stream().noneMatch(old::contains) && isUpToDate();
                });
        payments.awaitAllNodesVoting();
        measured.add("three Redis nodes replaced one by one", Duration.ofNanos(System.nanoTime() - began));
        assertThat(fewestVotes).hasValue(2);
        assertThat(payments.holder()).isEqualTo(before);
    }

    private Set<String> redisPods() {
        return operator.pods("holdfast.dev/node-set", "cluster").stream()
                .map(pod -> pod.getMetadata().getUid())
                .collect(Collectors.toSet());
    }

    private boolean isUpToDate() {
        for (JsonNode condition : payments.nodeSet().at("/status/conditions")) {
            if (condition.path("type").asText().equals("UpToDate")) {
                return condition.path("status").asText().equals("True");
            }
        }
        return false;
    }

    @Test
    @Order(10)
    void locksWorkWithoutTheOperator() throws InterruptedException {
        new Operator(operator).scale(0);
        Observation before = payments.holder();
        Thread.sleep(Payments.LEASE.multipliedBy(2));
        assertThat(payments.holder()).isEqualTo(before);
        assertThatThrownBy(() -> kube.apply(OPTED_IN)).hasMessageContaining("no Holdfast sidecar");

        long began = System.nanoTime();
        payments.resign(before.pod(), "{\"standDown\":\"10s\"}");

        Observation next = payments.awaitHolderAfter(before.token(), PATIENCE);
        measured.add("resignation while the operator is down, next holder", next.since(began));
        assertThat(next.pod()).isNotEqualTo(before.pod());
        new Operator(operator).scale(2);
        assertServiceReaches(payments.holder().pod());
    }

    @Test
    @Order(11)
    void uninstallKeepsTheCrdsAndTheHolder() throws InterruptedException {
        Observation before = payments.holder();

        installation.uninstall();

        assertThat(Leftovers.of(operator))
                .containsExactlyInAnyOrderElementsOf(List.of(
                        "CustomResourceDefinition distributedlocks.holdfast.dev",
                        "CustomResourceDefinition redisnodesets.holdfast.dev",
                        "ValidatingAdmissionPolicy holdfast-uninstalled.holdfast.holdfast-system",
                        "ValidatingAdmissionPolicyBinding holdfast-uninstalled.holdfast.holdfast-system"));
        Thread.sleep(Payments.LEASE.multipliedBy(2));
        assertThat(payments.awaitCurrentHolder(PATIENCE)).isEqualTo(before);
    }

    private String service() {
        return "http://" + Payments.NAME + "." + kube.namespace() + ".svc/";
    }

    /** Polls in a tight loop inside the cluster, because the test measures this time. */
    private void awaitService(String pod) {
        shell.run("for i in $(seq 200); do curl -s -m 0.2 " + service() + " | grep -q " + pod
                + " && exit; sleep 0.02; done; exit 1");
    }

    private void assertServiceReaches(String pod) {
        awaitService(pod);
        assertThat(shell.run("for i in 1 2 3 4 5 6 7 8; do curl -s -m 2 " + service() + " || echo {}; done")
                        .lines()
                        .map(line -> Kube.json(line).path("pod").asText()))
                .hasSize(8)
                .containsOnly(pod);
    }
}
