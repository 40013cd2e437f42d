package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.awaitility.Awaitility.await;

import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.leader.ReconcileLoops;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.RedisNodeClient;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;

/** The Redis users of a namespace's own node set, on a real API server and a real Redis server. */
@Timeout(120)
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class NodeUsersTest {

    private static final String NODE = "holdfast-default-0";
    /** Long enough that no password expires in this test. */
    private static final Duration PROPAGATION = Duration.ofHours(1);

    /** A container may restart before the kubelet has mounted the new users. */
    @Test
    void aNodeThatRestartsWithOldFilesGetsTheNewPassword(ApiServer server) throws Exception {
        TestNamespace namespace = TestNamespace.create(server.client());
        try (ClusterRedis redis = new ClusterRedis(server.client(), namespace.name());
                RedisNodeClient nodes = redis.nodes();
                ReconcileLoops loops = new ReconcileLoops(
                        server.operatorClients(Chart.NAMESPACE),
                        nodes,
                        Set.of(namespace.name()),
                        new NodeSetSettings("holdfast-system", PROPAGATION, Optional.empty(), "", false),
                        Map.of(),
                        Metrics.NOOP)) {
            loops.start();
            namespace.createNodeSet("default", "{nodes: 1}");
            await().atMost(AWAIT_TIMEOUT).until(() -> namespace.exists(Secret.class, "holdfast-default-nodes"));
            redis.start(NODE);
            namespace.bringUpNodes("default", 1);
            namespace.awaitNodeSet("default", "UpToDate", "AllReplaced");
            String old = password(namespace);
            server.client()
                    .resource(namespace.nodeSet("default"))
                    .patch(
                            PatchContext.of(PatchType.JSON_MERGE),
                            "{\"metadata\":{\"annotations\":{\"holdfast.dev/rotate-credentials\":\"monday\"}}}");
            await().atMost(AWAIT_TIMEOUT).until(() -> !password(namespace).equals(old));
            namespace.awaitNodeSet("default", "UpToDate", "ChangingPassword");

            redis.restoreOldUsers(NODE);

            await().atMost(AWAIT_TIMEOUT).until(() -> accepts(nodes, namespace, old));
            await().atMost(AWAIT_TIMEOUT).until(() -> accepts(nodes, namespace, password(namespace)));
        }
    }

    private static String password(TestNamespace namespace) {
        return SecretStore.decodedValue(
                Objects.requireNonNull(namespace.secret("holdfast-default-credentials")), "password");
    }

    private static boolean accepts(RedisNodeClient nodes, TestNamespace namespace, String password) {
        String authority = SecretStore.decodedValue(
                Objects.requireNonNull(namespace.secret("holdfast-default-credentials")), "ca.crt");
        return nodes.inspect(namespace.nodeSet("default"), new NodeClient.Credentials("holdfast", password, authority))
                        .nodes()
                        .getFirst()
                        .state()
                != State.Unreachable;
    }
}
