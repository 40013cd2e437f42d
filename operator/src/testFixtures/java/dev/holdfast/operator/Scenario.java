package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.webhook.HttpsClient;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.SecretBuilder;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Changes locks and node sets in every way that the operator reacts to. */
record Scenario(ApiServer server, TestNamespace namespace, ClusterRedis redis) {

    /** @param redis the nodes of RedisNodeSet {@code cluster}, none of which runs yet */
    static void run(ApiServer server, TestNamespace namespace, OperatorApp replica, ClusterRedis redis)
            throws Exception {
        Scenario scenario = new Scenario(server, namespace, redis);
        scenario.lockOnTheClustersRedis();
        scenario.createEverything();
        scenario.changeTheHolder();
        scenario.deleteOneSecretAndDamageAnother();
        scenario.changeALeaseDuration();
        scenario.changeANodeTemplate();
        scenario.moveANode();
        scenario.switchABudgetOff();
        scenario.deleteExposureAndPods();
        scenario.callTheWebhook(replica);
    }

    private void lockOnTheClustersRedis() throws Exception {
        TestNamespace operator = new TestNamespace(server.client(), Chart.NAMESPACE);
        await().atMost(AWAIT_TIMEOUT).until(() -> operator.exists(Secret.class, "holdfast-cluster-nodes"));
        server.client().resource(operator.outdatedPodOf("holdfast-cluster-0")).create();
        redis.start("holdfast-cluster-0");
        await().atMost(AWAIT_TIMEOUT).until(() -> operator.votingCondition("holdfast-cluster-0"), "True"::equals);
        operator.bringUpNodes("cluster", 1);
        namespace.createLockOnCluster("shared", "{leaseDuration: 1s}");
        namespace.awaitLock("shared", "Ready", "Ready");
    }

    private void createEverything() {
        server.client()
                .resource(new SecretBuilder()
                        .withNewMetadata()
                        .withName("login")
                        .withNamespace(namespace.name())
                        .endMetadata()
                        .addToStringData("username", "holdfast")
                        .addToStringData("password", "secret")
                        .build())
                .create();
        namespace.createNodeSet("elsewhere", "{external: {endpoints: ['redis:6379'], credentialsSecret: login}}");
        namespace.createNodeSet("durable", "{nodes: 1, storage: {size: 1Gi}}");
        namespace.createLock(
                "payments", "{exposure: {readinessGate: Holder, service: {ports: [{port: 80, targetPort: 8080}]}}}");
        namespace.createLock("orders", "{mode: Mutex, nodeSet: durable}");
        namespace.createLock("reports", "{nodeSet: elsewhere}");
        namespace.bringUpNodes();
        namespace.bringUpNodes("durable", 1);
        List.of("elsewhere", "durable", "default").forEach(set -> namespace.awaitNodeSet(set, "Ready", "Ready"));
        List.of("payments", "orders", "reports").forEach(lock -> namespace.awaitLock(lock, "Ready", "Ready"));
    }

    private void changeTheHolder() {
        TestPods pods = namespace.pods();
        TestWorkloads workloads = new TestWorkloads(server.client(), namespace.name());
        pods.create(
                "app-1",
                "10.1.1.1",
                "payments,orders",
                workloads.replicaSet(workloads.deployment("app", "payments", "replicas: 1", 1), 1),
                Map.of());
        pods.create(
                "app-2",
                "10.1.1.2",
                "payments",
                workloads.statefulSet("app", "payments", "replicas: 1", "app-1"),
                Map.of());
        pods.reportHeld("app-1", "payments", 100);
        namespace.awaitHolder("payments", "app-1:100");
        pods.reportHeld("app-2", "payments", 200);
        namespace.awaitHolder("payments", "app-2:200");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.endpoints("payments").equals(List.of("10.1.1.2")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.podsWithHolderLabel("payments").equals(List.of("app-2")));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> pods.condition("app-1", "payments").getStatus().equals("False"));
    }

    private void deleteOneSecretAndDamageAnother() {
        server.client()
                .secrets()
                .inNamespace(namespace.name())
                .withName("holdfast-default-credentials")
                .delete();
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.secret("holdfast-default-credentials") != null);
        server.client()
                .secrets()
                .inNamespace(namespace.name())
                .withName("holdfast-durable-nodes")
                .unlock()
                .edit(secret -> {
                    secret.getData().put("users.acl", "");
                    return secret;
                });
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> !Objects.requireNonNull(namespace.secret("holdfast-durable-nodes"))
                        .getData()
                        .getOrDefault("users.acl", "")
                        .isEmpty());
    }

    private void changeALeaseDuration() {
        namespace.createLock("orders", "{mode: Mutex, nodeSet: durable, leaseDuration: 7s}");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> Objects.requireNonNull(namespace.configuration("orders"))
                        .contains("\"7s\""));
    }

    private void changeANodeTemplate() {
        server.client().resource(namespace.outdatedPodOf("holdfast-durable-0")).create();
        namespace.createNodeSet("durable", "{nodes: 1, storage: {size: 1Gi}, image: 'redis:7.2'}");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> server.client()
                        .apps()
                        .statefulSets()
                        .inNamespace(namespace.name())
                        .withName("holdfast-durable-0")
                        .get()
                        .getSpec()
                        .getTemplate()
                        .getSpec()
                        .getContainers()
                        .getFirst()
                        .getImage()
                        .equals("redis:7.2"));
        namespace.makeOutdated("holdfast-durable-0");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> server.audit().calls().stream()
                        .anyMatch(call -> call.resource().equals("pods/eviction")
                                && call.namespace().equals(namespace.name())));
    }

    private void moveANode() {
        try (TestKubernetesNodes machines = new TestKubernetesNodes(namespace)) {
            machines.add("a", "b", "c");
            machines.bindVolume("holdfast-crowded-1", "csi: {driver: disks.example.com, volumeHandle: disk}");
            namespace.createNodeSet("crowded", "{storage: {size: 1Gi}}");
            machines.runNodeSet("crowded", "a", "a", "b");
            await().atMost(AWAIT_TIMEOUT).until(() -> machines.isEvicted("holdfast-crowded-1"));
        }
    }

    private void switchABudgetOff() {
        namespace.createNodeSet("default", "{podDisruptionBudget: false}");
        await().atMost(AWAIT_TIMEOUT).until(() -> !namespace.exists(PodDisruptionBudget.class, "holdfast-default"));
    }

    private void deleteExposureAndPods() {
        namespace.createLock("payments", "{}");
        await().atMost(AWAIT_TIMEOUT).until(() -> !namespace.exists(Service.class, "payments"));
        await().atMost(AWAIT_TIMEOUT).until(() -> !namespace.exists(EndpointSlice.class, "payments-holder"));
        namespace.pods().delete("app-1");
        namespace.pods().delete("app-2");
        await().atMost(AWAIT_TIMEOUT).until(() -> !namespace.exists(RoleBinding.class, "holdfast-payments-lock"));
        namespace.awaitHolder("payments", "");
    }

    /** The webhook reads a lock and a node set that are not in its cache. */
    private void callTheWebhook(OperatorApp replica) throws Exception {
        namespace.createLock("lonely", "{nodeSet: absent}");
        HttpsClient webhook = new HttpsClient(
                replica.webhookPort(), "holdfast-webhook." + Chart.NAMESPACE + ".svc", Webhooks.caBundle(server));
        for (String lock : List.of("lonely", "unknown")) {
            assertThat(webhook.post("/mutate", "application/json", Webhooks.review(namespace.name(), lock))
                            .status())
                    .isEqualTo(200);
        }
        fitASidecar(webhook);
    }

    /** The webhook reads a LimitRange, and the sources of a pod's variables. */
    private void fitASidecar(HttpsClient webhook) throws Exception {
        namespace.apply("""
                apiVersion: v1
                kind: LimitRange
                metadata: {name: rules}
                spec: {limits: [{type: Container, maxLimitRequestRatio: {cpu: 4}, default: {cpu: 70m}}]}
                """);
        namespace.apply("""
                apiVersion: v1
                kind: ConfigMap
                metadata: {name: company}
                data: {no_proxy: .svc}
                """);
        namespace.apply("""
                apiVersion: v1
                kind: Secret
                metadata: {name: company}
                stringData: {HTTP_PROXY: "http://proxy.example.com"}
                """);
        String review = Webhooks.review(namespace.name(), "shared").replace("\"image\"", """
                "envFrom": [{"configMapRef": {"name": "company"}}, {"secretRef": {"name": "company"}},
                  {"configMapRef": {"name": "absent", "optional": true}}], "image\"""");

        String answer = webhook.post("/mutate", "application/json", review).body();

        assertThat(new ObjectMapper().readTree(answer).at("/response/patch").binaryValue())
                .as(answer)
                .asString(StandardCharsets.UTF_8)
                .contains("\"cpu\":\"70m\"", "$(no_proxy),127.0.0.1", "NO_PROXY");
    }
}
