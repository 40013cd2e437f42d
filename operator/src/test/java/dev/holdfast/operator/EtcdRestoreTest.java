package dev.holdfast.operator;

import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.HttpCalls;
import dev.holdfast.operator.leader.LeaderElection;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.api.model.ConfigMapBuilder;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.api.model.coordination.v1.LeaseBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.dsl.Resource;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A second API server with a lower revision stands for the first one after a restore of its etcd. */
@Tag("slice-operator")
@ExtendWith(RealApiServer.class)
class EtcdRestoreTest {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** More than the operator writes during the test. */
    private static final int LOST_WRITES = 300;

    @Test
    void aStandbyFillsNewCaches(@TempDir Path certificate) throws Exception {
        try (ApiServer before = RealApiServer.startSecondServer();
                ApiServer restored = RealApiServer.startSecondServer();
                FaultProxy proxy = new FaultProxy(endpoint(before));
                KubernetesClient client = new KubernetesClientBuilder()
                        .withConfig(before.operatorConfig(Chart.NAMESPACE)
                                .withMasterUrl("https://" + proxy.endpoint())
                                .build())
                        .build();
                OperatorApp standby = new OperatorApp(
                        Replicas.config(Set.of(), certificate.toString()), client, new FakeNodes(_ -> ""))) {
            OperatorRights.grant(restored.client(), Chart.NAMESPACE);
            TestNamespace shop = lockThatIsHeldBy(restored, "10.1.1.2");
            new InstallationRecord(before.client(), Chart.NAMESPACE).load();
            for (int write = 0; write < LOST_WRITES; write++) {
                renewLeaseOfAnotherReplica(before, write);
            }
            lockThatIsHeldBy(before, "10.1.1.1");
            standby.start();
            String metrics = "http://127.0.0.1:" + standby.healthPort() + "/metrics";
            await().atMost(TIMEOUT).until(() -> HttpCalls.get(metrics).body().contains("caches_current 1.0"));
            await().during(Duration.ofSeconds(2)).until(() -> !standby.isLeading());

            proxy.routeTo(endpoint(restored));
            proxy.closeConnections();

            await().atMost(TIMEOUT).until(() -> shop.endpoints("payments"), List.of("10.1.1.2")::equals);
        }
    }

    /** The restored state is newer than the start of the leader's term, and its Lease still names that leader. */
    @Test
    void aLeaderFillsNewCaches(@TempDir Path certificate) throws Exception {
        try (ApiServer before = RealApiServer.startSecondServer();
                ApiServer restored = RealApiServer.startSecondServer();
                FaultProxy proxy = new FaultProxy(endpoint(before));
                KubernetesClient client = new KubernetesClientBuilder()
                        .withConfig(before.operatorConfig(Chart.NAMESPACE)
                                .withMasterUrl("https://" + proxy.endpoint())
                                .build())
                        .build();
                OperatorApp leader = new OperatorApp(
                        Replicas.config(Set.of(), certificate.toString()), client, new FakeNodes(_ -> ""))) {
            OperatorRights.grant(restored.client(), Chart.NAMESPACE);
            TestNamespace shop = lockThatIsHeldBy(restored, "10.1.1.2");
            for (int write = 0; write < LOST_WRITES / 3; write++) {
                renewLeaseOfAnotherReplica(restored, write);
            }
            leader.start();
            await().atMost(TIMEOUT).until(leader::isLeading);
            lockThatIsHeldBy(before, "10.1.1.1");
            for (int write = 0; write < LOST_WRITES; write++) {
                before.client()
                        .resource(new ConfigMapBuilder()
                                .withNewMetadata()
                                .withNamespace("shop")
                                .withName("lost-" + write)
                                .endMetadata()
                                .build())
                        .create();
            }
            await().during(Duration.ofSeconds(5)).until(leader::isLeading);
            lease(restored)
                    .edit(it -> new LeaseBuilder(it)
                            .withSpec(lease(before).require().getSpec())
                            .build());

            proxy.routeTo(endpoint(restored));
            proxy.closeConnections();

            await().atMost(TIMEOUT).until(() -> shop.endpoints("payments"), List.of("10.1.1.2")::equals);
        }
    }

    private static Resource<Lease> lease(ApiServer server) {
        return server.client().leases().inNamespace(Chart.NAMESPACE).withName(LeaderElection.LEASE_NAME);
    }

    private static Endpoint endpoint(ApiServer server) {
        return new Endpoint("127.0.0.1", server.client().getMasterUrl().getPort());
    }

    private static TestNamespace lockThatIsHeldBy(ApiServer server, String address) {
        TestNamespace shop = TestNamespace.create(server.client(), "shop");
        shop.createLock("payments", "{nodeSet: absent, exposure: {service: {ports: [{port: 80}]}}}");
        shop.pods().create("app", address, "payments");
        shop.pods().reportHeld("app", "payments", 100);
        return shop;
    }

    private static void renewLeaseOfAnotherReplica(ApiServer server, int count) {
        server.client()
                .resource(new LeaseBuilder()
                        .withNewMetadata()
                        .withNamespace(Chart.NAMESPACE)
                        .withName(LeaderElection.LEASE_NAME)
                        .endMetadata()
                        .withNewSpec()
                        .withHolderIdentity("another")
                        .withLeaseDurationSeconds(3600)
                        .withAcquireTime(ZonedDateTime.now(ZoneOffset.UTC))
                        .withRenewTime(ZonedDateTime.now(ZoneOffset.UTC))
                        .withLeaseTransitions(count)
                        .endSpec()
                        .build())
                .serverSideApply();
    }
}
