package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.leader.LeaderElection;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.client.http.BasicBuilder;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.Interceptor;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Replica processes behind a proxy that forgets its connections, as a load balancer or a NAT does. */
@Tag("slice-operator")
@ExtendWith(RealApiServer.class)
class SilentConnectionsTest {

    /** Fabric8 alone renews a watch after five minutes at the earliest. */
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final ApiServer server;
    private final Path directory;
    private final Chart chart = Chart.render();
    private final TestNamespace namespace;
    private final FaultProxy proxy;
    private final List<OperatorProcess> replicas = new ArrayList<>();

    SilentConnectionsTest(ApiServer server, @TempDir Path directory) throws IOException {
        this.server = server;
        this.directory = directory;
        this.proxy = new FaultProxy(
                new Endpoint("127.0.0.1", server.client().getMasterUrl().getPort()));
        this.namespace = TestNamespace.create(server.client());
        chart.install(server.client());
        namespace.createLock("payments", "{nodeSet: absent, exposure: {service: {ports: [{port: 80}]}}}");
        namespace.pods().create("app-1", "10.1.1.1", "payments");
        namespace.pods().create("app-2", "10.1.1.2", "payments");
        namespace.pods().reportHeld("app-1", "payments", 100);
    }

    @AfterEach
    void stop() throws IOException {
        replicas.forEach(OperatorProcess::close);
        proxy.close();
        chart.uninstall(server.client());
    }

    @Test
    void aLeaderSaysThatItIsBlindAndResumesItsWatchesWithoutAList() throws Exception {
        OperatorProcess leader = start("https://" + proxy.endpoint());
        awaitEndpoint("10.1.1.1");
        namespace.awaitHolder("payments", "app-1:100");
        Instant forgotten = Instant.now();

        proxy.blackholeOpenConnections();
        namespace.pods().reportHeld("app-2", "payments", 200);

        await().atMost(AWAIT_TIMEOUT).until(() -> !hasCurrentCaches(leader));
        awaitEndpoint("10.1.1.2");
        await().atMost(AWAIT_TIMEOUT).until(() -> hasCurrentCaches(leader));
        assertThat(leader.log()).doesNotContain("stopped reconciling");
        assertThat(server.audit().callsOfAgent(namespace.name()))
                .filteredOn(call -> call.at().isAfter(forgotten))
                .extracting(ApiCall::verb)
                .contains("patch")
                .doesNotContain("list");
    }

    @Test
    void aStandbyThatWinsTheLeaseWithDeadWatchesWaitsForThem() throws Exception {
        OperatorProcess leader = start(server.client().getMasterUrl().toString());
        awaitEndpoint("10.1.1.1");
        OperatorProcess standby = start("https://" + proxy.endpoint());
        Instant forgotten = Instant.now();

        proxy.blackholeOpenConnections();
        namespace.pods().reportHeld("app-2", "payments", 200);
        awaitEndpoint("10.1.1.2");
        leader.kill();
        server.client()
                .leases()
                .inNamespace(Chart.NAMESPACE)
                .withName(LeaderElection.LEASE_NAME)
                .delete();

        await().atMost(AWAIT_TIMEOUT).until(() -> !hasCurrentCaches(standby));
        await().atMost(TIMEOUT).until(standby::metrics, it -> it.contains("holdfast_operator_leading 1.0"));
        Instant led = Instant.now();
        assertThat(server.audit().callsOfAgent(namespace.name()))
                .filteredOn(call -> call.verb().equals("watch")
                        && call.at().isAfter(forgotten)
                        && call.at().isBefore(led))
                .extracting(ApiCall::resource)
                .as("the watches that it has resumed before it leads")
                .contains("distributedlocks", "pods", "services", "endpointslices");
        await().atMost(AWAIT_TIMEOUT).until(() -> hasCurrentCaches(standby));
        namespace.pods().reportHeld("app-1", "payments", 300);
        awaitEndpoint("10.1.1.1");
    }

    /** An informer uses plain HTTP after its first WebSocket has failed. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void quietWatchesStayCurrentAndSilentOnesHoldReconciliationsBack(boolean isPlainHttp) {
        var config = server.operatorConfig(Chart.NAMESPACE)
                .withMasterUrl("https://" + proxy.endpoint())
                .withOnlyHttpWatches(isPlainHttp)
                .withRequestTimeout(2000);
        try (TestReconcileLoops loops = TestReconcileLoops.start(server, namespace, config, new Interceptor() {})) {
            awaitEndpoint("10.1.1.1");
            await().during(Duration.ofSeconds(7))
                    .atMost(AWAIT_TIMEOUT)
                    .until(loops.reconcileLoops::areAllCachesCurrent);

            proxy.blackholeOpenConnections();
            await().atMost(AWAIT_TIMEOUT).until(() -> !loops.reconcileLoops.areCachesForRoutingCurrent());
            assertThat(loops.reconcileLoops.areAllCachesCurrent()).isFalse();
            List<Boolean> couldRoute = new CopyOnWriteArrayList<>();
            loops.reconcileLoops.reconcileThreads.executor.execute(
                    () -> couldRoute.add(loops.reconcileLoops.areCachesForRoutingCurrent()));

            await().atMost(TIMEOUT).until(() -> !couldRoute.isEmpty());
            assertThat(couldRoute).containsExactly(true);
            await().atMost(TIMEOUT).until(loops.reconcileLoops::areAllCachesCurrent);
        }
    }

    /** An API server that starts may refuse a watch after its list. By default, the SDK would end this process. */
    @Test
    void aRefusedWatchFailsOnlyTheLoops() {
        Interceptor spoilWatches = new Interceptor() {
            @Override
            public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
                builder.uri(
                        URI.create(request.uri().toString().replace("watch=true", "watch=true&fieldSelector=wrong")));
            }
        };

        assertThatThrownBy(() -> TestReconcileLoops.start(
                        server, namespace, server.operatorConfig(Chart.NAMESPACE), spoilWatches))
                .hasStackTraceContaining("400 on websocket");
    }

    private OperatorProcess start(String apiServer) throws IOException {
        OperatorProcess replica = OperatorProcess.start(
                server,
                directory,
                "holdfast-operator-" + replicas.size(),
                Map.of(
                        "KUBERNETES_MASTER",
                        apiServer,
                        "KUBERNETES_USER_AGENT",
                        namespace.name(),
                        "HOLDFAST_WATCH_NAMESPACES",
                        namespace.name()));
        replicas.add(replica);
        await().atMost(TIMEOUT)
                .untilAsserted(() ->
                        assertThat(hasCurrentCaches(replica)).as(replica.log()).isTrue());
        return replica;
    }

    private static boolean hasCurrentCaches(OperatorProcess replica) {
        return replica.metrics().contains("holdfast_operator_caches_current 1.0");
    }

    private void awaitEndpoint(String address) {
        await().atMost(TIMEOUT).until(() -> namespace.endpoints("payments"), List.of(address)::equals);
    }
}
