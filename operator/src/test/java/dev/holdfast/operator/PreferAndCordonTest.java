package dev.holdfast.operator;

import static dev.holdfast.operator.PlacedPods.LOCK;
import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The operator moves locks for labels, cordons and readiness on a real API server. {@code SuccessionTest} has the rules. */
@Tag("slice-rollouts")
@ExtendWith(RealApiServer.class)
class PreferAndCordonTest {

    private static final String NAMED = "named.holdfast.dev/payments";
    private static final String FAILED = "failed.holdfast.dev/payments";
    private static final Duration LONG = Duration.ofHours(1);
    private static final PatchContext MERGE = PatchContext.of(PatchType.JSON_MERGE);

    private final TestNamespace namespace;
    private final PlacedPods pods;
    private final TestReconcileLoops loops;

    PreferAndCordonTest(ApiServer server) {
        namespace = TestNamespace.create(server.client());
        pods = new PlacedPods(namespace);
        loops = TestReconcileLoops.start(server, namespace);
    }

    @AfterEach
    void stop() {
        loops.close();
        new TestKubernetesNodes(namespace).close();
    }

    /** A lock that is Ready is reconciled only for a cause, or after two minutes. */
    private void holdInZoneC(String spec) {
        namespace.createLock(LOCK, spec);
        namespace.bringUpNodes();
        pods.create("c", "c", LONG);
        namespace.pods().reportHeld("c", LOCK, 100);
        namespace.awaitHolder(LOCK, "c:100");
        namespace.awaitLock(LOCK, "Ready", "Ready");
    }

    @Test
    void theOperatorWakesWhenTheFiveMinutesAreOverAndSaysWhyTheLockMoved() {
        holdInZoneC("{prefer: [{zone: a}]}");
        namespace.awaitLock(LOCK, "Preferred", "NoPodHasLabel");
        Instant began = Instant.now();

        pods.create("a", "a", Duration.ofSeconds(297));

        await().atMost(AWAIT_TIMEOUT).until(() -> pods.request("c").equals("100 a"));
        assertThat(Instant.now()).isAfter(began.plusSeconds(2));
        namespace.awaitLock(LOCK, "Preferred", "MovingToBetterPod");
        pods.handOver("c", "a", 200);
        namespace.awaitLock(LOCK, "Preferred", "BestPodHolds");
        assertThat(pods.firstTermEndReason()).isEqualTo("HandedOver: to a preferred pod");
        assertThat(pods.events("HandOverRequested"))
                .containsExactly("c has a worse rank in spec.prefer; the operator requests a hand-over to a");
        assertThat(namespace.pods().annotation("a", NAMED)).matches("100 1 \\d+");

        namespace.pods().reportHeld("a", LOCK, 200); // Now it has held for long.

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.pods().annotation("a", NAMED).isEmpty());
        assertThat(pods.events("BetterPodDidNotAcquire")).isEmpty();
    }

    @Test
    void anUnreadyHolderHandsOverAndAFailingSuccessorIsReplaced() {
        holdInZoneC("{exposure: {readinessGate: Holder}}");
        pods.create("d", "d", LONG);
        pods.create("e", "e", LONG);
        namespace.pods().annotate("d", FAILED, "50 7 1000");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.pods().annotation("d", FAILED).isEmpty());
        Instant unready = Instant.now().minusSeconds(12).truncatedTo(ChronoUnit.SECONDS);

        pods.setUnready("c", unready);

        await().atMost(AWAIT_TIMEOUT).until(() -> pods.request("c").equals("100 d"));
        assertThat(Instant.now()).isAfter(unready.plusSeconds(15));

        namespace.pods().report("d", LOCK, "Campaigning", "failing, follows pod c");

        await().atMost(AWAIT_TIMEOUT).until(() -> pods.request("c").equals("100 e"));
        pods.handOver("c", "e", 200);
        assertThat(pods.firstTermEndReason()).isEqualTo("HandedOver: its containers were not ready");
        assertThat(pods.events("HandOverRequested"))
                .containsExactlyInAnyOrder(
                        "c is not ready; the operator requests a hand-over to d",
                        "d was named as successor, but cannot work; the operator requests a hand-over to e");
        assertThat(namespace.pods().annotation("c", FAILED)).matches("100 1 \\d+");
    }

    @Test
    void theLockStaysWhileAllMachinesAreCordonedOneAfterAnother(ApiServer server) throws Exception {
        new TestKubernetesNodes(namespace).add("c", "d");
        holdInZoneC("{}");
        pods.create("d", "d", Duration.ZERO);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.status(LOCK).orElseThrow().candidates() == 2);

        // The pause gives a hasty operator time to act. On busy cores, kubectl may start too slowly for this test.
        for (String machine : List.of("c", "d")) {
            server.client().nodes().withName(machine).patch(MERGE, "{\"spec\": {\"unschedulable\": true}}");
            Thread.sleep(500);
        }

        await().during(Duration.ofSeconds(4))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> pods.request("c").isEmpty());
        server.kubectl("uncordon", "d");
        await().atMost(AWAIT_TIMEOUT).until(() -> pods.request("c").equals("100 d"));
    }

    @Test
    void aCordonMovesTheLockAndAFailedSuccessorIsNotNamedAgain(ApiServer server) throws Exception {
        new TestKubernetesNodes(namespace).add("c", "d", "e");
        holdInZoneC("{}");
        server.kubectl("cordon", "e");
        pods.create("d", "d", Duration.ZERO);
        pods.create("e", "e", Duration.ZERO);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.status(LOCK).orElseThrow().candidates() == 3);

        server.kubectl("cordon", "c");

        await().atMost(AWAIT_TIMEOUT).until(() -> pods.request("c").equals("100 d"));
        pods.handOver("c", "c", 200);
        assertThat(pods.firstTermEndReason()).isEqualTo("HandedOver: its Kubernetes node was cordoned");
        assertThat(pods.events("BetterPodDidNotAcquire"))
                .singleElement()
                .asString()
                .startsWith("d was named");
        assertThat(pods.request("c")).isEqualTo("100 d");

        server.kubectl("uncordon", "e");

        await().atMost(AWAIT_TIMEOUT).until(() -> pods.request("c").equals("200 e"));
    }
}
