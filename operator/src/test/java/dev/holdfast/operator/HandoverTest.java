package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLockStatus.Successor;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.apps.Deployment;
import io.fabric8.kubernetes.api.model.apps.ReplicaSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.http.BasicBuilder;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.Interceptor;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** In a rollout, the operator requests that the holder of an exposed lock hands over to a new pod. */
@Tag("slice-rollouts")
@ExtendWith(RealApiServer.class)
class HandoverTest {

    private static final String GATED = "{exposure: {readinessGate: Holder}}";
    private static final String REVISION_HASH = "controller-revision-hash";

    private TestNamespace namespace;
    private TestPods pods;
    private TestWorkloads workloads;
    private TestReconcileLoops loops;

    @BeforeEach
    void start(ApiServer server) {
        namespace = TestNamespace.create(server.client());
        pods = namespace.pods();
        workloads = new TestWorkloads(server.client(), namespace.name());
        loops = TestReconcileLoops.start(server, namespace);
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    /**
     * Creates two revisions of one Deployment. A pod of the old one holds the lock.
     *
     * @return the new revision
     */
    private ReplicaSet rollOut(String lockSpec) {
        namespace.createLock("payments", lockSpec);
        Deployment deployment = workloads.deployment("web", "payments", "replicas: 2", 2);
        ReplicaSet old = workloads.replicaSet(deployment, 1);
        ReplicaSet next = workloads.replicaSet(deployment, 2);
        pods.create("web-old", "10.1.1.1", "payments", old, Map.of());
        pods.create("web-other", "10.1.1.2", "payments", old, Map.of());
        pods.create("web-new", "10.1.1.3", "payments", next, Map.of());
        pods.setContainersReady("web-old", true);
        pods.reportHeld("web-old", "payments", 100);
        pods.setContainersReady("web-other", true);
        pods.reportCampaigning("web-other", "payments");
        pods.reportCampaigning("web-new", "payments");
        namespace.awaitHolder("payments", "web-old:100");
        return next;
    }

    /** Waits, because the operator needs a moment to react. */
    private void assertNoHandoverIsRequested() {
        await().during(Duration.ofSeconds(2))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> pods.handoverAnnotation("web-old", "payments").isEmpty()
                        && pods.handoverAnnotation("web-other", "payments").isEmpty());
    }

    @Test
    void aHandoverWaitsForTheNewPodsContainers() {
        rollOut(GATED);
        assertNoHandoverIsRequested();

        pods.setContainersReady("web-new", true);

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.handoverAnnotation("web-old", "payments").equals("100 web-new"));
        // The Event is written after the annotation.
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(namespace.list(Event.class))
                        .filteredOn(event -> event.getReason().equals("HandOverRequested"))
                        .extracting(Event::getMessage)
                        .containsExactly(
                                "web-old has an older revision; the operator requests a hand-over to web-new"));

        pods.reportHeld("web-new", "payments", 200);

        namespace.awaitHolder("payments", "web-new:200");
        assertThat(pods.handoverAnnotation("web-new", "payments")).isEmpty();
    }

    @Test
    void aHandoverThatTheApiServerContradictsIsNotRequested(ApiServer server) {
        // The new pod fails just before the operator reads it, so the cached pod that led to the plan is stale.
        AtomicBoolean hasFailed = new AtomicBoolean();
        loops.close();
        loops = TestReconcileLoops.start(server, namespace, server.operatorConfig(Chart.NAMESPACE), new Interceptor() {
            @Override
            public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
                if (request.method().equals("GET")
                        && request.uri().getPath().endsWith("/pods/web-new")
                        && !hasFailed.getAndSet(true)) {
                    pods.setContainersReady("web-new", false);
                }
            }
        });
        rollOut(GATED);

        pods.setContainersReady("web-new", true);

        await().atMost(AWAIT_TIMEOUT).untilTrue(hasFailed);
        assertNoHandoverIsRequested();
        pods.setContainersReady("web-new", true);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.handoverAnnotation("web-old", "payments").equals("100 web-new"));
    }

    @Test
    void aPodThatDoesNotCampaignIsNotNamed() {
        ReplicaSet next = rollOut(GATED);
        pods.create("web-idle", "10.1.1.4", "payments", next, Map.of());
        pods.setContainersReady("web-idle", true);
        assertNoHandoverIsRequested();

        pods.reportCampaigning("web-idle", "payments");

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.handoverAnnotation("web-old", "payments").equals("100 web-idle"));
    }

    @Test
    void aPodIsNamedInOneRequestOnly() {
        rollOut(GATED);
        pods.setContainersReady("web-new", true);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> !pods.handoverAnnotation("web-old", "payments").isEmpty());
        // Another old pod won. A second request to the same new pod could repeat this forever.
        pods.reportHeld("web-other", "payments", 200);
        namespace.awaitHolder("payments", "web-other:200");
        await().during(Duration.ofSeconds(2))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> pods.handoverAnnotation("web-other", "payments").isEmpty());
    }

    @Test
    void aLockWithAServiceIsHandedOverToo() {
        rollOut("{exposure: {service: {ports: [{port: 80}]}}}");
        assertNoHandoverIsRequested();
        pods.setContainersReady("web-new", true);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.handoverAnnotation("web-old", "payments").equals("100 web-new"));
    }

    @Test
    void aLockThatIsNotExposedIsNotHandedOver() {
        rollOut("{}");
        pods.setContainersReady("web-new", true);
        assertNoHandoverIsRequested();
    }

    @Test
    void theStatusPutsTheNewestRevisionFirstEvenIfNoRolloutMovesTheLock() {
        rollOut("{}");
        awaitSuccessors(new Successor("web-other", 1, null, null), new Successor("web-new", null, null, null));

        pods.setContainersReady("web-new", true);

        awaitSuccessors(new Successor("web-new", 1, null, null), new Successor("web-other", 2, null, null));
    }

    @Test
    void theRestOfTheStatusIsWrittenIfOnlyTheSuccessorsNeedTheRevisions(ApiServer server) {
        AtomicBoolean isFailing = new AtomicBoolean();
        loops.close();
        loops = TestReconcileLoops.start(server, namespace, server.operatorConfig(Chart.NAMESPACE), new Interceptor() {
            @Override
            public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
                if (isFailing.get() && request.uri().getPath().contains("/replicasets/")) {
                    throw new KubernetesClientException("overloaded", 503, null);
                }
            }
        });
        rollOut("{}");
        awaitSuccessors(new Successor("web-other", 1, null, null), new Successor("web-new", null, null, null));

        isFailing.set(true);
        pods.reportHeld("web-other", "payments", 200);

        namespace.awaitHolder("payments", "web-other:200");
        assertThat(namespace.lock("payments").getStatus().successors()).isNull();
    }

    private void awaitSuccessors(Successor... expected) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(
                        () -> assertThat(namespace.lock("payments").getStatus().successors())
                                .containsExactly(expected));
    }

    @Test
    void aReplicaSetDeletesTheHolderLast() {
        rollOut("{}");
        await().atMost(AWAIT_TIMEOUT).until(() -> pods.deletionCost("web-old").equals("1000000007"));
        pods.reportHeld("web-new", "payments", 200);
        await().atMost(AWAIT_TIMEOUT).until(() -> pods.deletionCost("web-new").equals("1000000007"));
        await().atMost(AWAIT_TIMEOUT).until(() -> pods.deletionCost("web-old").isEmpty());

        // The operator keeps a cost that the user has set.
        namespace.createLock("reports", "{}");
        pods.create("alone", "10.1.1.9", "reports");
        pods.setDeletionCost("alone", "7");
        pods.reportHeld("alone", "reports", 300);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("reports").equals(List.of("alone")));
        assertThat(pods.deletionCost("alone")).isEqualTo("7");
        pods.killSidecar("alone");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("reports").isEmpty());
        assertThat(pods.deletionCost("alone")).isEqualTo("7");
    }

    @Test
    void theReplicaSetOfAnotherDeploymentIsNoRollout() {
        namespace.createLock("payments", GATED);
        Deployment first = workloads.deployment("one", "payments", "replicas: 1", 1);
        Deployment second = workloads.deployment("two", "payments", "replicas: 1", 7);
        pods.create("web-old", "10.1.1.1", "payments", workloads.replicaSet(first, 1), Map.of());
        pods.create("web-other", "10.1.1.2", "payments", workloads.replicaSet(second, 7), Map.of());
        pods.setContainersReady("web-other", true);
        pods.reportCampaigning("web-other", "payments");
        pods.reportHeld("web-old", "payments", 100);
        namespace.awaitHolder("payments", "web-old:100");
        assertNoHandoverIsRequested();
    }

    @Test
    void theRevisionHashShowsAStatefulSetsNewestPods() {
        namespace.createLock("payments", GATED);
        StatefulSet set = workloads.statefulSet("db", "payments", "replicas: 2\npodManagementPolicy: Parallel", "db-2");
        pods.create("db-0", "10.1.1.1", "payments", set, Map.of(REVISION_HASH, "db-1"));
        pods.create("db-1", "10.1.1.2", "payments", set, Map.of(REVISION_HASH, "db-2"));
        pods.setContainersReady("db-1", true);
        pods.reportCampaigning("db-1", "payments");

        pods.reportHeld("db-0", "payments", 100);

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.handoverAnnotation("db-0", "payments").equals("100 db-1"));
    }
}
