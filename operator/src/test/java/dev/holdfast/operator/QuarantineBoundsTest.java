package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.internal.admission.EarlyAdmission;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How long the operator keeps a node of the cluster's Redis in quarantine, with a real API server and real Redis servers. */
@Tag("slice-engine")
@Timeout(120)
@ExtendWith(RealApiServer.class)
class QuarantineBoundsTest {

    private static final Duration LONGEST = ofSeconds(4);
    private static final String NODES = "holdfast-cluster-nodes";
    private static final String BOUNDS = "lease-bounds";

    private final List<ReconcileLoops> leaders = new ArrayList<>();
    private final List<RedisNodeClient> connections = new ArrayList<>();
    /** How long each quarantine had lasted when it was to end early. */
    private final List<Duration> quarantines = new CopyOnWriteArrayList<>();

    private ApiServer server;
    private KubernetesClientBuilder clients;
    private TestNamespace operator;
    private TestNamespace shop;
    private ClusterRedis redis;
    private String maxLeaseDuration = "4s";
    private String uid = "";
    private volatile Function<String, Optional<EarlyAdmission>> early = _ -> Optional.empty();

    @BeforeEach
    void prepare(ApiServer given) throws IOException {
        server = given;
        operator = TestNamespace.create(server.client());
        shop = TestNamespace.create(server.client());
        clients = server.operatorClients(operator.name());
        redis = new ClusterRedis(server.client(), operator.name());
    }

    /** With the lock {@code payments}, whose lease is a second. */
    private void start() throws IOException {
        startLeader();
        await().atMost(AWAIT_TIMEOUT).until(() -> operator.exists(Secret.class, NODES));
        for (int slot = 0; slot < 3; slot++) {
            redis.start("holdfast-cluster-" + slot);
        }
        operator.bringUpNodes("cluster", 3);
        operator.awaitNodeSet("cluster", "Ready", "Ready");
        uid = apply("payments", "{leaseDuration: 1s}").nodeSet().uid();
        assertThat(bound()).isEqualTo(ofSeconds(1));
    }

    private void startLeader() {
        ReconcileLoops leader = newReplica();
        leader.start();
        leader.applyClusterNodeSet();
    }

    @SuppressWarnings("unchecked")
    private ReconcileLoops newReplica() {
        RedisNodeClient nodes = redis.nodes();
        connections.add(nodes);
        NodeClient observed = (NodeClient) Proxy.newProxyInstance(
                NodeClient.class.getClassLoader(), new Class<?>[] {NodeClient.class}, (_, method, arguments) -> {
                    if (method.getName().equals("watchQuarantine")) {
                        early = (Function<String, Optional<EarlyAdmission>>) arguments[2];
                        arguments[2] = early.andThen(found -> found.map(this::recording));
                    }
                    return method.invoke(nodes, arguments);
                });
        var settings = new NodeSetSettings(
                operator.name(), ofSeconds(1), Optional.of(Map.of("maxLeaseDuration", maxLeaseDuration)), "", true);
        var leader = new ReconcileLoops(clients, observed, Set.of(shop.name()), settings, Map.of(), Metrics.NOOP);
        leaders.add(leader);
        return leader;
    }

    private EarlyAdmission recording(EarlyAdmission real) {
        return new EarlyAdmission() {
            @Override
            public CompletionStage<Bound> readBound() {
                return real.readBound();
            }

            @Override
            public CompletionStage<Boolean> mayUseClock(Duration watchedFor) {
                quarantines.add(watchedFor);
                return real.mayUseClock(watchedFor);
            }
        };
    }

    private void stopLeaders() {
        leaders.forEach(ReconcileLoops::close);
        leaders.clear();
    }

    @AfterEach
    void stop() {
        stopLeaders();
        connections.forEach(RedisNodeClient::close);
        redis.close();
    }

    private LockFile apply(String lock, String spec) {
        String before = shop.configuration(lock);
        shop.createLockOnCluster(lock, spec);
        await().atMost(AWAIT_TIMEOUT).until(() -> shop.configuration(lock), now -> now != null && !now.equals(before));
        return file(lock);
    }

    private LockFile file(String lock) {
        return LockFile.ofJson(Json.parseObject(requireNonNull(shop.configuration(lock))));
    }

    /** No garbage collector runs here. */
    private void delete(String lock) {
        server.client()
                .resources(DistributedLock.class)
                .inNamespace(shop.name())
                .withName(lock)
                .delete();
        await().during(ofSeconds(1))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> server.client()
                        .secrets()
                        .inNamespace(shop.name())
                        .withName("holdfast-" + lock + "-lock")
                        .delete()
                        .isEmpty());
    }

    /** What the engine would get now, in a reconciliation that this call causes. */
    private Duration bound() {
        for (int round = 0; round < 2; round++) {
            var before = early;
            server.client()
                    .resources(RedisNodeSet.class)
                    .inNamespace(operator.name())
                    .withName("cluster")
                    .patch(
                            PatchContext.of(PatchType.JSON_MERGE),
                            "{\"metadata\":{\"annotations\":{\"holdfast.dev/test\":\"" + UUID.randomUUID() + "\"}}}");
            await().atMost(AWAIT_TIMEOUT).until(() -> !early.equals(before));
        }
        return read();
    }

    private Duration read() {
        return early.apply(uid)
                .orElseThrow()
                .readBound()
                .toCompletableFuture()
                .join()
                .duration();
    }

    private void awaitBound(Duration wanted) {
        await().atMost(AWAIT_TIMEOUT).pollInSameThread().until(this::bound, wanted::equals);
    }

    private void edit(TestNamespace namespace, String name, Consumer<Secret> change) {
        await().atMost(AWAIT_TIMEOUT).ignoreExceptions().until(() -> {
            Secret secret = requireNonNull(namespace.secret(name));
            change.accept(secret);
            return server.client().resource(secret).update() != null;
        });
    }

    /** As a user or a restore does it, without raising the bound. */
    private void publishLease(String from, String to) {
        edit(
                shop,
                "holdfast-payments-lock",
                secret -> secret.getData()
                        .put(
                                "payments.json",
                                SecretStore.encodeBase64(SecretStore.decodedValue(secret, "payments.json")
                                        .replace('"' + from + '"', '"' + to + '"'))));
    }

    @Test
    void boundCoversEveryLeaseThatWasEverPublished() throws IOException {
        start();
        apply("payments", "{leaseDuration: 1s, lockDelay: 1s}");
        apply("payments", "{leaseDuration: 1s}");
        assertThat(bound()).isEqualTo(ofSeconds(2));

        apply("rows", "{mode: Shards, shards: 4, leaseDuration: 1500ms}");
        delete("rows");
        apply("rows", "{mode: Shards, shards: 4, leaseDuration: 1s}");
        stopLeaders();
        startLeader();
        assertThat(bound()).isEqualTo(ofSeconds(3));
    }

    @Test
    void longerLeaseIsNotPublishedWhileItsBoundCannotBeWritten() throws IOException {
        start();
        edit(operator, NODES, secret -> secret.setImmutable(true));

        shop.createLockOnCluster("payments", "{leaseDuration: 3s}");

        shop.awaitLock("payments", "Ready", "ObjectRefused");
        assertThat(file("payments").leaseDuration()).isEqualTo(ofSeconds(1));
    }

    @Test
    void twoLeadersLoseNoBound() throws IOException {
        start();
        startLeader();
        for (int millis = 1200; millis <= 3000; millis += 200) {
            apply("payments", "{leaseDuration: " + millis + "ms}");
            apply("payments", "{leaseDuration: 1s}");

            assertThat(read()).isGreaterThanOrEqualTo(Duration.ofMillis(millis));
        }
        assertThat(bound()).isEqualTo(ofSeconds(3));
    }

    @Test
    void fileOfAnOlderLeaderThatHasNotNoticedItsEndCounts() throws IOException {
        start();
        stopLeaders();
        publishLease("1s", "3s");
        assertThat(read()).isEqualTo(ofSeconds(3));

        startLeader();
        await().atMost(AWAIT_TIMEOUT).until(() -> file("payments").leaseDuration(), ofSeconds(1)::equals);
        assertThat(bound()).isEqualTo(ofSeconds(3));
    }

    @Test
    void afterARollbackTheBoundWaitsForAllOlderPodsAndTheirLeases() throws IOException {
        start();
        shop.pods().create("older", "10.0.0.1", "payments");
        stopLeaders();
        edit(operator, NODES, secret -> secret.getData().remove(BOUNDS));
        publishLease("1s", "3s");
        publishLease("3s", "1s");
        assertThat(read()).isEqualTo(LONGEST);

        startLeader();
        await().during(LONGEST.multipliedBy(2))
                .atMost(AWAIT_TIMEOUT)
                .pollInSameThread()
                .until(this::bound, LONGEST::equals);
        shop.pods().create("newer", "10.0.0.2", "payments");
        Instant goneAt = Instant.now();
        shop.pods().delete("older");

        awaitBound(ofSeconds(1));
        assertThat(Instant.now()).isAfter(goneAt.plus(LONGEST));
    }

    @ParameterizedTest
    @ValueSource(strings = {"replaced", "created", "from the backup"})
    void restoredSecretHasNoBounds(String how) throws IOException {
        start();
        shop.pods().create("older", "10.0.0.1", "payments");
        Secret copy = requireNonNull(operator.secret(NODES));
        copy.getMetadata().setResourceVersion(null);
        apply("payments", "{leaseDuration: 3s}");
        apply("payments", "{leaseDuration: 1s}");
        stopLeaders();

        if (!how.equals("replaced")) {
            server.client().resource(copy).delete();
        }
        switch (how) {
            case "replaced" -> server.client().resource(copy).update();
            case "created" -> server.client().resource(copy).create();
            default ->
                assertThat(operator.exists(Secret.class, "holdfast-cluster-backup"))
                        .isTrue();
        }

        assertThat(read()).isEqualTo(LONGEST);
        startLeader();
        assertThat(bound()).isEqualTo(LONGEST);
    }

    /** A restore of etcd also brings the Secret's uid and managers back. */
    @Test
    void nodesRevealARestoredApiServerToANewReplica() throws IOException {
        start();
        shop.pods().create("older", "10.0.0.1", "payments");
        Secret copy = requireNonNull(operator.secret(NODES));
        apply("payments", "{leaseDuration: 3s}");
        apply("payments", "{leaseDuration: 1s}");
        assertThat(bound()).isEqualTo(ofSeconds(3));
        stopLeaders();

        copy.getMetadata().setResourceVersion(null);
        server.client()
                .raw(
                        "/api/v1/namespaces/" + operator.name() + "/secrets/" + NODES
                                + "?fieldManager=holdfast-lease-bounds",
                        "PUT",
                        copy);
        startLeader();

        assertThat(bound()).isEqualTo(LONGEST);
    }

    @Test
    void pausedLockKeepsTheWholeQuarantine() throws IOException {
        start();
        apply("payments", "{leaseDuration: 1s, suspend: true}");
        awaitBound(LONGEST);

        apply("payments", "{leaseDuration: 1s}");
        awaitBound(ofSeconds(1));
    }

    @Test
    void mutexCountsAsItsLimitWhichItsFileRequires() throws IOException {
        start();
        assertThat(apply("orders", "{mode: Mutex, leaseDuration: 1s, maxLeaseDuration: 2s}")
                        .isLeaseLimitRequired())
                .isTrue();
        assertThat(bound()).isEqualTo(ofSeconds(2));
    }

    @Test
    void mutexWithoutALimitCountsAsItsLease() throws IOException {
        start();
        assertThat(apply("orders", "{mode: Mutex, leaseDuration: 1s}").longestKeyLease())
                .isEqualTo(ofSeconds(1));
        assertThat(bound()).isEqualTo(ofSeconds(1));

        assertThat(apply("orders", "{mode: Mutex, leaseDuration: 2s}").longestKeyLease())
                .isEqualTo(ofSeconds(2));
        assertThat(bound()).isEqualTo(ofSeconds(2));
    }

    @Test
    void mutexOfTheLastReleaseKeepsItsLimitUntilItDeclaresOneAndTheOlderPodsAreGone() throws IOException {
        start();
        LockFile limited = apply("orders", "{mode: Mutex, leaseDuration: 1s}");
        shop.pods().create("older", "10.0.0.1", "orders");
        stopLeaders();
        var secret = server.client().secrets().inNamespace(shop.name()).withName("holdfast-orders-lock");
        String released =
                Json.serializePretty(limited.withLeaseLimit(Optional.empty()).toJson());
        secret.edit(it -> it.edit()
                .addToData("orders.json", SecretStore.encodeBase64(released))
                .build());
        startLeader();

        shop.awaitLock("orders", "LeaseLimitInherited", "ExistedAtUpgrade");
        assertThat(apply("orders", "{mode: Mutex, leaseDuration: 1500ms}").longestKeyLease())
                .isEqualTo(LONGEST);
        secret.delete();
        await().atMost(AWAIT_TIMEOUT).until(() -> shop.configuration("orders") != null);
        assertThat(file("orders").longestKeyLease()).isEqualTo(LONGEST);

        assertThat(apply("orders", "{mode: Mutex, leaseDuration: 1s, maxLeaseDuration: 2s}")
                        .isLeaseLimitRequired())
                .isTrue();
        assertThat(bound()).isEqualTo(LONGEST);

        shop.pods().delete("older");
        awaitBound(ofSeconds(2));
    }

    @Test
    void standbyCountsTheQuarantineAndEndsItOnlyAsLeader() throws IOException {
        maxLeaseDuration = "10m";
        start();
        stopLeaders();
        for (int slot = 0; slot < 3; slot++) {
            redis.replace("holdfast-cluster-" + slot);
        }
        ReconcileLoops standby = newReplica();
        standby.timeQuarantinesIfLeaderMayBeDown(true);
        await().during(ofSeconds(5)).atMost(AWAIT_TIMEOUT).until(() -> {
            standby.timeQuarantinesIfLeaderMayBeDown(true);
            return quarantines.isEmpty();
        });

        standby.start();

        await().atMost(AWAIT_TIMEOUT).until(() -> !quarantines.isEmpty() && doAllNodesVote());
        assertThat(quarantines).first().matches(lasted -> lasted.compareTo(ofSeconds(4)) > 0);
    }

    /** Without a bound, the nodes would vote only after ten minutes. */
    @Test
    void nodesThatRestartAtOnceVoteWhenTheStatusHasSaid() throws IOException {
        maxLeaseDuration = "10m";
        start();
        apply("payments", "{leaseDuration: 6s}");
        Instant lostAt = Instant.now();
        for (int slot = 0; slot < 3; slot++) {
            redis.replace("holdfast-cluster-" + slot);
            operator.makeUnready("holdfast-cluster-" + slot);
        }

        // While a node is still down, the status rightly expects a quarantine twice as long. That is more than
        // 12 s, which the status rounds down. It may show that time for a moment after it lists the node as back.
        Instant doubled = lostAt.plusSeconds(11);
        String expectedAt = await().atMost(AWAIT_TIMEOUT)
                .until(
                        () -> operator.nodeSet("cluster").getStatus(),
                        status -> status.quorumExpectedAt() != null
                                && Instant.parse(status.quorumExpectedAt()).isBefore(doubled)
                                && status.nodes().stream().allMatch(node -> node.state() == State.Quarantined))
                .quorumExpectedAt();
        await().atMost(AWAIT_TIMEOUT)
                .until(
                        () -> shop.lockCondition("payments", "Ready").getMessage(),
                        message -> message.contains("a quorum is expected after the quarantine, at "));
        assertThat(leaders.getFirst().clusterRedisLacksQuorum()).isTrue();
        shop.awaitLock("payments", "Ready", "Ready");
        await().atMost(AWAIT_TIMEOUT).until(() -> !leaders.getFirst().clusterRedisLacksQuorum());

        assertThat(Instant.now()).isAfter(Instant.parse(expectedAt)).isAfter(lostAt.plusSeconds(6));
    }

    @Test
    void secondLossSoonAfterTheFirstIsShortenedToo() throws IOException {
        maxLeaseDuration = "10m";
        start();
        apply("payments", "{leaseDuration: 6s}");

        for (int loss = 0; loss < 2; loss++) {
            for (int slot = 0; slot < 3; slot++) {
                redis.replace("holdfast-cluster-" + slot);
                operator.makeUnready("holdfast-cluster-" + slot);
            }
            await().atMost(AWAIT_TIMEOUT).until(() -> !doAllNodesVote());
            operator.bringUpNodes("cluster", 3);
            await().atMost(AWAIT_TIMEOUT).until(this::doAllNodesVote);
        }
    }

    private boolean doAllNodesVote() {
        return operator.nodeSet("cluster").getStatus().nodes().stream().allMatch(node -> node.state() == State.Voting);
    }
}
