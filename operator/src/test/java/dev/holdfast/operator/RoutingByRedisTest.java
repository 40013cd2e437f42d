package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.client.http.BasicBuilder;
import io.fabric8.kubernetes.client.http.HttpRequest;
import io.fabric8.kubernetes.client.http.Interceptor;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** Engines hold a lock on an external Redis node with a password, and some of their pods do not report that. */
@Tag("slice-failovers")
@Timeout(180)
@ExtendWith(RealApiServer.class)
class RoutingByRedisTest {

    private static final Duration LEASE = Duration.ofSeconds(3);
    private static final Lock WEB = Lock.named("web", LEASE);

    /** Longer than a route lasts without a renewal that the operator has seen. */
    private static final Duration ROUTE_LIFETIME = Duration.ofSeconds(7);

    private final ApiServer server;
    private final TestNamespace namespace;
    private final TestPods pods;
    private final RedisProcess redis = RedisProcess.startAny("--requirepass", "right");
    private final RedisNodeClient nodes = new RedisNodeClient();
    private final FaultProxy proxy;
    private final List<AutoCloseable> started = new ArrayList<>();

    RoutingByRedisTest(ApiServer server) throws IOException {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
        this.pods = namespace.pods();
        this.proxy = new FaultProxy(
                new Endpoint("127.0.0.1", server.client().getMasterUrl().getPort()));
        started.addAll(List.of(redis, nodes, proxy));
        namespace.apply(
                "apiVersion: v1\nkind: Secret\nmetadata: {name: login}\nstringData: {username: default, password: right}");
        namespace.createNodeSet(
                "own",
                "{maxLeaseDuration: 3s, external: {endpoints: ['%s'], credentialsSecret: login}}"
                        .formatted(redis.endpoint()));
    }

    @AfterEach
    void stop() throws Exception {
        for (AutoCloseable part : started.reversed()) {
            part.close();
        }
        namespace.delete();
    }

    @Test
    void trafficFollowsAHolderThatDoesNotReportUntilItStopsRenewing() throws Exception {
        ReconcileLoops leader = replica(new Interceptor() {});
        leader.start();
        createLockAndPods(2);
        Lease reported = acquire(engine("web-1"), WEB.withHolders(2));
        pods.reportHeld("web-1", "web", reported.fencingToken(), reported.slot());
        FaultProxy link = new FaultProxy(redis.endpoint());
        started.add(link);
        Redlock silent = engine("web-2", link.endpoint());
        acquire(silent, WEB.withHolders(2));

        awaitTraffic(1, 2);
        namespace.awaitLock("web", "Degraded", "PodNotReporting");

        List<List<String>> endpoints = new CopyOnWriteArrayList<>();
        try (var _ = namespace.observeEndpoints("web", endpoints::add)) {
            leader.close();
            ReconcileLoops standby = replica(new Interceptor() {});
            standby.fillCaches();
            assertThat(standby.newEndpointSync().syncEndpoints()).isTrue();
            assertTraffic(1, 2);

            standby.startReconciling();
            await().during(ROUTE_LIFETIME).atMost(AWAIT_TIMEOUT).untilAsserted(() -> assertTraffic(1, 2));
        }
        assertThat(endpoints).isNotEmpty().allSatisfy(it -> assertThat(it).hasSize(2));
        assertThat(StaleClaimsTest.unreachableFor(silent)).isEmpty();

        // As after a crash, the pod neither renews nor releases its lease.
        link.dropAllData();
        awaitTraffic(1);
    }

    @Test
    void trafficFollowsWhileSecretsCannotBeRead() throws Exception {
        BrokenSecrets secrets = new BrokenSecrets();
        started.add(secrets);
        ReconcileLoops leader = replica(secrets);
        leader.start();
        createLockAndPods(1);
        // The withdrawal of this false claim shows that the operator has read Redis with the password.
        Lease ended = acquire(engine("web-1"), WEB);
        pods.reportAcquired("web-1", "web", ended.fencingToken());
        ended.release().get();
        await().atMost(AWAIT_TIMEOUT).until(() -> pods.condition("web-1", "web").getReason(), "Superseded"::equals);
        pods.reportCampaigning("web-1", "web");

        secrets.areBroken = true;
        proxy.closeConnections();
        Redlock silent = engine("web-2");
        Lease unreported = acquire(silent, WEB);
        await().atMost(AWAIT_TIMEOUT).until(() -> leader.areCachesForRoutingCurrent() && !leader.areAllCachesCurrent());

        awaitTraffic(2);
        assertThat(StaleClaimsTest.unreachableFor(silent)).isEmpty();

        RedisNodeSet recreated = namespace.nodeSet("own");
        recreated.getMetadata().setUid("another");
        assertThatThrownBy(
                        () -> leader.nodeSetReconciler.credentials(recreated),
                        "a new set must not get the old password")
                .hasMessageContaining("cannot be read now");

        unreported.release().get();
        long token = acquire(engine("web-1"), WEB).fencingToken();
        pods.reportAcquired("web-1", "web", token);
        awaitTraffic(1);
        namespace.awaitHolder("web", "web-1:" + token);
        assertThat(namespace.lockCondition("web", "Ready").getStatus()).isEqualTo("True");
        assertThat(leader.areAllCachesCurrent()).isFalse();

        namespace.createLock("later", "{nodeSet: own, leaseDuration: 3s}");
        secrets.areBroken = false;

        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.configuration("later") != null);
        assertThat(leader.informerFailure).isNotDone();
    }

    /** Leads new requests for Secrets to a server that fails, like an API server that cannot decrypt them. */
    private static final class BrokenSecrets implements Interceptor, AutoCloseable {

        private final HttpServer failing =
                HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
        volatile boolean areBroken;

        BrokenSecrets() throws IOException {
            failing.createContext("/", exchange -> {
                exchange.sendResponseHeaders(500, -1);
                exchange.close();
            });
            failing.start();
        }

        @Override
        public void before(BasicBuilder builder, HttpRequest request, RequestTags tags) {
            String path = request.uri().getPath();
            if (areBroken && path.contains("/secrets")) {
                builder.uri(
                        URI.create("http://127.0.0.1:" + failing.getAddress().getPort() + path));
            }
        }

        @Override
        public void close() {
            failing.stop(0);
        }
    }

    /** The loops of one replica, which have not started yet. */
    private ReconcileLoops replica(Interceptor interceptor) {
        ReconcileLoops loops = new ReconcileLoops(
                OperatorClient.builder()
                        .withConfig(server.operatorConfig(Chart.NAMESPACE)
                                .withMasterUrl("https://" + proxy.endpoint())
                                .withRequestRetryBackoffLimit(0)
                                .build())
                        .withHttpClientBuilderConsumer(http -> http.addOrReplaceInterceptor("test", interceptor)),
                nodes,
                Set.of(namespace.name()),
                new NodeSetSettings(
                        Chart.NAMESPACE, TestReconcileLoops.SECRET_PROPAGATION_TIMEOUT, Optional.empty(), "", false),
                Map.of(),
                Metrics.NOOP);
        started.add(loops);
        return loops;
    }

    private void createLockAndPods(int holders) {
        namespace.createLock(
                "web",
                "{nodeSet: own, leaseDuration: 3s, holders: %d, exposure: {service: {ports: [{port: 80}]}}}"
                        .formatted(holders));
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.configuration("web") != null);
        for (int number = 1; number <= 3; number++) {
            pods.create("web-" + number, "10.1.1." + number, "web");
            pods.annotateNodeSets("web-" + number, "web=own");
            pods.reportCampaigning("web-" + number, "web");
        }
    }

    private Redlock engine(String pod) {
        return engine(pod, redis.endpoint());
    }

    private Redlock engine(String pod, Endpoint node) {
        Redlock engine = new NodeSet(
                        "own",
                        namespace.nodeSet("own").getMetadata().getUid(),
                        List.of(node),
                        LEASE,
                        false,
                        new NodeSet.Security(
                                () -> Optional.of(new NodeSet.Credentials("default", "right")), Optional.empty()))
                .open(pod);
        started.add(engine);
        return engine;
    }

    private static Lease acquire(Redlock engine, Lock lock) throws InterruptedException {
        return ((Acquired) engine.acquire(lock, AWAIT_TIMEOUT)).lease();
    }

    private void awaitTraffic(int... numbers) {
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> assertTraffic(numbers));
    }

    /** The Service leads to exactly these pods, and only they have the holder's label. */
    private void assertTraffic(int... numbers) {
        assertThat(namespace.endpoints("web"))
                .containsExactlyInAnyOrderElementsOf(
                        IntStream.of(numbers).mapToObj(it -> "10.1.1." + it).toList());
        assertThat(pods.podsWithHolderLabel("web"))
                .containsExactlyInAnyOrderElementsOf(
                        IntStream.of(numbers).mapToObj(it -> "web-" + it).toList());
    }
}
