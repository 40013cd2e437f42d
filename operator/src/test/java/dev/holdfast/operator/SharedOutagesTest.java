package dev.holdfast.operator;

import static dev.holdfast.operator.SharedInstallation.NODES;
import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Acquired;
import dev.holdfast.redlock.Acquisition.NoQuorum;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lease.Renewal.Renewed;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.redis.NodeLogin;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Credentials;
import dev.holdfast.redlock.redis.NodeSet.Security;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** What teams can still do without the operator, and without the cluster's Redis, as {@code docs/guarantees.md} says. */
@Tag("slice-tenants")
@Timeout(120)
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SharedOutagesTest {

    /** Also the length of a quarantine. */
    private static final Duration LEASE = Duration.ofSeconds(4);

    private static final String SPEC = "{leaseDuration: 4s}";

    private ApiServer server;
    private SharedInstallation cluster;
    private Tenant a;
    private Tenant b;

    @BeforeAll
    void install(ApiServer given) throws Exception {
        server = given;
        cluster = new SharedInstallation(
                server,
                "{\"pods\":100,\"maxLeaseDuration\":\"4s\",\"resources\":{\"requests\":{\"memory\":\"48Mi\"},\"limits\":{\"memory\":\"48Mi\"}}}");
        cluster.install();
        a = cluster.a;
        b = cluster.b;
        a.createReadyLock("payments", SPEC);
        b.createReadyLock("payments", SPEC);
    }

    @AfterAll
    void uninstall() {
        if (cluster != null) {
            cluster.close();
        }
    }

    @Test
    void withoutTheOperatorLocksChangeHandsButKubernetesShowsTheOldHolder() throws Exception {
        // Given
        a.asTeam.apply("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}");
        a.createReadyLock("web", "{leaseDuration: 4s, exposure: {service: {ports: [{port: 80}]}}}");
        a.runPod("app-1", "web", "10.1.1.1");
        Pod second = a.runPod("app-2", "web", "10.1.1.2");
        try (Redlock holder = a.nodes("web").open("app-1")) {
            Lease first = acquire(holder, "web");
            a.asAdmin.pods().reportHeld("app-1", "web", first.fencingToken());
            a.asTeam.awaitHolder("web", "app-1:" + first.fencingToken());

            // When
            cluster.stopOperator();
            Lease next;
            try (Redlock restarted = a.nodes("web").open("app-2");
                    PodStatusWriter status = new PodStatusWriter(server, a.name(), "default", second)) {
                b.asTeam.createLockOnCluster("later", SPEC);
                cluster.redis.replace(NODES.getFirst());

                // Then
                await().atMost(AWAIT_TIMEOUT).until(() -> states(holder).contains(State.QUARANTINED));
                awaitAllVotes(holder);
                awaitRenewal(first);
                first.close();
                next = acquire(restarted, "web");
                assertThat(next.fencingToken()).isGreaterThan(first.fencingToken());
                assertThat(status.patch("app-2", held("web", next)).code())
                        .as("the condition of a readiness gate")
                        .isEqualTo(200);
                assertThat(a.asTeam.holderOf("web")).isEqualTo("app-1:" + first.fencingToken());
                assertThat(a.asTeam.endpoints("web")).containsExactly("10.1.1.1");
                assertThat(b.asTeam.configuration("later")).isNull();
                Pod pod = b.pod("new", "payments");
                assertThatThrownBy(() -> b.dryRunCreate(pod)).hasMessageContaining("but no Holdfast sidecar");
                pod.getMetadata().getLabels().clear();
                pod.getMetadata().getAnnotations().clear();
                assertThat(b.dryRunCreate(pod).getSpec().getInitContainers()).isEmpty();
            } finally {
                cluster.startOperator();
            }

            a.asTeam.awaitHolder("web", "app-2:" + next.fencingToken());
            assertThat(a.asTeam.endpoints("web")).containsExactly("10.1.1.2");
            b.asTeam.awaitLock("later", "Ready", "Ready");
            assertThat(b.dryRunCreate(b.pod("new", "later")).getSpec().getInitContainers())
                    .hasSize(1);
        }
        awaitAllVotesForAll();
    }

    private static String held(String lock, Lease lease) {
        return """
                {"status":{"conditions":[{"type":"holdfast.dev/%s","status":"True","reason":"Held",
                  "message":"holds it with fencing token %d"}]}}""".formatted(lock, lease.fencingToken());
    }

    @Test
    void theLossOfOneNodeStopsNoLockAndOfAMajorityAllButThoseOnOwnNodes() throws Exception {
        // Given
        b.asAdmin.createNodeSet("own", "{nodes: 1, maxLeaseDuration: 4s}");
        await().atMost(AWAIT_TIMEOUT).until(() -> b.asTeam.exists(Secret.class, "holdfast-own-nodes"));
        cluster.redis.start(b.name(), "holdfast-own-0");
        b.asAdmin.bringUpNodes("own", 1);
        b.createReadyLock("apart", "{nodeSet: own, leaseDuration: 4s}");
        try (Redlock shared = a.nodes("payments").open("app");
                Redlock apart = b.nodes("apart").open("app")) {
            Lease onShared = acquire(shared, "payments");
            Lease onOwn = acquire(apart, "apart");

            // When one is lost
            lose(NODES.getFirst());

            cluster.operatorNamespace.awaitNodeSet("cluster", "AllNodesVoting", "SomeDoNotVote");
            awaitRenewal(onShared);
            acquire(shared, "another").close();
            assertThat(a.asTeam.lockCondition("payments", "Ready").getStatus()).isEqualTo("True");

            // When a majority is lost
            lose(NODES.getLast());

            await().atMost(AWAIT_TIMEOUT).until(() -> !onShared.isHeld());
            assertThat(tryToAcquire(shared, "another")).isInstanceOf(NoQuorum.class);
            a.asTeam.awaitLock("payments", "Ready", "NoQuorum");
            b.asTeam.awaitLock("payments", "Ready", "NoQuorum");
            assertThat(a.dryRunCreate(a.pod("new", "payments")).getSpec().getInitContainers())
                    .hasSize(1);
            awaitRenewal(onOwn);
            b.createReadyLock("also-apart", "{nodeSet: own, leaseDuration: 4s}");

            // When they return, empty
            for (String node : List.of(NODES.getFirst(), NODES.getLast())) {
                cluster.redis.replace(node);
            }

            Lease again = acquire(shared, "payments");
            assertThat(again.fencingToken()).isGreaterThan(onShared.fencingToken());
            again.close();
        }
        cluster.operatorNamespace.bringUpNodes("cluster", NODES.size());
        awaitAllVotesForAll();
    }

    private void lose(String node) {
        cluster.redis.kill(node);
        cluster.operatorNamespace.makeUnready(node);
    }

    @Test
    void whileOneTeamFillsTheNodesAnotherAcquiresAndTheStatusNamesTheFirst() throws Exception {
        try (Redlock sidecar = b.nodes("payments").open("app");
                Redlock atFault = a.nodes("payments").open("app");
                Filler filler = new Filler(a.nodes("payments"))) {
            Lease lease = acquire(sidecar, "payments");
            Lease released = acquire(sidecar, "report");
            Lease own = acquire(atFault, "own");

            filler.fill();
            // A little below 36 MiB. Otherwise each connection that ends would make room for some keys again.
            limitMemory("35mb");

            acquire(sidecar, "another").close();
            cluster.operatorNamespace.awaitNodeSet("cluster", "CapacitySufficient", "NodesFull");
            a.asTeam.awaitLock("payments", "Ready", "NoQuorum");
            assertThat(a.asTeam.lockCondition("payments", "Ready").getMessage()).contains("namespace " + a.name());
            assertThat(cluster.operatorNamespace
                            .nodeSetCondition("cluster", "CapacitySufficient")
                            .getMessage())
                    .contains(a.name())
                    .doesNotContain(b.name());
            assertThat(tryToAcquire(atFault, "another")).asString().contains("out of memory");
            awaitRenewal(own);
            assertThat(b.asTeam.lockCondition("payments", "Ready").getStatus()).isEqualTo("True");

            // When the reserve is gone too
            limitMemory("30mb");

            assertThat(tryToAcquire(sidecar, "another")).asString().contains("out of memory");
            b.asTeam.awaitLock("payments", "Ready", "NoQuorum");
            awaitRenewal(lease);
            assertThat(released.release().get()).isTrue();

            filler.empty();
            acquire(sidecar, "report").close();
            awaitRenewal(lease);
            lease.close();
            a.asTeam.awaitLock("payments", "Ready", "Ready");
        } finally {
            limitMemory("36mb");
        }
        awaitAllVotesForAll();
    }

    @Test
    void aTeamThatUsesUpTheConnectionsLosesSomeAndIsNamed() throws Exception {
        NodeSet told = a.nodes("payments");
        // Reads the Secret only once. Otherwise the operator could close connections faster than they are opened.
        Optional<Credentials> password = told.security().credentials().get();
        byte[] authority = told.security().certificateAuthority().orElseThrow().get();
        NodeSet ofA = NodeSet.managed(
                "cluster",
                told.uid(),
                told.nodes(),
                LEASE,
                false,
                new Security(() -> password, Optional.of(() -> authority)));
        List<NodeLogin> leaked = new ArrayList<>();

        try {
            for (int node = 0; node < NODES.size(); node++) {
                int at = node;
                try (NodeLogin login = new NodeLogin(asOperator(), node)) {
                    await("the operator's lasting connection")
                            .atMost(AWAIT_TIMEOUT)
                            .untilAsserted(() -> assertThat((byte[]) login.call("CLIENT", "LIST"))
                                    .asString(StandardCharsets.UTF_8)
                                    .containsPattern(" age=[1-9].* cmd=info user=operator"));
                }
                assertThatThrownBy(() -> IntStream.range(0, 10_000).forEach(_ -> leaked.add(new NodeLogin(ofA, at))))
                        .isInstanceOf(RuntimeException.class);
            }

            try (Redlock sidecar = b.nodes("payments").open("late")) {
                acquire(sidecar, "late").close();
            }
            cluster.operatorNamespace.awaitNodeSet("cluster", "CapacitySufficient", "TooManyConnections");
            assertThat(cluster.operatorNamespace
                            .nodeSetCondition("cluster", "CapacitySufficient")
                            .getMessage())
                    .contains(a.name());
        } finally {
            leaked.forEach(NodeLogin::close);
        }
        awaitAllVotesForAll();
    }

    @Test
    void aKeyThatIsKeptOutlastsTheRestartOfOneNodeAfterAnother() throws Exception {
        Lock key = Lock.key("jobs/nightly", LEASE);
        try (Redlock job = a.nodes("payments").open("job")) {
            assertThat(((Acquired) job.acquire(key, AWAIT_TIMEOUT))
                            .lease()
                            .releaseAndKeep(Duration.ofHours(1))
                            .get())
                    .isTrue();
        }

        for (String node : NODES) {
            cluster.redis.replace(node);
            awaitAllVotesForAll();
        }

        try (Redlock next = a.nodes("payments").open("next")) {
            awaitAllVotes(next);
            assertThat(next.acquire(key, Duration.ZERO))
                    .isInstanceOfSatisfying(
                            Acquisition.Kept.class,
                            kept -> assertThat(kept.left()).isBetween(Duration.ofMinutes(55), Duration.ofHours(1)));
        }
    }

    @Test
    void theNodesSecretReturnsUnchangedIfItIsDeletedWhileTheOperatorIsDown() throws Exception {
        Secret record = Objects.requireNonNull(cluster.operatorNamespace.secret(SharedInstallation.USERS_SECRET));
        cluster.stopOperator();

        server.client().resource(record).delete();
        cluster.startOperator();

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> cluster.operatorNamespace.exists(Secret.class, SharedInstallation.USERS_SECRET));
        Secret restored = Objects.requireNonNull(cluster.operatorNamespace.secret(SharedInstallation.USERS_SECRET));
        // The bounds of quarantines must not return; see QuarantineBoundsTest.
        List.of(record, restored).forEach(secret -> secret.getData().remove("lease-bounds"));
        assertThat(restored.getData()).isEqualTo(record.getData());
        awaitAllVotesForAll();
    }

    private NodeSet asOperator() {
        NodeSet set = b.nodes("payments");
        Secret record = Objects.requireNonNull(cluster.operatorNamespace.secret(SharedInstallation.USERS_SECRET));
        Credentials operator = new Credentials("operator", SecretStore.decodedValue(record, "operator-password"));
        Security security =
                new Security(() -> Optional.of(operator), set.security().certificateAuthority());
        return NodeSet.managed("cluster", "any", set.nodes(), LEASE, false, security);
    }

    private void limitMemory(String limit) {
        NodeSet all = asOperator();
        for (int node = 0; node < NODES.size(); node++) {
            try (NodeLogin login = new NodeLogin(all, node)) {
                assertThat(login.call("CONFIG", "SET", "maxmemory", limit)).isInstanceOf(byte[].class);
            }
        }
    }

    /** Writes keys of one namespace to all nodes. */
    private static final class Filler implements AutoCloseable {

        private final String prefix;
        private final List<NodeLogin> nodes;
        private final List<String> keys = new ArrayList<>();

        Filler(NodeSet set) {
            this.prefix = "holdfast:{" + set.uid() + "}:";
            this.nodes = IntStream.range(0, set.nodes().size())
                    .mapToObj(node -> new NodeLogin(set, node))
                    .toList();
        }

        /** Until not even one byte fits. */
        void fill() {
            for (NodeLogin node : nodes) {
                for (int size = 100_000; size > 0; size /= 10) {
                    Object answer;
                    do {
                        keys.add(prefix + keys.size());
                        answer = node.call("SET", keys.getLast(), "x".repeat(size));
                    } while (answer instanceof byte[]);
                    assertThat(answer).asString().contains("OOM");
                }
            }
        }

        void empty() {
            nodes.forEach(node -> keys.forEach(key -> node.call("DEL", key)));
            keys.clear();
        }

        @Override
        public void close() {
            empty();
            nodes.forEach(NodeLogin::close);
        }
    }

    private static Lease acquire(Redlock sidecar, String lock) throws InterruptedException {
        Acquisition acquisition = sidecar.acquire(Lock.named(lock, LEASE), AWAIT_TIMEOUT);
        assertThat(acquisition).isInstanceOf(Acquired.class);
        return ((Acquired) acquisition).lease();
    }

    private static Acquisition tryToAcquire(Redlock sidecar, String lock) throws InterruptedException {
        return sidecar.acquire(Lock.named(lock, LEASE), Duration.ZERO);
    }

    /** A lease that has expired once is never renewed. */
    private static void awaitRenewal(Lease lease) {
        await().atMost(AWAIT_TIMEOUT).until(() -> lease.renew(LEASE).get(), Renewed.class::isInstance);
    }

    private static List<State> states(Redlock sidecar) {
        return sidecar.nodeStatus().stream().map(NodeStatus::state).toList();
    }

    private static void awaitAllVotes(Redlock sidecar) {
        await().atMost(AWAIT_TIMEOUT).until(() -> states(sidecar).stream().allMatch(State.VOTING::equals));
    }

    private void awaitAllVotesForAll() {
        await().atMost(AWAIT_TIMEOUT).pollInterval(Duration.ofMillis(300)).untilAsserted(() -> {
            cluster.inspectNodes();
            assertThat(cluster.operatorNamespace
                            .nodeSetCondition("cluster", "AllNodesVoting")
                            .getReason())
                    .isEqualTo("AllVote");
            for (Tenant team : List.of(a, b)) {
                try (Redlock sidecar = team.nodes("payments").open("probe")) {
                    awaitAllVotes(sidecar);
                }
            }
        });
    }
}
