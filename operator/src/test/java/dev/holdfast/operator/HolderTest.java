package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLockStatus;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.ServiceBuilder;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** The status shows the holder that pods report. The operator corrects outdated pod conditions. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class HolderTest {

    private TestNamespace namespace;
    private TestPods pods;
    private TestReconcileLoops loops;

    @BeforeEach
    void start(ApiServer server) {
        namespace = TestNamespace.create(server.client());
        pods = namespace.pods();
        loops = TestReconcileLoops.start(server, namespace);
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    private void holdWithAppOne() {
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        pods.create("app-1", "10.1.1.1", "payments");
        pods.reportHeld("app-1", "payments", 100);
        namespace.awaitHolder("payments", "app-1:100");
    }

    @Test
    void theHolderIsShownFromPodConditions() {
        namespace.createLock("payments", "{exposure: {service: {ports: [{port: 80, targetPort: 8080}]}}}");
        namespace.bringUpNodes();
        pods.create("app-1", "10.1.1.1", "payments");
        pods.create("app-2", "10.1.1.2", "payments");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.status("payments").orElseThrow().candidates() == 2);
        assertThat(namespace.lockCondition("payments", "Held").getStatus()).isEqualTo("False");

        pods.reportHeld("app-1", "payments", 100);

        namespace.awaitHolder("payments", "app-1:100");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.endpoints("payments").equals(List.of("10.1.1.1")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-1")));

        assertThat(namespace.status("payments").orElseThrow().holders())
                .extracting(DistributedLockStatus.Holder::pod)
                .containsExactly("app-1");

        // The new holder reports before the old one's condition changes.
        pods.reportHeld("app-2", "payments", 200);

        namespace.awaitHolder("payments", "app-2:200");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.endpoints("payments").equals(List.of("10.1.1.2")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-2")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.condition("app-1", "payments").getStatus().equals("False"));
        assertThat(namespace.status("payments").orElseThrow().transitions()).isEqualTo(2);
        assertThat(namespace.list(Event.class))
                .filteredOn(event -> event.getReason().equals("Acquired"))
                .extracting(Event::getMessage)
                .containsExactlyInAnyOrder("app-1 holds with fencing token 100", "app-2 holds with fencing token 200");
    }

    @Test
    void theHistoryHasEachTurnWithItsEndAlsoAfterARestartOfTheOperator(ApiServer server) {
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        pods.create("app-1", "10.1.1.1", "payments");
        pods.create("app-2", "10.1.1.2", "payments");
        pods.reportAcquired("app-1", "payments", 100);
        namespace.awaitHolder("payments", "app-1:100");

        pods.annotate("app-1", "resign.holdfast.dev/payments", "100 app-2");
        pods.report("app-1", "payments", "Campaigning", "no pod holds it");
        pods.reportAcquired("app-2", "payments", 200);
        namespace.awaitHolder("payments", "app-2:200");
        loops.close();
        pods.delete("app-2");
        pods.reportAcquired("app-1", "payments", 300);
        loops = TestReconcileLoops.start(server, namespace, loops.nodes);
        namespace.awaitHolder("payments", "app-1:300");

        assertThat(namespace.status("payments").orElseThrow().history())
                .extracting(turn -> turn.pod() + ' ' + turn.fencingToken() + ' ' + turn.ended())
                .containsExactly("app-1 100 HandedOver", "app-2 200 PodDeleted", "app-1 300 null");
    }

    @Test
    void severalHoldersAreShownEachInItsSlot() {
        namespace.createLock("payments", "{holders: 2, exposure: {service: {ports: [{port: 80, targetPort: 8080}]}}}");
        namespace.bringUpNodes();
        for (int i = 1; i <= 3; i++) {
            pods.create("app-" + i, "10.1.1." + i, "payments");
        }

        pods.reportHeld("app-2", "payments", 300);
        pods.reportHeld("app-1", "payments", 100, 1);

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.endpoints("payments").equals(List.of("10.1.1.2", "10.1.1.1")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-1", "app-2")));
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(namespace.status("payments").orElseThrow())
                        .satisfies(status -> {
                            assertThat(status.holders()).first().isEqualTo(status.holder());
                            assertThat(status.heldBy()).isEqualTo("app-2,app-1");
                            assertThat(status.holders())
                                    .extracting(DistributedLockStatus.Holder::slot)
                                    .containsExactly(0, 1);
                            assertThat(status.transitions()).isEqualTo(2);
                        }));
        assertThat(namespace.lockCondition("payments", "Held").getMessage()).isEqualTo("2 of 2 slots are held");

        pods.reportCampaigning("app-2", "payments");
        pods.reportHeld("app-3", "payments", 400);

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.endpoints("payments").equals(List.of("10.1.1.3", "10.1.1.1")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-1", "app-3")));
    }

    /** If the endpoint were emptied first, kube-proxy would delay the next holder, because it batches changes. */
    @Test
    @Timeout(120)
    void theEndpointMovesInOneStepAndIsEmptyOnlyWithoutAHolder() throws Exception {
        namespace.createLock("payments", "{exposure: {service: {ports: [{port: 80, targetPort: 8080}]}}}");
        namespace.bringUpNodes();
        pods.create("app-1", "10.1.1.1", "payments");
        pods.create("app-2", "10.1.1.2", "payments");
        List<List<String>> seen;
        Duration withoutHolder;
        long token = 100;
        do {
            seen = Collections.synchronizedList(new ArrayList<>());
            withoutHolder = moveFromAppOneToAppTwo(token, seen);
            token += 200;
            // After a second without a holder, the operator may empty the endpoint. Then the test tries again.
        } while (withoutHolder.toMillis() >= 1000);
        assertThat(seen).containsExactly(List.of("10.1.1.1"), List.of("10.1.1.2"));

        pods.reportCampaigning("app-2", "payments");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.endpoints("payments").isEmpty());
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").isEmpty());
    }

    /** Returns how long the lock had no holder. */
    private Duration moveFromAppOneToAppTwo(long token, List<List<String>> seen) throws Exception {
        pods.reportHeld("app-1", "payments", token);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.endpoints("payments").equals(List.of("10.1.1.1")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-1")));

        try (AutoCloseable _ = namespace.observeEndpoints("payments", seen::add)) {
            long released = System.nanoTime();
            pods.reportCampaigning("app-1", "payments");
            namespace.awaitHolder("payments", "");
            pods.reportHeld("app-2", "payments", token + 100);
            Duration withoutHolder = Duration.ofNanos(System.nanoTime() - released);
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> namespace.endpoints("payments").equals(List.of("10.1.1.2")));
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-2")));
            await().atMost(AWAIT_TIMEOUT).until(() -> seen.contains(List.of("10.1.1.2")));
            return withoutHolder;
        }
    }

    @Test
    void aForeignServiceGetsNoEndpoint() {
        createService("shopdb");

        exposeWithShopdb();

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-1")));
        assertThat(namespace.list(EndpointSlice.class)).isEmpty();
        assertThat(namespace.lockCondition("payments", "Ready").getMessage())
                .contains("Service refused", "delete it, or choose another name");
    }

    @Test
    void theEndpointIsDeletedWhenAForeignServiceReplacesItsOwn() {
        exposeWithShopdb();
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.endpoints("shopdb").equals(List.of("10.1.1.1")));

        // As kubectl replace does. The operator would recreate a deleted Service at once.
        namespace
                .client()
                .services()
                .inNamespace(namespace.name())
                .withName("shopdb")
                .unlock()
                .edit(own -> new ServiceBuilder(own)
                        .editMetadata()
                        .withLabels(Map.of())
                        .withOwnerReferences(List.of())
                        .endMetadata()
                        .build());

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.list(EndpointSlice.class).isEmpty());
        namespace.awaitLock("payments", "Ready", "ObjectRefused");
    }

    private void createService(String name) {
        namespace
                .client()
                .resource(new ServiceBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .withNamespace(namespace.name())
                        .endMetadata()
                        .withNewSpec()
                        .addNewPort()
                        .withPort(80)
                        .endPort()
                        .endSpec()
                        .build())
                .create();
    }

    private void exposeWithShopdb() {
        namespace.createLock("payments", "{exposure: {service: {name: shopdb, ports: [{port: 80}]}}}");
        namespace.bringUpNodes();
        pods.create("app-1", "10.1.1.1", "payments");
        pods.reportHeld("app-1", "payments", 100);
        namespace.awaitHolder("payments", "app-1:100");
    }

    /** Its kubelet may have failed, and report nothing. */
    @Test
    void aSupersededHolderWithAGateIsNotReady() {
        namespace.createLock("ledger", "{exposure: {readinessGate: Holder}}");
        namespace.bringUpNodes();
        pods.createGated("app-1", "10.1.1.1", "ledger");
        pods.createGated("app-2", "10.1.1.2", "ledger");
        pods.reportHeld("app-1", "ledger", 100);
        namespace.awaitHolder("ledger", "app-1:100");
        assertThat(pods.conditionOfType("app-1", "Ready").getStatus()).isEqualTo("True");

        pods.reportHeld("app-2", "ledger", 200);

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.conditionOfType("app-1", "Ready").getStatus().equals("False"));
        assertThat(pods.condition("app-1", "ledger").getReason()).isEqualTo("Superseded");
        assertThat(pods.conditionOfType("app-2", "Ready").getStatus()).isEqualTo("True");
    }

    @Test
    void aDeletedHolderIsNotShown() {
        holdWithAppOne();

        pods.delete("app-1");

        namespace.awaitHolder("payments", "");
        assertThat(namespace.lockCondition("payments", "Held").getStatus()).isEqualTo("False");
    }

    @Test
    void aPodWithATerminatedSidecarIsNoHolder() {
        holdWithAppOne();

        pods.killSidecar("app-1");

        namespace.awaitHolder("payments", "");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.condition("app-1", "payments").getStatus().equals("False"));
    }

    /** A sidecar may hold the lock before the kubelet reports that its container runs. */
    @Test
    void aHolderIsShownBeforeItsContainerStatus() {
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        pods.create("app-1", "10.1.1.1", "payments");
        pods.clearSidecarStatus("app-1");

        pods.reportHeld("app-1", "payments", 100);

        namespace.awaitHolder("payments", "app-1:100");
        await().during(Duration.ofSeconds(1))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> pods.condition("app-1", "payments").getStatus().equals("True"));
    }
}
