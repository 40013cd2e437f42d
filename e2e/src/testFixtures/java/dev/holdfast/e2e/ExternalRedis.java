package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;

/**
 * The external node set {@code yours}. Each of its three endpoints is a Service that a test can reroute to another
 * Redis server.
 */
record ExternalRedis(Kube kube) {

    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(3);

    /** Starts this many servers, and leads the endpoints to the first three. */
    void apply(int servers) {
        kube.apply(Images.substituteImages("""
                apiVersion: apps/v1
                kind: StatefulSet
                metadata: {name: redis}
                spec:
                  replicas: %d
                  serviceName: redis
                  podManagementPolicy: Parallel
                  selector: {matchLabels: {app: redis}}
                  template:
                    metadata: {labels: {app: redis}}
                    spec:
                      terminationGracePeriodSeconds: 1
                      containers:
                        - name: redis
                          image: redis:7.2-alpine
                          imagePullPolicy: IfNotPresent
                          command: [redis-server, --save, "", --protected-mode, "no"]
                          workingDir: /tmp
                """.formatted(servers)));
        for (int node = 0; node < 3; node++) {
            routeToServer(node, node);
        }
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: RedisNodeSet
                metadata: {name: yours}
                spec:
                  maxLeaseDuration: 10s
                  external:
                    endpoints: ["node-0.%1$s.svc:6379", "node-1.%1$s.svc:6379", "node-2.%1$s.svc:6379"]
                """.formatted(kube.namespace()));
    }

    /** New connections to this node reach that server. Open connections stay on their server. */
    void routeToServer(int node, int server) {
        select(node, "{app: redis, statefulset.kubernetes.io/pod-name: redis-" + server + "}");
    }

    void leadToAllServers(int node) {
        select(node, "{app: redis}");
    }

    private void select(int node, String selector) {
        kube.apply("""
                apiVersion: v1
                kind: Service
                metadata: {name: node-%d}
                spec: {selector: %s, ports: [{port: 6379}]}
                """.formatted(node, selector));
    }

    /** Whether this server has a record of the lock. Only a server that votes gets one. */
    boolean hasLock(int server, String lock) {
        return !kube.exec("redis-" + server, "redis", "redis-cli", "--raw", "KEYS", "*:lock:" + lock)
                .isBlank();
    }

    /** Waits until the condition AllNodesVoting has this reason, and returns its message. */
    String awaitReason(String reason) {
        await("the reason " + reason + " of the external set")
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .untilAsserted(() -> assertThat(allNodesVoting().path("reason").asText())
                        .as("%s", allNodesVoting())
                        .isEqualTo(reason));
        return allNodesVoting().path("message").asText();
    }

    private JsonNode allNodesVoting() {
        JsonNode conditions =
                kube.resource("holdfast.dev/v1alpha1", "RedisNodeSet", "yours").at("/status/conditions");
        return conditions
                .valueStream()
                .filter(condition -> condition.path("type").asText().equals("AllNodesVoting"))
                .findFirst()
                .orElse(conditions);
    }
}
