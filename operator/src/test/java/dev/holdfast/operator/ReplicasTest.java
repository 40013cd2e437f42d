package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.webhook.HttpsClient;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseSpec;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Of two replica processes, both answer and one reconciles. The other one can take over. */
@Tag("slice-operator")
@ExtendWith(RealApiServer.class)
class ReplicasTest {

    /** A lease of 15 s, and time for a busy machine. */
    private static final Duration TAKE_OVER = Duration.ofSeconds(60);

    @TempDir
    private Path directory;

    private ApiServer server;
    private Chart chart;
    private OperatorProcess one;
    private OperatorProcess two;

    @BeforeEach
    void start(ApiServer given) throws Exception {
        server = given;
        chart = Chart.render();
        chart.install(server.client());
        one = OperatorProcess.start(server, directory, "holdfast-operator-1");
        await().atMost(TAKE_OVER)
                .untilAsserted(() -> assertThat(one.isLeader()).as(one.log()).isTrue());
        two = OperatorProcess.start(server, directory, "holdfast-operator-2");
        await().atMost(TAKE_OVER)
                .untilAsserted(() ->
                        assertThat(two.probeSucceeds("/readyz")).as(two.log()).isTrue());
    }

    @AfterEach
    void stop() {
        one.close();
        two.close();
        chart.uninstall(server.client());
    }

    @Test
    void bothServeTheWebhookAndOneReconciles() throws Exception {
        assertThat(two.isLeader()).isFalse();
        for (OperatorProcess replica : List.of(one, two)) {
            assertThat(replica.probeSucceeds("/livez")).isTrue();
            assertThat(replica.probeSucceeds("/readyz")).isTrue();
            assertThat(new HttpsClient(
                                    replica.webhookPort(),
                                    "holdfast-webhook." + Chart.NAMESPACE + ".svc",
                                    Webhooks.caBundle(server))
                            .post("/mutate", "application/json", "{}")
                            .body())
                    .contains("AdmissionReview");
        }
    }

    /** As if one machine had the leader and the holder. The lock's lease is shorter than the operator's. */
    @Test
    void theOtherMovesTheServiceAtOnceAndThenTakesOverFromAKilledReplica() {
        String before = identity(server.client());
        TestNamespace namespace = lockThatAppOneHolds();
        one.kill();

        assertThatTheServiceMovesWhileThisLeads(namespace, before);

        await().atMost(TAKE_OVER)
                .untilAsserted(() -> assertThat(two.isLeader()).as(two.log()).isTrue());

        assertThatLocksAreReconciled();
        assertThat(identity(server.client())).isNotEqualTo(before).startsWith("holdfast-operator-2_");
    }

    /** As if its machine were busy, or the API server slow. */
    @Test
    void aLeaderThatPausesKeepsItsLeaseWhileTheOtherMovesTheService() throws Exception {
        String before = identity(server.client());
        TestNamespace namespace = lockThatAppOneHolds();
        one.signal("STOP");

        assertThatTheServiceMovesWhileThisLeads(namespace, before);
        one.signal("CONT");

        namespace.awaitHolder("payments", "app-2:200"); // Only a leader writes the status.
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.endpoints("payments"), List.of("10.1.1.2")::equals);
        assertThat(identity(server.client())).isEqualTo(before);
        assertThat(one.log()).doesNotContain("stopped reconciling");
    }

    private TestNamespace lockThatAppOneHolds() {
        TestNamespace namespace = TestNamespace.create(server.client());
        namespace.createLock("payments", "{nodeSet: absent, exposure: {service: {ports: [{port: 80}]}}}");
        namespace.pods().create("app-1", "10.1.1.1", "payments");
        namespace.pods().create("app-2", "10.1.1.2", "payments");
        namespace.pods().reportHeld("app-1", "payments", 100);
        namespace.awaitHolder("payments", "app-1:100");
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.endpoints("payments"), List.of("10.1.1.1")::equals);
        return namespace;
    }

    private void assertThatTheServiceMovesWhileThisLeads(TestNamespace namespace, String leader) {
        namespace.pods().reportHeld("app-2", "payments", 200);

        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.endpoints("payments"), List.of("10.1.1.2")::equals);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.pods().podsWithHolderLabel("payments"), List.of("app-2")::equals);
        assertThat(namespace.pods().condition("app-1", "payments").getReason()).isEqualTo("Superseded");
        assertThat(identity(server.client()))
                .as("the lease has not expired yet")
                .isEqualTo(leader);
    }

    /** The replica releases its lease. It ends after a second, or the other replica already has it. */
    @Test
    void theOtherTakesOverFromATerminatedReplica() {
        one.terminate();
        await().atMost(TAKE_OVER).until(() -> !one.isAlive());

        LeaseSpec left = lease(server.client());
        if (!left.getHolderIdentity().startsWith("holdfast-operator-2_")) {
            assertThat(left.getLeaseDurationSeconds()).as(one.log()).isEqualTo(1);
        }
        await().atMost(TAKE_OVER).until(two::isLeader);
        assertThatLocksAreReconciled();
    }

    /** Its pod has the same name, but the old lease must not make it the leader. */
    @Test
    void aRestartedReplicaIsAnotherCandidate() throws Exception {
        String before = identity(server.client());
        two.close();
        one.kill();

        try (OperatorProcess again = OperatorProcess.start(server, directory, "holdfast-operator-1")) {
            await().atMost(TAKE_OVER)
                    .untilAsserted(
                            () -> assertThat(again.isLeader()).as(again.log()).isTrue());
            assertThat(identity(server.client())).isNotEqualTo(before).startsWith("holdfast-operator-1_");
            assertThatLocksAreReconciled();
        }
    }

    /** Fabric8's elector cannot read such a lease, and ends for good. */
    @Test
    void theOtherTakesOverAfterADamagedLease() {
        var lease = server.client().leases().inNamespace(Chart.NAMESPACE).withName("holdfast-operator");
        one.kill();
        lease.edit(damaged -> {
            damaged.getSpec().setLeaseDurationSeconds(null);
            return damaged;
        });
        // It reads the lease every 2 to 4.4 s.
        await().during(Duration.ofSeconds(6)).atMost(AWAIT_TIMEOUT).until(() -> !two.isLeader());

        lease.delete();

        await().atMost(TAKE_OVER)
                .untilAsserted(() -> assertThat(two.isLeader()).as(two.log()).isTrue());
        assertThatLocksAreReconciled();
    }

    private void assertThatLocksAreReconciled() {
        TestNamespace namespace = TestNamespace.create(server.client());
        namespace.createLock("payments", "{nodeSet: absent}");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.lockCondition("payments", "Ready").getReason(), "NodeSetMissing"::equals);
    }

    private static String identity(KubernetesClient client) {
        return lease(client).getHolderIdentity();
    }

    private static LeaseSpec lease(KubernetesClient client) {
        return client.leases()
                .inNamespace(Chart.NAMESPACE)
                .withName("holdfast-operator")
                .get()
                .getSpec();
    }
}
