package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.CandidateReport;
import dev.holdfast.contract.ConnectionFailure;
import dev.holdfast.crds.RedisNodeSet;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.ServiceBuilder;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Conditions say what is wrong and what to change. One bad resource stops no other. */
@ExtendWith(RealApiServer.class)
@Tag("slice-operator")
class ExplanationsTest {

    private ApiServer server;
    private TestNamespace namespace;
    private TestReconcileLoops loops;

    @BeforeEach
    void start(ApiServer given) {
        server = given;
        namespace = TestNamespace.create(server.client());
        loops = TestReconcileLoops.start(server, namespace);
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    @Test
    void aQuotaThatRefusesRedisPodsIsNamed() {
        namespace.createNodeSet("default", "{}");
        namespace.awaitNodeSet("default", "Ready", "NodesStarting");

        namespace.refusePodOf("holdfast-default-0", "failed quota: cpu: must specify limits.cpu");

        namespace.awaitNodeSet("default", "Ready", "ObjectRefused");
        assertThat(namespace.nodeSetCondition("default", "Ready").getMessage())
                .isEqualTo("Pod refused: failed quota: cpu: must specify limits.cpu");
        namespace.bringUpNodes();
        namespace.awaitNodeSet("default", "UpToDate", "AllReplaced");
    }

    @Test
    void aPendingRedisPodIsNamedBeforeAndAfterTheBootstrap() {
        namespace.createNodeSet("default", "{}");
        Pod wanted = namespace.outdatedPodOf("holdfast-default-0");
        wanted.getMetadata().getLabels().put("app.kubernetes.io/managed-by", "holdfast");
        var pod = server.client().resource(wanted);
        pod.create();
        String pending = "its pod holdfast-default-0-0 is Pending";
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(
                                namespace.nodeSetCondition("default", "Ready").getMessage())
                        .isEqualTo("Redis node holdfast-default-0 cannot be reached yet: " + pending
                                + "; see the pod's Events"));

        pod.subresource("status").patch(PatchContext.of(PatchType.JSON_MERGE), """
                {"status": {"containerStatuses": [{"name": "redis", "image": "registry.example/valkey:0",
                  "state": {"waiting": {"reason": "ErrImagePull", "message": "not found"}}}]}}""");
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(
                                namespace.nodeSetCondition("default", "Ready").getMessage())
                        .endsWith(pending + ": ErrImagePull with the image registry.example/valkey:0: not found"));

        String unbound = "0/3 nodes are available: pod has unbound immediate PersistentVolumeClaims.";
        pod.unlock()
                .editStatus(it -> it.edit()
                        .editOrNewStatus()
                        .withPhase("Pending")
                        .addNewCondition()
                        .withType("PodScheduled")
                        .withStatus("False")
                        .withMessage(unbound)
                        .endCondition()
                        .endStatus()
                        .build());
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(
                                namespace.nodeSetCondition("default", "Ready").getMessage())
                        .endsWith(pending + ": " + unbound));

        loops.nodes.isRunning = _ -> true;
        namespace.awaitNodeSet("default", "AllNodesVoting", "AllVote");
        loops.nodes.isRunning = node -> !node.equals("holdfast-default-0");
        namespace.makeReady("holdfast-default-1"); // This starts a reconciliation.
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(namespace
                                .nodeSetCondition("default", "AllNodesVoting")
                                .getMessage())
                        .endsWith("does not vote: " + pending + ": " + unbound));
    }

    @Test
    void aSidecarWithoutAQuorumThatIsOlderThanItsSecretIsNamed() {
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        namespace.awaitLock("payments", "Ready", "Ready");
        TestPods pods = namespace.pods();
        List.of("earlier", "later", "well").forEach(pod -> pods.create(pod, "10.1.1.1", "payments"));
        pods.runSidecarSince("earlier", "2020-01-01T00:00:00Z");
        pods.runSidecarSince("well", "2020-01-01T00:00:00Z");
        pods.runSidecarSince("later", "2120-01-01T00:00:00Z");
        pods.reportCampaigning("well", "payments");

        pods.reportNoQuorum("later", "payments");
        pods.reportNoQuorum("earlier", "payments");

        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(
                                namespace.lockCondition("payments", "Ready").getMessage())
                        .contains("; restart these pods")
                        .endsWith(": earlier"));
    }

    @Test
    void aLeaseDurationAboveTheMaximumIsExplained() {
        namespace.createNodeSet("default", "{}");
        namespace.createLock("payments", "{leaseDuration: 2m}");

        namespace.awaitLock("payments", "Ready", "LeaseTooLong");
        assertThat(namespace.lockCondition("payments", "Ready").getMessage())
                .isEqualTo(
                        "leaseDuration 2m is above maxLeaseDuration 1m of RedisNodeSet \"default\"; shorten it, or delete"
                                + " the lock and apply it again with another node set");
    }

    /** For example, a NetworkPolicy blocks egress from the lock's pods. */
    @Test
    void theMessageNamesNodesThatNoSidecarReaches() {
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        namespace.awaitLock("payments", "Ready", "Ready");
        namespace.pods().create("app-1", "10.1.1.1", "payments");
        namespace.pods().create("app-2", "10.1.1.2", "payments");

        namespace.pods().reportNoQuorum("app-1", "payments");
        namespace.pods().reportNoQuorum("app-2", "payments");

        namespace.awaitLock("payments", "Ready", "NodesUnreachable");
        assertThat(namespace.lockCondition("payments", "Ready").getMessage())
                .isEqualTo(
                        "the Redis nodes vote, but no sidecar of this lock reaches a quorum of them; a NetworkPolicy may block"
                                + " egress from the lock's pods to the cluster's DNS or to port 6379 of the Services holdfast-default-0,"
                                + " holdfast-default-1, holdfast-default-2 in namespace " + namespace.name());
        assertThat(namespace.lockCondition("payments", "NodeSetReady").getStatus())
                .isEqualTo("True");

        for (var advice : Map.of(
                        ConnectionFailure.NO_DNS_RESPONSE, "get no response from DNS",
                        ConnectionFailure.NO_SUCH_NAME, "do not exist",
                        ConnectionFailure.PASSWORD_REFUSED, "refuse the sidecars' password",
                        ConnectionFailure.TIMEOUT, "time out; a NetworkPolicy may block")
                .entrySet()) {
            CandidateReport report = advice.getKey().addTo(CandidateReport.noQuorum(0, 3, 2));
            namespace.pods().reportNoQuorum("app-1", "payments", report.conditionMessage());
            await().atMost(AWAIT_TIMEOUT)
                    .until(
                            () -> namespace.lockCondition("payments", "Ready").getMessage(),
                            message -> message.contains(advice.getValue()));
        }

        namespace.pods().reportHeld("app-2", "payments", 100);

        namespace.awaitLock("payments", "Ready", "Ready");
    }

    @Test
    void aClusterWithoutItsOwnRedisIsExplained() {
        namespace.createLockOnCluster("payments", "{}");

        namespace.awaitLock("payments", "Ready", "NodeSetMissing");
        assertThat(namespace.lockCondition("payments", "Ready").getMessage()).contains("clusterNodeSet.enabled");
    }

    @Test
    void aMissingNodeSetIsReportedAndNotCreated() {
        namespace.createLock("payments", "{nodeSet: special}");

        namespace.awaitLock("payments", "Ready", "NodeSetMissing");
        assertThat(namespace.list(RedisNodeSet.class)).isEmpty();
    }

    @Test
    void foreignObjectsStayAndTheLockSaysSo() {
        server.client()
                .resource(new ServiceBuilder()
                        .withNewMetadata()
                        .withName("payments")
                        .withNamespace(namespace.name())
                        .endMetadata()
                        .withNewSpec()
                        .addToSelector("app", "payments")
                        .addNewPort()
                        .withPort(8080)
                        .endPort()
                        .endSpec()
                        .build())
                .create();

        namespace.createLock("payments", "{exposure: {service: {ports: [{port: 80}]}}}");
        namespace.bringUpNodes();
        namespace.pods().create("app-1", "10.1.1.1", "payments");
        namespace.pods().reportHeld("app-1", "payments", 100);

        namespace.awaitHolder("payments", "app-1:100");
        namespace.awaitLock("payments", "Ready", "ObjectRefused");
        assertThat(namespace.lockCondition("payments", "Ready").getMessage())
                .startsWith(
                        "Service refused: another object has this name, and Holdfast did not create it; delete it, or choose"
                                + " another name: ");
        var service = server.client()
                .services()
                .inNamespace(namespace.name())
                .withName("payments")
                .get();
        assertThat(service.getSpec().getPorts()).extracting("port").containsExactly(8080);
        assertThat(service.getMetadata().getOwnerReferences()).isEmpty();
    }

    /** Specs that the CRDs accept, each with a word that the message must contain. */
    @ParameterizedTest
    @CsvSource(
            delimiter = ';',
            value = {
                "{resources: {requests: {memory: 1Gi}, limits: {memory: 64Mi}}}; memory",
                "{scheduling: {tolerations: [{operator: Perhaps}]}}; Perhaps",
                "{scheduling: {nodeSelector: {zone: 'a b'}}}; a b",
            })
    void anImpossibleSpecIsExplainedAndStopsNoOther(String spec, String named) {
        namespace.createNodeSet("bad", spec);
        namespace.createNodeSet("good", "{nodes: 1}");

        namespace.bringUpNodes("good", 1);
        namespace.awaitNodeSet("good", "Ready", "Ready");
        namespace.awaitNodeSet("bad", "Ready", "ObjectRefused");
        Condition ready = namespace.nodeSetCondition("bad", "Ready");
        assertThat(namespace.nodeSetCondition("bad", "Bootstrapped").getMessage())
                .contains(named);
        assertThat(ready.getMessage()).contains(named);
        assertThat(ready.getStatus()).isEqualTo("False");
    }

    @Test
    void aCorrectedSpecIsApplied() {
        namespace.createNodeSet("data", "{nodes: 1, resources: {requests: {memory: 1Gi}, limits: {memory: 64Mi}}}");
        namespace.awaitNodeSet("data", "Ready", "ObjectRefused");

        namespace.createNodeSet("data", "{nodes: 1, resources: {limits: {memory: 1024Mi}}}");

        namespace.bringUpNodes("data", 1);
        namespace.awaitNodeSet("data", "Ready", "Ready");
    }

    @Test
    void aBadChangeIsExplainedAndTheOldNodesStillVote() {
        namespace.createNodeSet("data", "{nodes: 1}");
        namespace.bringUpNodes("data", 1);
        namespace.awaitNodeSet("data", "UpToDate", "AllReplaced");

        namespace.createNodeSet("data", "{nodes: 1, resources: {requests: {memory: 1Gi}, limits: {memory: 64Mi}}}");

        namespace.awaitNodeSet("data", "UpToDate", "ObjectRefused");
        assertThat(namespace.nodeSetCondition("data", "UpToDate").getMessage())
                .contains("Invalid value: \"1Gi\": must be less than or equal to memory limit");
        assertThat(namespace.nodeSetCondition("data", "Ready").getStatus()).isEqualTo("True");
    }

    /** So a user can tell a slow operator from a missing one. */
    @Test
    void theFirstStatusHasConditionsAndTheGeneration() {
        namespace.createLock("payments", "{nodeSet: data}");
        namespace.createNodeSet("data", "{}");

        namespace.awaitNodeSet("data", "Ready", "NodesStarting");
        namespace.awaitLock("payments", "Ready", "NodeSetStarting");
        assertThat(namespace.nodeSet("data").getStatus().observedGeneration()).isEqualTo(1);
        assertThat(namespace.nodeSet("data").getStatus().conditions())
                .extracting(Condition::getType)
                .contains("Ready", "Bootstrapped", "QuorumAvailable", "AllNodesVoting");
        assertThat(namespace.status("payments").orElseThrow().observedGeneration())
                .isEqualTo(1);
        assertThat(namespace.status("payments").orElseThrow().conditions())
                .extracting(Condition::getType)
                .contains("Ready", "NodeSetReady", "Held");
        assertThat(List.of(namespace.lockCondition("payments", "Ready"), namespace.nodeSetCondition("data", "Ready")))
                .allSatisfy(condition -> {
                    assertThat(condition.getObservedGeneration()).isEqualTo(1);
                    assertThat(condition.getLastTransitionTime()).isNotEmpty();
                    assertThat(condition.getMessage()).isNotEmpty();
                });
    }
}
