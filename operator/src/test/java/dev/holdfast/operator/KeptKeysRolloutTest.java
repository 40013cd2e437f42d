package dev.holdfast.operator;

import static dev.holdfast.operator.SharedInstallation.NODES;
import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.NodeLogin;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** Rolling updates of real Redis nodes lose no key that was released with {@code keepFor}. The tests play the kubelet. */
@Tag("slice-redis-nodes")
@Timeout(180)
@ExtendWith(RealApiServer.class)
class KeptKeysRolloutTest {

    private static final int KEYS = 20_000;

    @Test
    void aTeamGivesItsFullNodesMoreMemoryOverASlowNetwork(ApiServer server) throws Exception {
        TestNamespace namespace = TestNamespace.create(server.client());
        List<String> nodes = List.of("holdfast-kept-0", "holdfast-kept-1", "holdfast-kept-2");
        String first = nodes.getFirst();
        try (ClusterRedis redis = new ClusterRedis(server.client(), namespace.name());
                FaultProxy toFirst = new FaultProxy(redis.endpoint(first + '.'));
                RedisNodeClient client = new RedisNodeClient(address -> address.startsWith(first)
                        ? new Endpoint("localhost", toFirst.endpoint().port())
                        : redis.endpoint(address))) {
            NodeSet set;
            try (ReconcileLoops _ = startOperator(server, namespace, client)) {
                // Given
                namespace.createNodeSet("kept", "{maxLeaseDuration: 2s}");
                await().atMost(AWAIT_TIMEOUT).until(() -> namespace.exists(Secret.class, "holdfast-kept-nodes"));
                for (String node : nodes) {
                    redis.start(node);
                }
                toFirst.routeTo(redis.endpoint(first + '.'));
                set = asOperator(namespace, "kept", redis);
                namespace.bringUpNodes("kept", 3);
                namespace.awaitNodeSet("kept", "AllNodesVoting", "AllVote");
                namespace.awaitNodeSet("kept", "KeptKeysCopied", "Copied");
                for (int node = 0; node < 3; node++) {
                    keep(set, node, set.uid(), KEYS);
                    call(set, node, "CONFIG", "SET", "maxmemory", "2mb");
                }

                // When
                for (String node : nodes) {
                    server.client().resource(namespace.outdatedPodOf(node)).create();
                }
                nodes.forEach(namespace::makeOutdated);
                awaitEviction(namespace, first);
                toFirst.delay(100);
                redis.replace(first);
                namespace.makeReady(first);
                Pod replaced = namespace.outdatedPodOf(first);
                replaced.getMetadata().getLabels().put("controller-revision-hash", "new");
                server.client().resource(replaced).create();

                // Then
                await().atMost(AWAIT_TIMEOUT.multipliedBy(2))
                        .untilAsserted(() -> assertThat(namespace
                                        .nodeSetCondition("kept", "UpToDate")
                                        .getMessage())
                                .endsWith(
                                        "until Redis node " + first + " has the keys that were released with keepFor"));
                namespace.awaitNodeSet("kept", "KeptKeysCopied", "Copying");
                assertThat(namespace.votingCondition(first)).isEqualTo("False");
                assertThat(nodes).allMatch(node -> hasPod(namespace, node));
            }

            // When another operator process takes over
            namespace.makeUnready(first);
            toFirst.delay(0);
            try (ReconcileLoops _ = startOperator(server, namespace, client)) {
                await().atMost(AWAIT_TIMEOUT)
                        .until(() -> namespace.votingCondition(first).equals("True"));
                namespace.makeReady(first);
                for (int node = 1; node < 3; node++) {
                    awaitEviction(namespace, nodes.get(node));
                    assertThat(keptOn(set, node - 1)).isEqualTo(KEYS);
                    redis.replace(nodes.get(node));
                    namespace.makeReady(nodes.get(node));
                }
                await().atMost(AWAIT_TIMEOUT).until(() -> keptOn(set, 2) == KEYS);
            }
        }
    }

    private static ReconcileLoops startOperator(ApiServer server, TestNamespace namespace, RedisNodeClient client) {
        ReconcileLoops operator = new ReconcileLoops(
                server.operatorClients(Chart.NAMESPACE),
                client,
                Set.of(namespace.name()),
                new NodeSetSettings("holdfast-system", Duration.ZERO, Optional.empty(), "", false),
                Map.of(),
                Metrics.NOOP);
        operator.start();
        return operator;
    }

    @Test
    void theClustersRedisWaitsForAFullNodeAndReplacesOnlyThatOneAgain(ApiServer server) throws Exception {
        try (SharedInstallation cluster = new SharedInstallation(server, "{\"maxLeaseDuration\":\"4s\"}")) {
            // Given the keys of two namespaces, and a new pod with too little memory for them
            cluster.install();
            TestNamespace system = cluster.operatorNamespace;
            NodeSet set = asOperator(system, "cluster", cluster.redis);
            for (Tenant team : List.of(cluster.a, cluster.b)) {
                team.createReadyLock("jobs", "{leaseDuration: 4s}");
                for (int node = 0; node < 3; node++) {
                    keep(set, node, team.nodes("jobs").uid(), KEYS);
                }
            }
            cluster.stopOperator();
            String first = NODES.getFirst();
            cluster.redis.replace(first);
            call(set, 0, "CONFIG", "SET", "maxmemory", "4mb");
            for (String node : NODES) {
                server.client().resource(system.outdatedPodOf(node)).create();
                system.makeOutdated(node);
            }
            system.makeReady(first);
            system.makeUnready(first);

            // When
            cluster.startOperator();

            // Then
            system.awaitNodeSet("cluster", "KeptKeysCopied", "NodeFull");
            assertThat(system.nodeSetCondition("cluster", "KeptKeysCopied").getMessage())
                    .contains(first, "raise its memory limit");
            assertThat(keptOn(set, 0)).isBetween(1L, 2L * KEYS - 1);
            assertThat(system.votingCondition(first)).isNotEqualTo("True");
            assertThat(NODES).allMatch(node -> hasPod(system, node));

            // When another operator process sees a template with more memory
            cluster.stopOperator();
            system.makeOutdated(first);
            system.makeUnready(first);
            cluster.startOperator();

            // Then
            awaitEviction(system, first);
            assertThat(NODES.subList(1, 3)).allMatch(node -> hasPod(system, node));
            cluster.redis.replace(first);
            system.makeReady(first);
            awaitEviction(system, NODES.get(1));
            assertThat(keptOn(set, 0)).isEqualTo(2 * KEYS);
        } finally {
            NODES.forEach(node -> server.client()
                    .pods()
                    .inNamespace(Chart.NAMESPACE)
                    .withName(node + "-0")
                    .delete());
        }
    }

    private static NodeSet asOperator(TestNamespace namespace, String name, ClusterRedis redis) {
        var resource = namespace.nodeSet(name);
        Secret files = Objects.requireNonNull(namespace.secret("holdfast-" + name + "-nodes"));
        try (RedisNodeClient client = redis.nodes()) {
            return client.withAdminAccess(
                    resource, NodeFiles.credentials(files), it -> it.set(NodeSetNames.uid(resource)));
        }
    }

    private static boolean hasPod(TestNamespace namespace, String node) {
        return namespace.exists(Pod.class, node + "-0");
    }

    private static void awaitEviction(TestNamespace namespace, String node) {
        await("the eviction of " + node).atMost(AWAIT_TIMEOUT).until(() -> !hasPod(namespace, node));
    }

    /** Writes the entries that releases with {@code keepFor} leave on a node. */
    static void keep(NodeSet set, int node, String uid, int count) {
        String script = "for i=1,ARGV[2] do"
                + " redis.call('SET',ARGV[1]..i,'0001767225600123 ! 1767229200000 3600000 0 -','PX',3600000) end return 1";
        String prefix = "holdfast:{" + uid + "}:lock:jobs/order-";
        assertThat(call(set, node, "EVAL", script, "0", prefix, Integer.toString(count)))
                .isEqualTo(1L);
    }

    static long keptOn(NodeSet set, int node) {
        return (Long) call(set, node, "EVAL", "return #redis.call('KEYS','*:lock:jobs/*')", "0");
    }

    /** Retries the login, because a server that was just replaced may not listen yet. */
    static Object call(NodeSet set, int node, String... words) {
        try (NodeLogin login =
                await().atMost(AWAIT_TIMEOUT).ignoreExceptions().until(() -> new NodeLogin(set, node), _ -> true)) {
            return login.call(words);
        }
    }
}
