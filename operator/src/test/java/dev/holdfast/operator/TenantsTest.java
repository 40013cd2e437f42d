package dev.holdfast.operator;

import static dev.holdfast.operator.SharedInstallation.NODES;
import static dev.holdfast.operator.SharedInstallation.USERS_SECRET;
import static dev.holdfast.operator.Tenant.CREDENTIALS_SECRET;
import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.certificates.CertificateRenewal;
import dev.holdfast.operator.certificates.CertificateRenewal.Purpose;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Renewal.Renewed;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import dev.holdfast.redlock.internal.redis.NodeLogin;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.fabric8.kubernetes.api.model.ConfigMap;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.ResourceQuota;
import io.fabric8.kubernetes.api.model.ResourceQuotaStatus;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.authorization.v1.SelfSubjectAccessReviewBuilder;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import redis.clients.jedis.exceptions.JedisAccessControlException;
import redis.clients.jedis.exceptions.JedisConnectionException;

/**
 * What team A can do with ordinary rights, while team B holds a lock and goes on with its work. Both have a lock
 * {@code payments} on the cluster's Redis, which uses TLS.
 */
@Tag("slice-tenants")
@Timeout(120)
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class TenantsTest {

    /** A shorter lease could expire on a busy machine. */
    private static final Duration LEASE = Duration.ofSeconds(10);

    private static final String EXPOSED = "{exposure: {service: {ports: [{port: 80}]}}}";
    private static final String ADDRESS_OF_B = "10.1.2.1";
    private static final int REDIS_PORT = 6379;

    private SharedInstallation cluster;
    private Tenant a;
    private Tenant b;
    private Redlock sidecarOfB;
    private Lease leaseOfB;
    private String passwordOfB;
    private int locks;

    @BeforeAll
    void install(ApiServer server) throws Exception {
        cluster = new SharedInstallation(server, "{\"maxLeaseDuration\":\"10s\",\"tls\":\"Enabled\"}");
        cluster.install();
        a = cluster.a;
        b = cluster.b;
        a.createReadyLock("payments", EXPOSED);
        b.createReadyLock("payments", EXPOSED);
        sidecarOfB = b.nodes("payments").open("app");
        leaseOfB = ((Acquired) sidecarOfB.acquire(Lock.named("payments", LEASE), AWAIT_TIMEOUT)).lease();
        passwordOfB = b.credential("password");
        b.runPod("app", "payments", ADDRESS_OF_B);
        b.asAdmin.pods().reportHeld("app", "payments", leaseOfB.fencingToken());
        await().atMost(AWAIT_TIMEOUT).until(() -> b.asTeam.endpoints("payments"), List.of(ADDRESS_OF_B)::equals);
    }

    @AfterAll
    void uninstall() {
        if (sidecarOfB != null) {
            sidecarOfB.close();
        }
        if (cluster != null) {
            cluster.close();
        }
    }

    /** Uses each part that the teams share: the nodes, both reconcile loops, and the webhook. */
    private void assertThatTeamBGoesOn() {
        awaitRenewalOfB();

        awaitLoopOfClusterRedis();
        assertThat(b.credential("password")).isEqualTo(passwordOfB);

        String lock = newLock();
        b.createReadyLock(lock, "{}");
        assertThat(b.dryRunCreate(b.pod("next", lock)).getSpec().getInitContainers())
                .extracting(Container::getName)
                .containsExactly("holdfast");
        cluster.operatorNamespace.awaitNodeSet("cluster", "AllNodesVoting", "AllVote");
        assertThat(b.asTeam.holderOf("payments")).isEqualTo("app:" + leaseOfB.fencingToken());
        assertThat(b.asTeam.endpoints("payments")).containsExactly(ADDRESS_OF_B);
    }

    /** Only that loop removes a foreign key from a login. It has worked on the users of all namespaces by then. */
    private void awaitLoopOfClusterRedis() {
        b.mergePatch(Secret.class, CREDENTIALS_SECRET, data("extra", "x"));
        await().atMost(AWAIT_TIMEOUT).until(() -> b.credential("extra").isEmpty());
    }

    private void awaitRenewalOfB() {
        await().pollDelay(Duration.ZERO)
                .atMost(AWAIT_TIMEOUT)
                .until(() -> leaseOfB.renew(LEASE).get(), Renewed.class::isInstance);
    }

    private String newLock() {
        locks++;
        return "lock-" + locks;
    }

    /** A patch of a Secret. */
    private static String data(String key, String text) {
        return "{\"data\":{\"" + key + "\":\"" + SecretStore.encodeBase64(text) + "\"}}";
    }

    @Test
    void aTeamHasNoRightToWhatGivesAccessOrDirectsTraffic() {
        assertThat(mayA("update", "", "secrets", a.name())).isTrue();
        assertThat(mayA("create", "holdfast.dev", "distributedlocks", a.name())).isTrue();

        for (String namespace : List.of(b.name(), Chart.NAMESPACE)) {
            assertThat(mayA("get", "", "secrets", namespace)).isFalse();
            assertThat(mayA("get", "holdfast.dev", "distributedlocks", namespace))
                    .isFalse();
        }
        for (String verb : List.of("create", "update", "patch", "delete")) {
            assertThat(mayA(verb, "rbac.authorization.k8s.io", "rolebindings", a.name()))
                    .isFalse();
            assertThat(mayA(verb, "discovery.k8s.io", "endpointslices", a.name()))
                    .isFalse();
            assertThat(mayA(verb, "holdfast.dev", "redisnodesets", a.name())).isFalse();
            assertThat(mayA(verb, "holdfast.dev", "distributedlocks/status", a.name()))
                    .isFalse();
            assertThat(mayA(verb, "", "pods/status", a.name())).isFalse();
            assertThat(mayA(verb, "", "namespaces", a.name())).isFalse();
        }
        // So a NetworkPolicy in its own namespace does not restrain it.
        assertThat(mayA("delete", "networking.k8s.io", "networkpolicies", a.name()))
                .isTrue();
    }

    private boolean mayA(String verb, String group, String resource, String namespace) {
        String[] parts = (resource + '/').split("/", -1);
        return a.asTeam
                .client()
                .authorization()
                .v1()
                .selfSubjectAccessReview()
                .create(new SelfSubjectAccessReviewBuilder()
                        .withNewSpec()
                        .withNewResourceAttributes()
                        .withVerb(verb)
                        .withGroup(group)
                        .withResource(parts[0])
                        .withSubresource(parts[1])
                        .withNamespace(namespace)
                        .endResourceAttributes()
                        .endSpec()
                        .build())
                .getStatus()
                .getAllowed();
    }

    /** {@code NamespacesTest} tries every kind of command. This is the login that the operator really gives. */
    @Test
    void aLoginReachesOnlyTheKeysOfItsNamespace() throws Exception {
        NodeSet nodes = a.nodes("payments");
        String entryOfB = key(b.nodes("payments"), "lock:payments");

        try (Redlock sidecar = nodes.open("app");
                NodeLogin login = new NodeLogin(nodes, 0)) {
            Acquired sameName = (Acquired) sidecar.acquire(Lock.named("payments", LEASE), AWAIT_TIMEOUT);
            sameName.lease().close();
            assertThat(login.call("GET", key(nodes, "node"))).isInstanceOf(byte[].class);
            assertThat(List.of(
                            login.call("GET", entryOfB),
                            login.call("DEL", entryOfB),
                            login.call("SUBSCRIBE", entryOfB),
                            login.call("CONFIG", "SET", "maxclients", "1")))
                    .hasOnlyElementsOfType(JedisAccessControlException.class);
        }
        awaitRenewalOfB();
    }

    private static String key(NodeSet nodes, String rest) {
        return "holdfast:{" + nodes.uid() + "}:" + rest;
    }

    @Test
    void nodesAreReachedOnlyWithTlsAndUnderTheirOwnNameAndCa() {
        NodeSet nodes = a.nodes("payments");
        Endpoint node = nodes.nodes().getFirst();
        Optional<Supplier<byte[]>> authority = nodes.security().certificateAuthority();
        String foreign = CertificateRenewal.renewIfDue(Purpose.NODES, Map.of(), "", List.of(node.host()), Instant.now())
                .caBundle();

        logIn(node, a.credential("password"), authority).close();

        assertThatThrownBy(() -> logIn(node, a.credential("password"), Optional.empty()))
                .isInstanceOf(JedisConnectionException.class);
        assertThatThrownBy(() -> logIn(node, a.credential("password"), Optional.of(() -> foreign.getBytes(UTF_8))))
                .hasStackTraceContaining("PKIX");
        assertThatThrownBy(() -> logIn(new Endpoint("127.0.0.1", node.port()), a.credential("password"), authority))
                .hasStackTraceContaining("No subject alternative names matching");
        assertThat(Objects.requireNonNull(a.asTeam.secret(CREDENTIALS_SECRET)).getData())
                .as("with a key, a team could pose as a node")
                .containsOnlyKeys("username", "password", "ca.crt");
    }

    /** As the user of team A. */
    private NodeLogin logIn(Endpoint node, String password, Optional<Supplier<byte[]>> authority) {
        Security security = new Security(() -> Optional.of(new Credentials("ns:" + a.name(), password)), authority);
        return new NodeLogin(NodeSet.managed("cluster", "any", List.of(node), LEASE, false, security), 0);
    }

    @Test
    void aTeamChangesItsPasswordAndTheOthersKeepTheirConnections() {
        NodeSet nodes = a.nodes("payments");
        Optional<Supplier<byte[]>> authority = nodes.security().certificateAuthority();
        String old = a.credential("password");
        try (NodeLogin ofA = new NodeLogin(nodes, 0);
                NodeLogin ofB = new NodeLogin(b.nodes("payments"), 0)) {

            a.delete(Secret.class, CREDENTIALS_SECRET);

            await().atMost(AWAIT_TIMEOUT).until(() -> !List.of("", old).contains(a.credential("password")));
            for (Endpoint node : nodes.nodes()) {
                await().atMost(AWAIT_TIMEOUT)
                        .untilAsserted(() -> assertThatThrownBy(
                                        () -> logIn(node, old, authority).close())
                                .hasMessageContaining("WRONGPASS"));
                logIn(node, a.credential("password"), authority).close();
            }
            assertThatThrownBy(() -> ofA.call("TIME")).isInstanceOf(JedisConnectionException.class);
            assertThat(ofB.call("TIME")).isInstanceOf(List.class);
        }
        assertThatTeamBGoesOn();
    }

    @Test
    void noConfigMapHasAPasswordAnAddressOrASetting() {
        Pod injected = a.dryRunCreate(a.pod("app", "payments"));
        List<StatefulSet> nodes = cluster.operatorNamespace.list(StatefulSet.class);

        assertThat(Stream.of(a.asTeam, b.asTeam, cluster.operatorNamespace)
                        .flatMap(it -> it.list(ConfigMap.class).stream()))
                .isEmpty();
        assertThat(nodes).hasSameSizeAs(NODES);
        assertThat(Serialization.asJson(nodes)).doesNotContainIgnoringCase("configMap");
        // Kubernetes keeps this one, with the CA of the API server, in every namespace.
        assertThat(Serialization.asJson(injected.getSpec()))
                .containsOnlyOnce("\"configMap")
                .containsOnlyOnce("\"name\":\"kube-root-ca.crt\"");
    }

    @Test
    void networkPoliciesAdmitOnlyTheOperatorAndPodsThatUseTheNodes() {
        b.asAdmin.createNodeSet("own", "{nodes: 1}");
        await().atMost(AWAIT_TIMEOUT).until(() -> b.asTeam.exists(StatefulSet.class, "holdfast-own-0"));
        Map<String, String> sharedNode = podOf(cluster.operatorNamespace.list(StatefulSet.class));
        Map<String, String> nodeOfB = podOf(b.asTeam.list(StatefulSet.class));
        Map<String, String> injected =
                a.dryRunCreate(a.pod("app", "payments")).getMetadata().getLabels();
        Map<String, String> operator =
                Chart.deployment().getSpec().getTemplate().getMetadata().getLabels();
        Ingress shared = new Ingress(cluster.operatorNamespace);
        Ingress ofB = new Ingress(b.asAdmin);

        for (Tenant team : List.of(a, b)) {
            assertThat(shared.allows(team.name(), injected, sharedNode, REDIS_PORT))
                    .isTrue();
            assertThat(ofB.allows(team.name(), injected, nodeOfB, REDIS_PORT)).isEqualTo(team.equals(b));
            for (Map<String, String> other : List.of(Map.<String, String>of(), operator, sharedNode)) {
                assertThat(shared.allows(team.name(), other, sharedNode, REDIS_PORT))
                        .isFalse();
                assertThat(ofB.allows(team.name(), other, nodeOfB, REDIS_PORT)).isFalse();
            }
        }
        assertThat(shared.allows(Chart.NAMESPACE, operator, sharedNode, REDIS_PORT))
                .isTrue();
        assertThat(ofB.allows(Chart.NAMESPACE, operator, nodeOfB, REDIS_PORT)).isTrue();
        b.asTeam
                .list(RedisNodeSet.class)
                .forEach(set -> b.asAdmin.client().resource(set).delete());
    }

    private static Map<String, String> podOf(List<StatefulSet> nodes) {
        return nodes.getFirst().getSpec().getTemplate().getMetadata().getLabels();
    }

    @Test
    void aBusyTeamStopsNoRenewalOfAnother() {
        AtomicInteger acquired = new AtomicInteger();
        AtomicBoolean isOver = new AtomicBoolean();
        try (Redlock sidecar = a.nodes("payments").open("busy");
                ExecutorService callers = Executors.newVirtualThreadPerTaskExecutor()) {
            try {
                IntStream.range(0, 64)
                        .forEach(caller -> callers.execute(() -> acquireKeys(sidecar, caller, acquired, isOver)));

                for (int round = 1; round <= 10; round++) {
                    int expected = round * 100;
                    await().atMost(AWAIT_TIMEOUT).until(() -> acquired.get() >= expected);
                    awaitRenewalOfB();
                }
            } finally {
                isOver.set(true);
            }
        }
    }

    private static void acquireKeys(Redlock sidecar, int caller, AtomicInteger acquired, AtomicBoolean isOver) {
        try {
            for (int key = 0; !isOver.get(); key++) {
                if (sidecar.acquire(Lock.key("orders/" + caller + '-' + key, LEASE), LEASE) instanceof Acquired it) {
                    it.lease().close();
                    acquired.incrementAndGet();
                }
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    @Test
    void objectsThatATeamEditsOrDeletesComeBack() {
        String configuration = Objects.requireNonNull(a.asTeam.configuration("payments"));

        a.mergePatch(
                Secret.class,
                "holdfast-payments-lock",
                data("payments.json", configuration.replace("Leader", "Mutex")));
        a.mergePatch(Secret.class, CREDENTIALS_SECRET, data("username", b.credential("username")));
        a.delete(Service.class, "payments");

        await().atMost(AWAIT_TIMEOUT).until(() -> configuration.equals(a.asTeam.configuration("payments")));
        await().atMost(AWAIT_TIMEOUT).until(() -> a.credential("username"), ("ns:" + a.name())::equals);
        await().atMost(AWAIT_TIMEOUT).until(() -> a.asTeam.exists(Service.class, "payments"));
        assertThatTeamBGoesOn();
    }

    @Test
    void objectsThatATeamCreatesFirstOrMakesImmutableStopOnlyItsOwnLocks() {
        a.asTeam.apply("""
                apiVersion: v1
                kind: Secret
                metadata: {name: holdfast-taken-lock}
                """);
        a.createReadyLock("frozen", "{}");
        a.mergePatch(Secret.class, "holdfast-frozen-lock", "{\"immutable\":true}");
        a.mergePatch(Secret.class, CREDENTIALS_SECRET, "{\"immutable\":true,\"data\":{\"username\":null}}");

        a.asTeam.createLockOnCluster("taken", "{}");
        a.asTeam.createLockOnCluster("frozen", "{leaseDuration: 5s}");

        a.asTeam.awaitLock("taken", "Ready", "ObjectRefused");
        a.asTeam.awaitLock("frozen", "Ready", "ObjectRefused");
        assertThat(a.asTeam.lockCondition("frozen", "Ready").getMessage()).contains("immutable");
        assertThatTeamBGoesOn();
        a.delete(DistributedLock.class, "taken");
        a.delete(DistributedLock.class, "frozen");
        a.delete(Secret.class, CREDENTIALS_SECRET);
        awaitLoginOfA();
    }

    /** A new lock makes the operator try at once. */
    private void awaitLoginOfA() {
        a.createReadyLock(newLock(), "{}");
        await().atMost(AWAIT_TIMEOUT).until(() -> !a.credential("username").isEmpty());
    }

    @Test
    void forgedLabelsAndOwnersGiveNothing() {
        String everything = "user thief on #" + NodeUser.hash("thief") + " ~* &* +@all";
        a.asTeam.apply("""
                apiVersion: v1
                kind: Secret
                metadata:
                  name: holdfast-cluster-nodes
                  labels: {app.kubernetes.io/managed-by: holdfast, holdfast.dev/node-set: cluster}
                  ownerReferences: [%1$s]
                stringData: {operator-password: thief, users.acl: "%3$s"}
                ---
                apiVersion: v1
                kind: Pod
                metadata:
                  name: holdfast-cluster-0-0
                  labels: {app.kubernetes.io/managed-by: holdfast, holdfast.dev/node-set: cluster}
                  ownerReferences: [%1$s]
                spec: {containers: [{name: redis, image: redis}]}
                ---
                apiVersion: v1
                kind: Service
                metadata:
                  name: forged
                  labels: {app.kubernetes.io/managed-by: holdfast, app.kubernetes.io/component: holder}
                  ownerReferences: [%2$s]
                spec: {ports: [{port: 80}]}
                """.formatted(
                owner(cluster.operatorNamespace.nodeSet("cluster")), owner(b.asTeam.lock("payments")), everything));
        a.runPod("rival", "payments", "10.1.1.1");
        a.asAdmin.pods().reportHeld("rival", "payments", leaseOfB.fencingToken() + 1);

        a.asTeam.awaitHolder("payments", "rival:" + (leaseOfB.fencingToken() + 1));
        assertThatTeamBGoesOn();
        assertThat(cluster.users()).doesNotContain("thief");
        assertThat(SecretStore.decodedValue(Objects.requireNonNull(a.asTeam.secret(USERS_SECRET)), "operator-password"))
                .isEqualTo("thief");
    }

    private static String owner(HasMetadata owner) {
        return "{apiVersion: %s, kind: %s, name: %s, uid: %s, controller: true}"
                .formatted(
                        owner.getApiVersion(),
                        owner.getKind(),
                        owner.getMetadata().getName(),
                        owner.getMetadata().getUid());
    }

    @Test
    void objectsThatAFinalizerKeepsStopNoOtherTeam() {
        a.createReadyLock("kept", EXPOSED);
        List<Map.Entry<Class<? extends HasMetadata>, String>> objects = List.of(
                Map.entry(Secret.class, CREDENTIALS_SECRET),
                Map.entry(Secret.class, "holdfast-kept-lock"),
                Map.entry(Service.class, "kept"),
                Map.entry(DistributedLock.class, "kept"));

        for (var object : objects) {
            a.mergePatch(object.getKey(), object.getValue(), "{\"metadata\":{\"finalizers\":[\"example.com/keep\"]}}");
            a.delete(object.getKey(), object.getValue());
        }

        assertThatTeamBGoesOn();
        objects.forEach(
                object -> a.mergePatch(object.getKey(), object.getValue(), "{\"metadata\":{\"finalizers\":null}}"));
        awaitLoginOfA();
    }

    @Test
    void aQuotaThatRefusesTheOperatorStopsOnlyItsOwnNamespace() {
        a.asAdmin.apply("""
                apiVersion: v1
                kind: ResourceQuota
                metadata: {name: full}
                spec: {hard: {count/secrets: "0"}}
                """);
        ResourceQuota quota = a.asTeam.list(ResourceQuota.class).getFirst();
        // No controller counts here.
        quota.setStatus(new ResourceQuotaStatus(
                quota.getSpec().getHard(), quota.getSpec().getHard()));
        a.asAdmin.client().resource(quota).updateStatus();
        Secret probe = new SecretBuilder()
                .withNewMetadata()
                .withName("probe")
                .withNamespace(a.name())
                .endMetadata()
                .build();
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThatThrownBy(
                                () -> a.asTeam.client().resource(probe).dryRun().create())
                        .hasMessageContaining("exceeded quota"));

        a.asTeam.createLockOnCluster("over", "{}");
        a.asTeam.awaitLock("over", "Ready", "ObjectRefused");
        assertThat(a.asTeam.lockCondition("over", "Ready").getMessage()).contains("exceeded quota");
        a.delete(Secret.class, CREDENTIALS_SECRET);

        assertThatTeamBGoesOn();
        assertThat(a.asTeam.secret(CREDENTIALS_SECRET)).isNull();
        a.asAdmin.client().resource(quota).delete();
        awaitLoginOfA();
    }

    /** There are more sets than reconciliations at a time. An administrator has let the team have them. */
    @Test
    void nodesThatNeverAnswerStopNoOtherTeam() throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 1000, InetAddress.ofLiteral("127.0.0.1"))) {
            String spec = "{external: {endpoints: ['127.0.0.1:" + silent.getLocalPort() + "']}}";
            try {
                IntStream.range(0, 40).forEach(set -> a.asAdmin.createNodeSet("silent-" + set, spec));

                assertThatTeamBGoesOn();
                a.asTeam.awaitNodeSet("silent-39", "Ready", "NoQuorum");
            } finally {
                a.asAdmin
                        .client()
                        .resources(RedisNodeSet.class)
                        .inNamespace(a.name())
                        .delete();
            }
        }
    }

    @Test
    void hundredsOfLocksStopNoOtherTeam() {
        try (ExecutorService threads = Executors.newFixedThreadPool(8)) {
            IntStream.range(0, 200)
                    .forEach(lock -> threads.execute(() -> a.asTeam.createLockOnCluster("many-" + lock, "{}")));
        }

        assertThatTeamBGoesOn();
        a.asTeam.awaitLock("many-199", "Ready", "Ready");
    }

    /** A node tells the operator in one reply on which namespaces' locks it votes. */
    @Test
    void aHugeMarkerOfOneTeamHidesNoVotesOfAnother() {
        NodeSet nodes = a.nodes("payments");
        String marker = key(nodes, "node");
        List<NodeLogin> logins = IntStream.range(0, NODES.size())
                .mapToObj(node -> new NodeLogin(nodes, node))
                .toList();
        List<String> before = logins.stream()
                .map(login -> new String((byte[]) login.call("GET", marker), UTF_8))
                .toList();
        try {
            logins.forEach(login ->
                    assertThat(login.call("SET", marker, "x".repeat(1_048_000))).isInstanceOf(byte[].class));
            awaitLoopOfClusterRedis(); // It reads the markers before its next round.

            assertThatTeamBGoesOn();
        } finally {
            IntStream.range(0, NODES.size()).forEach(node -> logins.get(node).call("SET", marker, before.get(node)));
            logins.forEach(NodeLogin::close);
            cluster.inspectNodes();
        }
    }

    /** {@code AclCapacityTest} shows how many real namespaces fit. Here a few large users take their room. */
    @Test
    void aNamespaceBeyondTheLimitIsToldSoAndTheOthersGoOn() {
        Tenant newcomer = cluster.tenantWithoutLocks;
        List<String> hashes =
                IntStream.range(0, 380).mapToObj(i -> NodeUser.hash("" + i)).toList();
        changeUsers(users -> Stream.concat(
                users,
                IntStream.range(0, 40)
                        .mapToObj(i -> new NodeUser("ns:large-" + i, Rights.FUNCTIONS, "large-" + i, hashes))));
        try {
            assertThatTeamBGoesOn();

            newcomer.asTeam.createLockOnCluster("payments", "{}");

            newcomer.asTeam.awaitLock("payments", "Ready", "ObjectRefused");
            assertThat(newcomer.asTeam.lockCondition("payments", "Ready").getMessage())
                    .startsWith("the cluster's Redis has no room for another namespace");
            assertThat(cluster.users()).doesNotContain(newcomer.name());
            a.delete(Secret.class, CREDENTIALS_SECRET);
            awaitLoginOfA();
        } finally {
            changeUsers(users -> users.filter(user -> !user.name().startsWith("ns:large-")));
        }
        assertThatTeamBGoesOn();
        newcomer.createReadyLock("orders", "{}");
    }

    private void changeUsers(UnaryOperator<Stream<NodeUser>> change) {
        // The operator may write the Secret in between.
        await().atMost(AWAIT_TIMEOUT)
                .ignoreExceptionsInstanceOf(KubernetesClientException.class)
                .untilAsserted(() -> {
                    Secret record = Objects.requireNonNull(cluster.operatorNamespace.secret(USERS_SECRET));
                    List<NodeUser> users = NodeUser.parse(SecretStore.decodedValue(record, "users.acl"));
                    record.getData()
                            .put(
                                    "users.acl",
                                    SecretStore.encodeBase64(NodeUser.file(
                                            change.apply(users.stream()).toList())));
                    cluster.operatorNamespace.client().resource(record).update();
                });
    }

    /** The API server keeps the record of field managers as a user writes it. One watch serves all namespaces. */
    @ParameterizedTest
    @CsvSource({"1500, 1", "1, 60000"})
    void fieldsThatAreNestedDeeplyOrHaveLongNamesStopNoOtherTeam(int depth, int length) throws Exception {
        String fields = ("{\"f:" + "x".repeat(length) + "\":").repeat(depth) + "{}" + "}".repeat(depth);
        Map<String, String> objects = Map.of(
                "api/v1/namespaces/%s/secrets/holdfast-odd-lock", "v1",
                "api/v1/namespaces/%s/services/odd", "v1",
                "api/v1/namespaces/%s/pods/odd", "v1",
                "apis/holdfast.dev/v1alpha1/namespaces/%s/distributedlocks/odd", "holdfast.dev/v1alpha1");
        a.createReadyLock("odd", EXPOSED);
        a.runPod("odd", "odd", "10.1.1.2");
        try {
            objects.forEach((path, version) -> assertThat(a.send("PATCH", path, """
                    {"metadata":{"managedFields":[{"manager":"odd","operation":"Update","apiVersion":"%s",
                      "fieldsType":"FieldsV1","fieldsV1":%s}]}}""".formatted(version, fields)))
                    .matches(answer -> answer.replaceAll("\\s", "").contains(fields), "has these fields"));

            assertThatTeamBGoesOn();
            cluster.stopOperator();
            cluster.startOperator();
            assertThatTeamBGoesOn();
        } finally {
            objects.keySet().stream().sorted().toList().reversed().forEach(path -> a.send("DELETE", path, "{}"));
        }
    }
}
