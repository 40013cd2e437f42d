package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.certificates.CertificateRenewal;
import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetResolution.Ready;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.PermitReleaser;
import dev.holdfast.operator.nodeset.redis.NodeClient.PermitReleasingClient;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes;
import dev.holdfast.redlock.internal.admin.MultiTenantNodes.Outcome;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.ServiceSpec;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** Node sets of namespaces on the cluster's Redis, with a real API server and real Redis servers. */
@Tag("slice-tenants")
@Timeout(120)
@ExtendWith(RealApiServer.class)
class NamespaceNodeSetsTest {

    private static final Duration LEASE = Duration.ofSeconds(1);
    private static final Duration PROPAGATION = Duration.ofSeconds(3);
    private static final String CREDENTIALS = "holdfast-cluster";
    private static final List<String> NODES =
            IntStream.range(0, 3).mapToObj(slot -> "holdfast-cluster-" + slot).toList();

    private ApiServer server;
    private TestNamespace operator;
    private TestNamespace shop;
    private TestNamespace bank;
    private Map<String, Object> spec = Map.of("maxLeaseDuration", "1s");
    private KubernetesClientBuilder clients;
    private ClusterRedis redis;
    private ReconcileLoops loops;
    private long lastWrites;

    @BeforeEach
    void start(ApiServer given) throws Exception {
        server = given;
        operator = TestNamespace.create(server.client());
        shop = TestNamespace.create(server.client());
        bank = TestNamespace.create(server.client());
        clients = OperatorClient.builder()
                .withConfig(server.operatorConfig(operator.name())
                        .withUserAgent(operator.name())
                        .build());
        redis = new ClusterRedis(server.client(), operator.name());
        loops = loops(redis.nodes());
        for (String node : NODES) {
            await().atMost(AWAIT_TIMEOUT).until(() -> operator.exists(Secret.class, "holdfast-cluster-nodes"));
            redis.start(node);
        }
        operator.bringUpNodes("cluster", NODES.size());
        operator.awaitNodeSet("cluster", "Ready", "Ready");
    }

    private ReconcileLoops loops(NodeClient nodes) {
        ReconcileLoops started = new ReconcileLoops(
                clients,
                nodes,
                Set.of(shop.name(), bank.name()),
                new NodeSetSettings(operator.name(), PROPAGATION, Optional.of(spec), "", false),
                Map.of(),
                Metrics.NOOP);
        started.start();
        started.applyClusterNodeSet();
        return started;
    }

    @AfterEach
    void stop() {
        loops.close();
        redis.close();
    }

    private Ready provide(TestNamespace namespace) {
        return await().atMost(AWAIT_TIMEOUT)
                .until(
                        () -> loops.namespaceNodeSets.getOrCreateLogicalSet(namespace.name()) instanceof Ready ready
                                ? Optional.of(ready)
                                : Optional.<Ready>empty(),
                        Optional::isPresent)
                .orElseThrow();
    }

    /** Retries after a write conflict, as a reconciliation does, because both leaders write the same Secret. */
    private static Ready provideBesideAnotherLeader(ReconcileLoops leader, TestNamespace namespace) {
        return await().atMost(AWAIT_TIMEOUT)
                .ignoreException(SecretStore.SecretConflictException.class)
                .until(() -> (Ready) leader.namespaceNodeSets.getOrCreateLogicalSet(namespace.name()), _ -> true);
    }

    /** Connects like the namespace's sidecars. */
    private Redlock sidecar(TestNamespace namespace, Ready answer) {
        NodeSet nodes = new NodeSet(
                answer.nodes().name(),
                answer.nodes().uid(),
                answer.nodes().addresses().stream().map(redis::endpoint).toList(),
                answer.nodes().maxLeaseDuration(),
                answer.nodes().durable(),
                true,
                new Security(
                        () -> Optional.of(credentials(namespace)),
                        Optional.of(() -> authorities(namespace).getBytes(UTF_8))));
        return nodes.open("pod");
    }

    private static Credentials credentials(TestNamespace namespace) {
        Secret secret = Objects.requireNonNull(namespace.secret(CREDENTIALS));
        return new Credentials(
                SecretStore.decodedValue(secret, "username"), SecretStore.decodedValue(secret, "password"));
    }

    private static Acquired acquire(Redlock sidecar) throws InterruptedException {
        Acquisition acquisition = sidecar.acquire(Lock.named("payments", LEASE), AWAIT_TIMEOUT);
        assertThat(acquisition).isInstanceOf(Acquired.class);
        return (Acquired) acquisition;
    }

    private String users() {
        return SecretStore.decodedValue(Objects.requireNonNull(operator.secret("holdfast-cluster-nodes")), "users.acl");
    }

    @Test
    void allNamespacesLockOnSharedNodes() throws Exception {
        Ready answer = provide(shop);
        assertThat(answer.hasQuorum()).isTrue();
        assertThat(answer.quorumSummary()).isEqualTo("3 of 3 Redis nodes vote");
        assertThat(provide(shop)).isEqualTo(answer);
        assertThat(provide(bank).nodes().uid()).isNotEqualTo(answer.nodes().uid());

        try (Redlock ofShop = sidecar(shop, answer);
                Redlock ofBank = sidecar(bank, provide(bank))) {
            assertThat(acquire(ofShop).lease().isHeld()).isTrue();
            assertThat(acquire(ofBank).lease().isHeld()).isTrue();
        }

        loops.close();
        loops = loops(redis.nodes());
        assertThat(provide(shop)).isEqualTo(answer);
    }

    @Test
    void fallbackOfEachAddressIsAServiceWithAClusterIpForTheSamePod() {
        for (String address : provide(shop).nodes().addresses()) {
            String host = Endpoint.parse(address).host();
            ServiceSpec fallback = service(PodContract.clusterIpHost(host).orElseThrow());

            assertThat(fallback.getClusterIP()).isNotEqualTo("None");
            assertThat(fallback.getPublishNotReadyAddresses()).isTrue();
            assertThat(fallback.getSelector()).isEqualTo(service(host).getSelector());
        }
    }

    private ServiceSpec service(String host) {
        String[] labels = host.split("\\.", -1);
        return server.client()
                .services()
                .inNamespace(labels[1])
                .withName(labels[0])
                .get()
                .getSpec();
    }

    @Test
    void aRestoredCopyGetsItsOwnPassword() throws Exception {
        provide(shop);
        Credentials original = credentials(shop);
        Secret copy = Objects.requireNonNull(shop.secret(CREDENTIALS));
        copy.getMetadata().setNamespace(bank.name());
        copy.getMetadata().setResourceVersion(null);
        server.client().resource(copy).create();

        Ready nodes = provide(bank);

        assertThat(credentials(bank).password()).isNotEqualTo(original.password());
        assertThat(users()).containsOnlyOnce(NodeUser.hash(original.password()));
        assertThat(credentials(shop)).isEqualTo(original);
        try (Redlock sidecar = sidecar(bank, nodes)) {
            acquire(sidecar);
        }
    }

    /** Released versions set the label. Argo CD 2 would prune the Secret for an Application named cluster. */
    @Test
    void theSecretOfANamespaceLosesItsInstanceLabelAndKeepsItsPassword() {
        provide(shop);
        Credentials before = credentials(shop);
        Supplier<Map<String, String>> labels = () ->
                Objects.requireNonNull(shop.secret(CREDENTIALS)).getMetadata().getLabels();
        assertThat(labels.get()).doesNotContainKey(Labels.INSTANCE);

        changeSecret("{\"metadata\":{\"labels\":{\"" + Labels.INSTANCE + "\":\"cluster\"}}}");

        await().atMost(AWAIT_TIMEOUT.multipliedBy(2)).until(() -> !labels.get().containsKey(Labels.INSTANCE));
        assertThat(credentials(shop)).isEqualTo(before);
    }

    @Test
    void theStatusShowsHowManyNamespacesHaveLocks() {
        shop.createLockOnCluster("payments", "{leaseDuration: 1s}");
        bank.createLockOnCluster("payments", "{leaseDuration: 1s}");
        awaitUsage("locks of 2 namespaces use it");

        server.client()
                .resources(DistributedLock.class)
                .inNamespace(bank.name())
                .withName("payments")
                .delete();
        awaitUsage("locks of 1 namespace use it");
    }

    /** The operator looks at a set that is well every 30 seconds. */
    private void awaitUsage(String usage) {
        await().atMost(AWAIT_TIMEOUT.multipliedBy(2))
                .until(() -> operator.nodeSetCondition("cluster", "InUse").getMessage(), usage::equals);
    }

    /** Each new password would change the users of all namespaces on all nodes. */
    @Test
    void aNamespaceWithoutItsSecretKeepsItsPassword() throws Exception {
        server.client()
                .resource(new SecretBuilder()
                        .withNewMetadata()
                        .withName(CREDENTIALS)
                        .withNamespace(shop.name())
                        .endMetadata()
                        .build())
                .create();
        shop.createLockOnCluster("payments", "{leaseDuration: 1s}");
        await().atMost(AWAIT_TIMEOUT).until(() -> users().contains(shop.name()));
        shop.awaitLock("payments", "Ready", "ObjectRefused");
        String users = users();

        await().during(Duration.ofSeconds(10)).atMost(AWAIT_TIMEOUT).until(() -> users().equals(users));
        assertThat(users).contains(shop.name());
    }

    @Test
    void aNamespaceThatRefusesItsSecretDoesNotDisturbTheClusterNodeSet() throws Exception {
        provide(bank);
        provide(shop);
        changeSecret("{\"metadata\":{\"labels\":{\"app.kubernetes.io/managed-by\":null}}}");
        reconcile();

        await().during(Duration.ofSeconds(5))
                .atMost(AWAIT_TIMEOUT)
                .until(() -> operator.nodeSetCondition("cluster", "UpToDate")
                        .getReason()
                        .equals("AllReplaced"));
    }

    @Test
    void aPasswordThatCannotBeDeliveredStaysTheSame() throws Exception {
        provide(bank);
        provide(shop);
        changeSecret("{\"immutable\":true}");
        annotate("holdfast.dev/rotate-credentials");
        await().atMost(AWAIT_TIMEOUT).until(() -> passwords(shop) == 2 && passwords(bank) == 1);
        String users = users();

        await().during(PROPAGATION.multipliedBy(4)).atMost(AWAIT_TIMEOUT).until(() -> users().equals(users));
        operator.awaitNodeSet("cluster", "UpToDate", "AllReplaced");
        assertThat(server.client()
                        .v1()
                        .events()
                        .inNamespace(operator.name())
                        .list()
                        .getItems())
                .noneMatch(event -> event.getReason().equals("PasswordChanged"));
    }

    /** How many passwords of the namespace's sidecars the nodes accept. */
    private long passwords(TestNamespace namespace) {
        return users().lines()
                .filter(line -> line.contains(namespace.name()))
                .mapToLong(line -> line.split(" #", -1).length - 1)
                .sum();
    }

    @Test
    void nothingIsWrittenIfNothingChanges() {
        shop.createLockOnCluster("payments", "{leaseDuration: 1s}");
        shop.awaitLock("payments", "Ready", "Ready");
        operator.awaitNodeSet("cluster", "InUse", "Locks");
        operator.awaitNodeSet("cluster", "UpToDate", "AllReplaced");
        await().during(Duration.ofSeconds(4)).atMost(AWAIT_TIMEOUT).until(this::isQuiet);
        loops.close();
        long before = writes();

        loops = loops(redis.nodes());

        await().during(Duration.ofSeconds(4)).atMost(AWAIT_TIMEOUT).until(() -> writes() == before);
        assertThat(provide(shop).hasQuorum()).isTrue();
    }

    private boolean isQuiet() {
        long before = writes();
        boolean isQuiet = before == lastWrites;
        lastWrites = before;
        return isQuiet;
    }

    private long writes() {
        return server.audit().callsOfAgent(operator.name()).stream()
                .filter(ApiCall::isWrite)
                .count();
    }

    /** There are more calls than threads, and all wait for the one that calls Redis. */
    @Test
    void manyLocksOfANamespaceGetNodesAtOnce() throws Exception {
        Set<NodeSetResolution> answers = ConcurrentHashMap.newKeySet();
        CountDownLatch answered = new CountDownLatch(100);
        for (int i = 0; i < 100; i++) {
            loops.reconcileThreads.executor.execute(() -> {
                answers.add(loops.namespaceNodeSets.getOrCreateLogicalSet(shop.name()));
                answered.countDown();
            });
        }

        assertThat(answered.await(AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
        assertThat(answers).containsExactly(provide(shop));
    }

    @Test
    void emptyNodesVoteAgainWithoutTheOperator() throws Exception {
        Ready answer = provide(shop);
        loops.close();
        for (String node : NODES) {
            redis.replace(node);
        }

        try (Redlock sidecar = sidecar(shop, answer)) {
            assertThat(acquire(sidecar).lease().isHeld()).isTrue();
        }
    }

    @Test
    void aNodeVotesAgainForNamespacesWithoutPods() throws Exception {
        provide(shop);
        provide(bank);

        redis.replace(NODES.getFirst());
        operator.makeUnready(NODES.getFirst());

        operator.awaitNodeSet("cluster", "AllNodesVoting", "SomeDoNotVote");
        operator.awaitNodeSet("cluster", "AllNodesVoting", "AllVote");
        assertThat(provide(shop).quorumSummary()).isEqualTo("3 of 3 Redis nodes vote");
    }

    /** The disruption budget counts pods that are Ready, so it keeps the other nodes while one has no vote. */
    @Test
    void thePodOfANodeIsReadyOnlyWhileTheNodeVotes() throws Exception {
        String node = NODES.getFirst();
        server.client().resource(operator.outdatedPodOf(node)).create();

        operator.makeUnready(node);
        await().atMost(AWAIT_TIMEOUT).until(() -> operator.votingCondition(node), "True"::equals);

        operator.makeReady(node);
        redis.replace(node);
        operator.makeUnready(NODES.getLast()); // Triggers a reconciliation.
        await().atMost(AWAIT_TIMEOUT).until(() -> operator.votingCondition(node), "False"::equals);
    }

    /** Otherwise no pod of a node would be Ready, and all of them could be evicted at once. */
    @Test
    void aNamespaceThatDestroysItsNodeSetAffectsNoOther() throws Exception {
        String uid = provide(shop).nodes().uid();
        NodeSet nodes = new NodeSet(
                "cluster",
                uid,
                NODES.stream().map(node -> redis.endpoint(node + '.')).toList(),
                LEASE,
                false,
                true,
                new Security(
                        () -> Optional.of(new Credentials(
                                "operator",
                                SecretStore.decodedValue(
                                        Objects.requireNonNull(operator.secret("holdfast-cluster-nodes")),
                                        "operator-password"))),
                        Optional.of(() -> authorities(shop).getBytes(UTF_8))));

        operator.awaitNodeSet("cluster", "AllNodesVoting", "AllVote");
        assertThat(new MultiTenantNodes(nodes).delete(uid)).hasSize(3).allMatch(Outcome.Done.class::isInstance);
        reconcile();

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> provide(shop).quorumSummary(), summary -> summary.startsWith("0 of 3 Redis nodes vote"));
        Callable<Boolean> allVote = () -> operator.nodeSetCondition("cluster", "AllNodesVoting")
                .getReason()
                .equals("AllVote");
        await().during(Duration.ofSeconds(2))
                .atMost(AWAIT_TIMEOUT)
                .failFast(() -> !allVote.call())
                .until(allVote);
    }

    @Test
    void aNewNamespaceNeedsOnlyAQuorumOfNodes() throws Exception {
        redis.stop(NODES.getFirst());

        Ready answer = provide(shop);

        assertThat(answer.hasQuorum()).isTrue();
        assertThat(answer.quorumSummary()).isEqualTo("2 of 3 Redis nodes vote");
        redis.stop(NODES.getLast());
        assertThat(loops.namespaceNodeSets.getOrCreateLogicalSet(bank.name()))
                .isInstanceOfSatisfying(
                        NodeSetResolution.Waiting.class,
                        waiting -> assertThat(waiting.reason()).isEqualTo("NoQuorum"));
        assertThat(users()).doesNotContain(bank.name());
    }

    /** Its cache is older than the last namespaces. */
    @Test
    void aNewLeaderWithAStaleCacheKeepsAllNamespaces() throws Exception {
        ReconcileLoops before = loops;
        clients = server.operatorClients(operator.name())
                .withHttpClientBuilderConsumer(
                        http -> http.addOrReplaceInterceptor("stale", new WatchEventDropper("secrets")));
        AtomicInteger calls = new AtomicInteger();
        loops = loops(new PermitReleasingClient(redis.nodes(), new PermitReleaser() {
            @Override
            public <T> T callWithoutConcurrencyPermit(Supplier<T> waiting) {
                T answer = waiting.get();
                calls.incrementAndGet();
                return answer;
            }
        }));
        await().atMost(AWAIT_TIMEOUT).until(() -> calls.get() > 0);
        Ready ofShop = provideBesideAnotherLeader(before, shop);
        Ready ofBank = provideBesideAnotherLeader(before, bank);
        before.close();

        assertThat(provide(shop)).isEqualTo(ofShop);
        assertThat(users().lines().filter(line -> line.contains(shop.name()))).hasSize(1);

        int already = calls.get();
        reconcile();
        await().atMost(AWAIT_TIMEOUT).until(() -> calls.get() >= already + 5);
        try (Redlock sidecar = sidecar(bank, ofBank)) {
            assertThat(acquire(sidecar).lease().isHeld()).isTrue();
        }
    }

    /** The operator notices only annotations that may be its own. */
    private void reconcile() {
        annotate("holdfast.dev/look");
    }

    private void annotate(String annotation) {
        server.client()
                .resource(operator.nodeSet("cluster"))
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"metadata\":{\"annotations\":{\"" + annotation + "\":\"monday\"}}}");
    }

    @Test
    void aHolderKeepsItsLeaseWhileThePasswordChanges() throws Exception {
        // A lease of one second could expire on a busy machine.
        Duration lease = Duration.ofSeconds(10);
        stop();
        spec = Map.of("maxLeaseDuration", "10s");
        start(server);
        Ready answer = provide(shop);
        Credentials old = credentials(shop);
        try (Redlock sidecar = sidecar(shop, answer)) {
            Acquired acquired = (Acquired) sidecar.acquire(Lock.named("payments", lease), AWAIT_TIMEOUT);

            annotate("holdfast.dev/rotate-credentials");

            await().atMost(AWAIT_TIMEOUT).until(() -> !credentials(shop).equals(old));
            operator.awaitNodeSet("cluster", "UpToDate", "ChangingPassword");
            operator.awaitNodeSet("cluster", "UpToDate", "AllReplaced");
            // Longer than a lease, so a renewal has used the new password.
            await().during(lease.plusSeconds(2))
                    .atMost(AWAIT_TIMEOUT)
                    .until(() -> acquired.lease().isHeld());
        }
        assertThat(passwords(shop)).isEqualTo(1);
    }

    /** The owner of a namespace may write into its Secret at any time. */
    @Test
    void aSecretThatAlwaysChangesStopsNoOtherNamespace() throws Exception {
        provide(shop);
        AtomicBoolean isOver = new AtomicBoolean();
        Thread owner = Thread.ofVirtual().start(() -> {
            for (int i = 0; !isOver.get(); i++) {
                changeSecret("{\"metadata\":{\"annotations\":{\"i\":\"" + i + "\"}},\"data\":{\"password\":null}}");
            }
        });
        try {
            assertThat(provide(bank).hasQuorum()).isTrue();
        } finally {
            isOver.set(true);
            owner.join();
        }
    }

    @Test
    void aCaThatANamespaceAddsIsNotTrusted() throws Exception {
        provide(shop);
        provide(bank);
        String authorities = authorities(bank);
        Secret certificates = Objects.requireNonNull(operator.secret("holdfast-cluster-tls"));
        String foreign = Objects.requireNonNull(
                CertificateRenewal.renewIfDue(Purpose.NODES, Map.of(), "", List.of("foreign"), Instant.now())
                        .toSecretData()
                        .get("ca.crt"));

        trust(foreign);
        await().atMost(AWAIT_TIMEOUT).until(() -> authorities(shop).equals(authorities));
        assertThat(operator.secret("holdfast-cluster-tls"))
                .as("a change would delay the replacement of nodes")
                .isEqualTo(certificates);

        loops.close();
        trust(foreign);
        server.client().resource(certificates).delete();
        loops = loops(redis.nodes());
        await().atMost(AWAIT_TIMEOUT).until(() -> !authorities(bank).equals(authorities));
        assertThat(authorities(bank)).endsWith(authorities).doesNotContain(foreign);
    }

    private static String authorities(TestNamespace namespace) {
        return SecretStore.decodedValue(Objects.requireNonNull(namespace.secret(CREDENTIALS)), "ca.crt");
    }

    private void trust(String authorities) {
        changeSecret("{\"data\":{\"ca.crt\":\"" + SecretStore.encodeBase64(authorities) + "\"}}");
    }

    /** As the owner of the shop's namespace can. */
    private void changeSecret(String patch) {
        server.client()
                .secrets()
                .inNamespace(shop.name())
                .withName(CREDENTIALS)
                .patch(PatchContext.of(PatchType.JSON_MERGE), patch);
    }

    /** Its nodes have no data about old locks, and its longest lease may be shorter. */
    @Test
    void aNewClusterNodeSetGivesNamespacesNewNodeSets() throws IOException {
        Ready before = provide(shop);
        String oldUsers = users();

        server.client().resource(operator.nodeSet("cluster")).delete();
        loops.applyClusterNodeSet();
        server.grantAdoption(() -> operator.nodeSetCondition("cluster", "Ready")); // No garbage collector runs.
        // The new set has its own passwords, so its pods are replaced.
        await().atMost(AWAIT_TIMEOUT).until(() -> !users().equals(oldUsers));
        for (String node : NODES) {
            redis.replace(node);
        }

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> !provide(shop).nodes().uid().equals(before.nodes().uid()));
    }

    @Test
    void theRedisUserOfADeletedNamespaceIsDeleted() {
        provide(bank);
        provide(shop);
        shop.delete();

        await().atMost(AWAIT_TIMEOUT).until(() -> !users().contains(shop.name()));

        assertThat(users()).contains(bank.name());
        assertThat(provide(bank).quorumSummary()).isEqualTo("3 of 3 Redis nodes vote");
    }

    /** A pod that the operator cannot reach may still renew its lock there. */
    @Test
    void aDeletedNamespaceKeepsItsUserUntilNodesHaveRefusedItForALease() throws Exception {
        provide(shop);
        redis.stop(NODES.get(0));
        redis.stop(NODES.get(1));
        shop.delete();
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> users().lines().anyMatch(line -> line.contains(shop.name()) && !line.contains("#")));
        Thread.sleep(LEASE.multipliedBy(3));

        long reachable = System.nanoTime();
        redis.start(NODES.get(0));
        redis.start(NODES.get(1));

        await().atMost(AWAIT_TIMEOUT).until(() -> !users().contains(shop.name()));
        assertThat(System.nanoTime() - reachable).isGreaterThan(LEASE.toNanos());
    }
}
