package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.aggregator.ArgumentsAccessor;
import org.junit.jupiter.params.provider.CsvSource;
import org.yaml.snakeyaml.Yaml;

/** Runs the health checks for Argo CD in a Redis server, because both have the same version of Lua. */
class ArgoHealthTest {
    private static ProcessSupervisor processSupervisor;
    private static RedisServer server;

    @BeforeAll
    static void start() throws Exception {
        processSupervisor = new ProcessSupervisor();
        server = RedisServer.of(
                processSupervisor,
                RedisServer.RedisBinary.find(null, processSupervisor.directory()),
                "redis",
                new Ports().allocate());
        server.start();
    }

    @AfterAll
    static void stop() {
        processSupervisor.close();
    }

    @ParameterizedTest
    @CsvSource({
        "DistributedLock, True, Ready, 2, Healthy",
        "DistributedLock, False, NoQuorum, 2, Degraded",
        "DistributedLock, False, NodeSetStarting, 2, Progressing",
        "DistributedLock, True, Ready, 1, Progressing",
        "RedisNodeSet, True, Ready, 2, Healthy",
        "RedisNodeSet, False, NoQuorum, 2, Degraded",
        "RedisNodeSet, False, NodesStarting, 2, Progressing",
        "RedisNodeSet, False, Bootstrapping, 2, Progressing",
    })
    void healthFollowsTheConditionReady(String kind, String status, String reason, int observed, String health)
            throws Exception {
        var resource = """
                {"metadata":{"generation":2},"status":{"conditions":[
                {"type":"Other","status":"False","reason":"Other","observedGeneration":2},
                {"type":"Ready","status":"%s","reason":"%s","observedGeneration":%d,"message":"why"}]}}
                """.formatted(status, reason, observed);

        assertThat(check(kind, resource)).isEqualTo(health);
        assertThat(check(kind, "{\"metadata\":{\"generation\":1}}")).isEqualTo("Progressing");
    }

    @ParameterizedTest
    @CsvSource({
        // annotation, observed generation, paused, pods, updated, available, reason of Progressing, health
        "1, 2, false, 3, 3, 1, ProgressDeadlineExceeded, Healthy",
        "1, 2, false, 3, 3, 0, ReplicaSetUpdated, Progressing",
        "1, 2, false, 3, 3, 0, ProgressDeadlineExceeded, Degraded",
        "1, 2, false, 4, 3, 1, ReplicaSetUpdated, Progressing",
        "1, 2, false, 3, 2, 1, ProgressDeadlineExceeded, Degraded",
        "1, 1, false, 3, 3, 1, ProgressDeadlineExceeded, Progressing",
        "2, 2, false, 3, 3, 1, ReplicaSetUpdated, Progressing",
        "5, 2, false, 3, 3, 3, NewReplicaSetAvailable, Healthy",
        "one, 2, false, 3, 3, 1, ReplicaSetUpdated, Degraded",
        // as without this check
        ", 2, false, 3, 3, 3, NewReplicaSetAvailable, Healthy",
        ", 2, false, 3, 3, 1, ReplicaSetUpdated, Progressing",
        ", 2, false, 3, 3, 1, ProgressDeadlineExceeded, Degraded",
        ", 2, true, 3, 3, 3, DeploymentPaused, Suspended",
    })
    void aDeploymentBehindAReadinessGateNeedsOnlyItsHolders(ArgumentsAccessor row) throws Exception {
        var annotations = row.get(0) == null ? "" : ",\"annotations\":{\"holdfast-holders\":\"" + row.get(0) + "\"}";
        var resource =
                """
                {"metadata":{"generation":2%s},"status":{"observedGeneration":%s,"replicas":%s,"updatedReplicas":%s,
                "availableReplicas":%s,"conditions":[{"type":"Progressing","reason":"%s"}]},
                "spec":{"replicas":3,"paused":%s}}
                """.formatted(annotations, row.get(1), row.get(3), row.get(4), row.get(5), row.get(6), row.get(2));

        assertThat(run("apps_Deployment", resource)).isEqualTo(row.get(7));
        assertThat(run("apps_Deployment", "{\"metadata\":{\"generation\":1},\"spec\":{}}"))
                .isEqualTo("Progressing");
    }

    @ParameterizedTest
    @CsvSource({"True, 2, Suspended", "False, 2, Progressing", "True, 1, Progressing"})
    void aPausedLockIsSuspended(String status, int observed, String health) throws Exception {
        var resource = """
                {"metadata":{"generation":2},"status":{"conditions":[
                {"type":"Ready","status":"True","observedGeneration":%2$d},
                {"type":"Suspended","status":"%1$s","observedGeneration":%2$d}]}}
                """.formatted(status, observed);

        assertThat(check("DistributedLock", resource)).isEqualTo(health);
    }

    private static Object check(String kind, String resource) throws Exception {
        return run("holdfast.dev_" + kind, resource);
    }

    private static Object run(String kind, String resource) throws Exception {
        Map<String, String> checks = new Yaml().load(Files.readString(Path.of("..", "docs", "argocd-health.yaml")));
        var script = "local function check(obj)\n" + checks.get("resource.customizations.health." + kind)
                + "end\nreturn check(cjson.decode(ARGV[1])).status";
        try (var redis = new RedisConnection(server.port())) {
            return redis.call("EVAL", script, "0", resource);
        }
    }
}
