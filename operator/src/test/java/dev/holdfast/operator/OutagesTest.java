package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.OwnerReference;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** After an outage of the operator or the API server, the operator handles everything that has changed. */
@Tag("slice-operator")
@ExtendWith(RealApiServer.class)
class OutagesTest {

    /** Longer than a lease and a request that hangs. */
    private static final Duration LONG = Duration.ofSeconds(90);

    private static final List<Class<? extends HasMetadata>> OF_A_LOCK =
            List.of(Secret.class, Service.class, EndpointSlice.class, RoleBinding.class);

    static List<String> connections() {
        return List.of("closed", "silent");
    }

    @ParameterizedTest
    @MethodSource("connections")
    void afterAnApiServerOutageTheOperatorCatchesUpWithoutARestart(String connections, ApiServer server)
            throws Exception {
        // Given
        Chart chart = Chart.render();
        chart.install(server.client());
        TestNamespace namespace = TestNamespace.create(server.client());
        int port = URI.create(server.config().build().getMasterUrl()).getPort();
        try (FaultProxy proxy = new FaultProxy(new Endpoint("127.0.0.1", port));
                KubernetesClient client = OperatorClient.builder()
                        .withConfig(server.operatorConfig(Chart.NAMESPACE)
                                .withMasterUrl("https://" + proxy.endpoint())
                                .build())
                        .build();
                OperatorApp replica = new OperatorApp(
                        Replicas.config(Set.of(namespace.name())), client, new FakeNodes(_ -> "Bootstrapping"))) {
            replica.start();
            namespace.createLock("payments", "{}");
            namespace.bringUpNodes();
            TestPods pods = namespace.pods();
            pods.create("app-1", "10.1.1.1", "payments");
            pods.create("app-2", "10.1.1.2", "payments");
            pods.reportHeld("app-1", "payments", 100);
            namespace.awaitHolder("payments", "app-1:100");

            // When
            if (connections.equals("silent")) {
                proxy.dropAllData();
            } else {
                proxy.rewriteResponses(_ -> new byte[0]);
                proxy.closeConnections();
            }
            await().atMost(LONG).until(() -> !replica.isLeading());
            assertThat(replica.notReadyReasons()).isEmpty();
            pods.delete("app-1");
            pods.reportHeld("app-2", "payments", 200);
            namespace.createLock("orders", "{nodeSet: absent}");
            proxy.rewriteResponses(UnaryOperator.identity());
            proxy.heal();

            // Then
            await().atMost(LONG).until(replica::isLeading);
            await().atMost(LONG).until(() -> namespace.holderOf("payments"), "app-2:200"::equals);
            namespace.awaitLock("orders", "Ready", "NodeSetMissing");
            assertThat(replica.notReadyReasons()).isEmpty();
        } finally {
            chart.uninstall(server.client());
        }
    }

    @Test
    void anOperatorCatchesUpAfterItsStart(ApiServer server) {
        // Given
        TestNamespace namespace = TestNamespace.create(server.client());
        TestPods pods = namespace.pods();
        try (TestReconcileLoops loops = TestReconcileLoops.start(server, namespace)) {
            List.of("vanished", "superseded", "quiet").forEach(lock -> namespace.createLock(lock, "{}"));
            namespace.bringUpNodes();
            pods.create("app-1", "10.1.1.1", "vanished,superseded,quiet");
            pods.create("app-2", "10.1.1.2", "superseded,quiet");
            pods.create("app-3", "10.1.1.3", "vanished");
            pods.reportHeld("app-3", "vanished", 10);
            pods.reportHeld("app-1", "superseded", 20);
            pods.reportHeld("app-1", "quiet", 30);
            namespace.awaitHolder("vanished", "app-3:10");
            namespace.awaitHolder("superseded", "app-1:20");
            namespace.awaitHolder("quiet", "app-1:30");
            assertThat(loops.nodes.admitted).hasSize(1);
        }

        // When
        pods.delete("app-3");
        pods.reportHeld("app-2", "superseded", 21);

        // Then
        try (TestReconcileLoops again = TestReconcileLoops.start(server, namespace)) {
            namespace.awaitHolder("vanished", "");
            namespace.awaitHolder("superseded", "app-2:21");
            await().atMost(AWAIT_TIMEOUT)
                    .until(() ->
                            pods.condition("app-1", "superseded").getStatus().equals("False"));
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> pods.podsWithHolderLabel("superseded").equals(List.of("app-2")));
            assertThat(namespace.holderOf("quiet")).isEqualTo("app-1:30");
            assertThat(again.nodes.admitted).isEmpty();
        }
    }

    @Test
    void aLockThatWasRecreatedDuringAnOutageGetsItsObjects(ApiServer server) {
        // Given
        TestNamespace namespace = TestNamespace.create(server.client());
        String spec = "{exposure: {service: {ports: [{port: 80}]}}}";
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.createLock("payments", spec);
            namespace.bringUpNodes();
            namespace.pods().create("app-1", "10.1.1.1", "payments");
            namespace.pods().reportHeld("app-1", "payments", 100);
            namespace.awaitHolder("payments", "app-1:100");
            await().atMost(AWAIT_TIMEOUT).until(() -> owned(namespace).size() == OF_A_LOCK.size());
        }
        DistributedLock before = namespace.lock("payments");

        // When
        server.client().resource(before).delete();
        await().atMost(AWAIT_TIMEOUT).until(() -> !namespace.exists(DistributedLock.class, "payments"));
        namespace.createLock("payments", spec);

        // Then
        try (TestReconcileLoops _ = TestReconcileLoops.start(server, namespace)) {
            namespace.awaitHolder("payments", "app-1:100");
            collectGarbageOf(before, namespace);
            String uid = namespace.lock("payments").getMetadata().getUid();
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> owned(namespace).stream()
                                    .filter(object -> owners(object).contains(uid))
                                    .count()
                            == OF_A_LOCK.size());
            namespace.awaitLock("payments", "Ready", "Ready");
        }
    }

    private static List<HasMetadata> owned(TestNamespace namespace) {
        return OF_A_LOCK.stream()
                .<HasMetadata>flatMap(kind -> namespace.list(kind).stream())
                .filter(object -> object.getMetadata().getOwnerReferences().stream()
                        .anyMatch(owner -> owner.getKind().equals("DistributedLock")))
                .toList();
    }

    private static List<String> owners(HasMetadata object) {
        return object.getMetadata().getOwnerReferences().stream()
                .map(OwnerReference::getUid)
                .toList();
    }

    /** Like the garbage collector, which does not run here. */
    private static void collectGarbageOf(HasMetadata gone, TestNamespace namespace) {
        Stream.of(owned(namespace))
                .flatMap(List::stream)
                .filter(object ->
                        owners(object).equals(List.of(gone.getMetadata().getUid())))
                .forEach(object -> namespace.client().resource(object).delete());
    }
}
