package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs the examples with their own Redis nodes, each in its own namespace, and checks that they do what their READMEs
 * say.
 */
@OnCluster
@Tag("slice-redis-nodes")
class NodeSetExamplesE2eTest extends NamespacePerExample {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final String API = "holdfast.dev/v1alpha1";

    NodeSetExamplesE2eTest(Installation installation) {
        super(installation);
    }

    @Test
    void holderOnExternalRedisSurvivesTheLossOfANode() {
        createNamespace("external");
        long began = System.nanoTime();
        Example.named("external-redis")
                .applyTo(kube, yaml -> yaml.replace(".default.svc:", "." + kube.namespace() + ".svc:"));
        ExamplePods pods = new ExamplePods(kube, "billing", "app");
        long token = token(pods.awaitLine("a holder", line -> line.contains(" holds with token ")));
        measurements.add("external nodes, first holder", Duration.ofNanos(System.nanoTime() - began));

        awaitVoting("yours", 3);
        assertThat(kube.pods("holdfast.dev/node-set", "yours")).isEmpty();
        await("the status shows the holder")
                .atMost(PATIENCE)
                .until(() -> holder("billing").asLong() == token);

        kube.forceDelete("redis-1");

        // The operator checks external nodes every 30 seconds, and may miss a short outage. So the test asks a sidecar.
        String sidecar = name(pods.all().getFirst());
        await("two of three vote").atMost(PATIENCE).until(() -> reachable(sidecar) == 2);
        await("all three again").atMost(PATIENCE).until(() -> reachable(sidecar) == 3);
        awaitVoting("yours", 3);
        assertThat(pods.lines()).allSatisfy(line -> assertThat(token(line)).isEqualTo(token));
    }

    private int reachable(String pod) {
        String state = kube.exec(pod, "app", "curl", "-s", "http://127.0.0.1:4040/v1/locks/billing");
        return Kube.json(state).at("/quorum/reachable").asInt();
    }

    @Test
    void nodesAcceptOnlyTls() {
        createNamespace("tls");
        Example.named("tls").applyTo(kube);
        ExamplePods pods = new ExamplePods(kube, "statements", "app");
        long token = token(pods.awaitLine("a holder", line -> line.contains(" holds with token ")));
        await("the status shows the holder")
                .atMost(PATIENCE)
                .until(() -> holder("statements").asLong() == token);

        assertThat(ping("redis-cli --tls --cacert /etc/holdfast-redis/ca.crt PING"))
                .contains("NOAUTH");
        assertThat(ping("redis-cli PING")).doesNotContain("NOAUTH").doesNotContain("PONG");
    }

    @Test
    void noPodHoldsUntilTheSingleNodeVotesAgain() {
        createNamespace("single");
        Example.named("single-node").applyTo(kube);
        ExamplePods pods = new ExamplePods(kube, "cleanup", "app");
        long token = token(pods.awaitLine("a holder", line -> line.contains(" holds with token ")));
        String node = name(kube.pods("holdfast.dev/node-set", "single").getFirst());
        long began = System.nanoTime();

        kube.forceDelete(node);

        await("no pod holds the lock")
                .atMost(PATIENCE)
                .until(() -> heldCondition("cleanup").equals("False"));
        String next = pods.awaitLine("a holder again", line -> token(line) > token);
        measurements.add("the only node lost, a holder again", Duration.ofNanos(System.nanoTime() - began));
        await("the status shows the holder")
                .atMost(PATIENCE)
                .until(() -> holder("cleanup").asLong() >= token(next));
    }

    private void awaitVoting(String set, int nodes) {
        await(nodes + " nodes vote")
                .atMost(PATIENCE)
                .until(() -> nodeSet(set).at("/status/voting").asInt() == nodes);
    }

    private JsonNode nodeSet(String name) {
        return kube.resource(API, "RedisNodeSet", name);
    }

    private JsonNode holder(String lock) {
        return kube.resource(API, "DistributedLock", lock).at("/status/holder/fencingToken");
    }

    private String heldCondition(String lock) {
        for (JsonNode condition : kube.resource(API, "DistributedLock", lock).at("/status/conditions")) {
            if (condition.path("type").asText().equals("Held")) {
                return condition.path("status").asText();
            }
        }
        return "absent";
    }

    private String ping(String command) {
        return kube.exec("holdfast-encrypted-0-0", "redis", "sh", "-c", command + " 2>&1; true");
    }

    private static String name(Pod pod) {
        return pod.getMetadata().getName();
    }

    /** Returns the last word of the line. */
    private static long token(String line) {
        return Long.parseLong(line.substring(line.lastIndexOf(' ') + 1));
    }
}
