package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The operator shows nodes that share a machine, and moves them when that is safe and can help. */
@Tag("slice-redis-nodes")
@ExtendWith(RealApiServer.class)
class NodeSpreadTest {

    private static final String FIRST = "holdfast-data-0";
    private static final String SECOND = "holdfast-data-1";
    private static final String THIRD = "holdfast-data-2";
    private static final String MOVES = "holdfast.dev/moves";
    private static final String CORDONED = "{unschedulable: true}";
    private static final String NETWORK_DISK = "csi: {driver: disks.example.com, volumeHandle: disk}";

    private final ApiServer server;
    private final TestNamespace namespace;
    private final TestKubernetesNodes machines;
    private TestReconcileLoops loops;

    NodeSpreadTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
        this.machines = new TestKubernetesNodes(namespace);
    }

    @BeforeEach
    void start() {
        loops = TestReconcileLoops.start(server, namespace);
    }

    @AfterEach
    void stop() {
        loops.close();
        machines.close();
    }

    @Test
    void aNodeMovesWhenAMachineIsFreeAndTheSetCanSpareItsVote() {
        crowd("{}");
        assertThat(message())
                .isEqualTo(
                        "Kubernetes node a runs holdfast-data-0, holdfast-data-1; the loss of one Kubernetes node stops all locks;"
                                + " no other Kubernetes node can take a Redis node; add or uncordon a Kubernetes node");

        machines.allowEvictions("data", 0);
        reconcile();
        machines.change("c", "{}");
        reconcile();
        assertThat(message()).endsWith("moves holdfast-data-1 as soon as the set can spare its vote");
        assertThat(evictions()).isEmpty();

        // Kubernetes still takes the node for Ready.
        loops.nodes.isRunning = node -> !node.equals(THIRD);
        reconcile();
        machines.allowEvictions("data", 1);
        reconcile();
        assertThat(evictions()).isEmpty();

        loops.nodes.isRunning = _ -> true;
        reconcile();
        assertThat(evictions()).containsExactly(SECOND + "-0");
        assertThat(namespace.list(Event.class))
                .filteredOn(event -> event.getReason().equals("MovingNode"))
                .extracting(Event::getMessage)
                .containsExactly(
                        "Kubernetes node a runs holdfast-data-0, holdfast-data-1; the operator evicts the pod of"
                                + " holdfast-data-1, because another Kubernetes node can take it");
        namespace.awaitNodeSet("data", "NodesSpread", "NotScheduled");

        machines.movePod(SECOND, "c");
        namespace.awaitNodeSet("data", "NodesSpread", "OwnMachines");
        assertThat(namespace.nodeSetCondition("data", "NodesSpread").getStatus())
                .isEqualTo("True");
    }

    @Test
    void aNodeAlsoMovesWithoutABudget() {
        crowd("{}");
        machines.allowEvictions("data", 0);
        namespace.createNodeSet("data", "{podDisruptionBudget: false}");
        namespace.bringUpNodes("data", 3);

        machines.change("c", "{}");
        reconcile();

        assertThat(evictions()).containsExactly(SECOND + "-0");
    }

    @Test
    void aNodeThatReturnsMovesAgainAfterAPauseButNotForever() {
        crowd("{}");
        machines.change("c", "{}");
        reconcile();
        // The pause also shows for a moment before the operator sees the eviction, and that status does not last.
        namespace.awaitNodeSet("data", "NodesSpread", "NotScheduled");
        machines.movePod(SECOND, "a");
        awaitMessage("the operator moves holdfast-data-1 after ");

        loops.close();
        loops = TestReconcileLoops.start(server, namespace, loops.nodes);
        await().during(Duration.ofSeconds(2))
                .atMost(AWAIT_TIMEOUT)
                .until(() ->
                        loops.calls().stream().anyMatch(call -> call.resource().equals("nodes")));
        assertThat(loops.calls()).filteredOn(ApiCall::isWrite).isEmpty();

        noteMoves(4, Duration.ofMinutes(17));
        await().atMost(AWAIT_TIMEOUT).until(() -> machines.isEvicted(SECOND));
        assertThat(annotations().get(MOVES)).startsWith("5 ");
        machines.movePod(SECOND, "a");
        noteMoves(5, Duration.ofDays(30));
        reconcile();
        assertThat(message())
                .endsWith(
                        "given up after 5 moves; make room on another Kubernetes node, then delete the pod holdfast-data-1-0");
        assertThat(evictions()).isEmpty();

        machines.movePod(SECOND, "c");
        await().atMost(AWAIT_TIMEOUT).until(() -> !annotations().containsKey(MOVES));
    }

    @Test
    void onlyANodeWhoseVolumeCanFollowMoves() {
        crowd("{storage: {size: 1Gi}}");
        machines.bindVolume(SECOND, "hostPath: {path: /data}");
        machines.bindVolume(
                FIRST,
                NETWORK_DISK + ", nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: "
                        + "[{key: kubernetes.io/hostname, operator: In, values: [a, d]}]}]}}");
        machines.change("c", "{}");
        reconcile();
        assertThat(message()).contains("the volumes of these Redis nodes cannot follow them");
        assertThat(evictions()).isEmpty();

        machines.add("d");
        reconcile();

        assertThat(evictions()).containsExactly(FIRST + "-0");
    }

    @Test
    void theReasonSaysWhetherTheQuorumDependsOnOneOfSeveralMachines() {
        machines.add("a");
        machines.add("control", 2, "{taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]}");
        namespace.createNodeSet("data", "{nodes: 5, scheduling: {nodeSelector: {disk: ssd}}}");
        namespace.createNodeSet("solo", "{nodes: 1}");
        machines.runNodeSet("data", "a", "a", "a", "a", "a");
        machines.runNodeSet("solo", "a");
        namespace.awaitNodeSet("data", "NodesSpread", "SingleMachine");
        namespace.awaitNodeSet("solo", "Ready", "Ready");
        assertThat(namespace.nodeSetCondition("solo", "NodesSpread").getReason())
                .isEmpty();

        machines.add("b", "c");
        reconcile();
        namespace.awaitNodeSet("data", "NodesSpread", "MajorityOnOneMachine");
        assertThat(evictions()).as("no machine has the label").isEmpty();

        List.of(FIRST, SECOND).forEach(node -> machines.movePod(node, "b"));
        machines.movePod(THIRD, "c");
        namespace.awaitNodeSet("data", "NodesSpread", "SharedMachine");
        awaitMessage("Kubernetes node a runs holdfast-data-3, holdfast-data-4; Kubernetes node b runs holdfast-data-0,"
                + " holdfast-data-1; no other Kubernetes node can take a Redis node");
    }

    /** With the hard rule, a node that restarts would find no machine. */
    @Test
    void requiredTakesEffectWhenEachNodeHasAMachineOfItsOwn() {
        crowd("{}");

        namespace.createNodeSet("data", "{scheduling: {spread: Required}}");
        awaitMessage("spread: Required takes effect when each Redis node has a Kubernetes node of its own");
        assertThat(List.of(FIRST, SECOND, THIRD))
                .allMatch(node -> machines.statefulSet(node).getMetadata().getGeneration() == 1);

        machines.movePod(SECOND, "c");
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(List.of(FIRST, SECOND, THIRD))
                        .map(node -> template(node)
                                .getTopologySpreadConstraints()
                                .getFirst()
                                .getMinDomains())
                        .containsExactly(3, 3, 3));
    }

    /** Its template gives the scheduler no reason to choose another machine. */
    @Test
    void aNodeOfAnOlderVersionGetsANewTemplateOnlyWhenItCanMove() {
        crowd("{}");
        loops.close();
        for (String node : List.of(FIRST, SECOND, THIRD)) {
            server.client()
                    .resource(machines.statefulSet(node))
                    .patch(
                            PatchContext.of(PatchType.JSON_MERGE),
                            "{\"spec\":{\"template\":{\"spec\":{\"affinity\":null}}}}");
            namespace.makeReady(node);
        }
        loops = TestReconcileLoops.start(server, namespace, loops.nodes);
        reconcile();
        assertThat(List.of(FIRST, SECOND, THIRD))
                .allMatch(node -> template(node).getAffinity() == null);

        machines.change("c", "{}");
        reconcile();

        assertThat(List.of(FIRST, SECOND, THIRD))
                .filteredOn(node -> template(node).getAffinity() != null)
                .containsExactly(SECOND);
        assertThat(evictions())
                .as("the next pod could still have the old template")
                .isEmpty();
        namespace.makeOutdated(SECOND);
        await().atMost(AWAIT_TIMEOUT).until(() -> machines.isEvicted(SECOND));
    }

    /** As after a drain of machine c. */
    private void crowd(String spec) {
        machines.add("a", "b");
        machines.add("c", 2, CORDONED);
        namespace.createNodeSet("data", spec);
        machines.runNodeSet("data", "a", "a", "b");
        namespace.awaitNodeSet("data", "UpToDate", "AllReplaced");
        awaitMessage("no other Kubernetes node can take a Redis node");
        namespace.awaitNodeSet("data", "NodesSpread", "MajorityOnOneMachine");
    }

    /** Returns after a whole reconciliation that began after this call. */
    private void reconcile() {
        RedisNodeSet set = namespace.nodeSet("data");
        // The first may have begun earlier. The second has written its status when the third is counted.
        for (int round = 0; round < 3; round++) {
            int before = loops.nodes.reconciliationsOf("data");
            server.client()
                    .resource(set)
                    .patch(
                            PatchContext.of(PatchType.JSON_MERGE),
                            "{\"metadata\":{\"annotations\":{\"holdfast.dev/test\":\"" + System.nanoTime() + "\"}}}");
            await().atMost(AWAIT_TIMEOUT)
                    .pollInterval(Duration.ofMillis(10))
                    .until(() -> loops.nodes.reconciliationsOf("data") > before);
        }
    }

    private void noteMoves(int count, Duration ago) {
        server.client()
                .resource(machines.statefulSet(FIRST))
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"annotations\":{\"%s\":\"%d %s\"}}}"
                                .formatted(MOVES, count, Instant.now().minus(ago)));
    }

    private Map<String, String> annotations() {
        return machines.statefulSet(FIRST).getMetadata().getAnnotations();
    }

    private PodSpec template(String node) {
        return machines.statefulSet(node).getSpec().getTemplate().getSpec();
    }

    private String message() {
        return namespace.nodeSetCondition("data", "NodesSpread").getMessage();
    }

    private void awaitMessage(String part) {
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> assertThat(message()).contains(part));
    }

    /** Without a kubelet, an evicted pod stays until the test replaces it. */
    private List<String> evictions() {
        return namespace.list(Pod.class).stream()
                .filter(pod -> pod.getMetadata().getDeletionTimestamp() != null)
                .map(pod -> pod.getMetadata().getName())
                .toList();
    }
}
