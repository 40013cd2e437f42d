package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.LockFile.AppHealth;
import dev.holdfast.operator.api.Json;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.config.SidecarConfig;
import io.fabric8.kubernetes.api.model.PodTemplateSpec;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Nodes start and are admitted once. Then sidecars get their addresses. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class NodeSetsTest {

    private ApiServer server;
    private TestNamespace namespace;
    private TestReconcileLoops loops;

    @BeforeEach
    void start(ApiServer given) {
        server = given;
        namespace = TestNamespace.create(server.client());
        loops = TestReconcileLoops.start(server, namespace);
    }

    @AfterEach
    void stop() {
        loops.close();
    }

    @Test
    void fileOfALockFollowsTheClusterIpsOfItsNodesAndKeepsTheirAddresses() {
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        namespace.awaitLock("payments", "Ready", "Ready");
        await().atMost(AWAIT_TIMEOUT).until(() -> nodesInFile().clusterIps().size() == 3);
        List<String> addresses = nodesInFile().addresses();
        var service = server.client().services().inNamespace(namespace.name()).withName("holdfast-default-1-ip");
        String uid = service.get().getMetadata().getUid();

        service.delete();

        await().atMost(AWAIT_TIMEOUT).ignoreExceptions().untilAsserted(() -> {
            assertThat(service.get().getMetadata().getUid()).isNotEqualTo(uid);
            assertThat(nodesInFile().clusterIps())
                    .containsEntry(
                            "holdfast-default-1." + namespace.name() + ".svc",
                            service.get().getSpec().getClusterIP());
        });
        assertThat(nodesInFile().addresses()).isEqualTo(addresses);
    }

    @Test
    void onlyNewNodesWithTlsGetMemoryForIt() {
        namespace.createNodeSet("encrypted", "{nodes: 1}");
        namespace.createNodeSet("plain", "{nodes: 1, tls: Disabled}");
        namespace.createNodeSet("older", "{nodes: 1, resources: {limits: {memory: 128Mi}}}");
        await().atMost(AWAIT_TIMEOUT).until(() -> memoryLimits().size() == 3);

        server.client()
                .resource(namespace.nodeSet("older"))
                .patch(
                        PatchContext.of(PatchType.JSON_MERGE),
                        "{\"spec\": {\"resources\": null, \"podLabels\": {\"seen\": \"a\"}}}");

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.list(StatefulSet.class).stream()
                        .anyMatch(node -> node.getMetadata().getLabels().containsKey("seen")));
        assertThat(memoryLimits())
                .isEqualTo(Map.of(
                        "holdfast-encrypted-0", "238Mi", "holdfast-plain-0", "128Mi", "holdfast-older-0", "128Mi"));
    }

    private Map<String, String> memoryLimits() {
        return namespace.list(StatefulSet.class).stream()
                .collect(Collectors.toMap(
                        node -> node.getMetadata().getName(),
                        node -> String.valueOf(node.getSpec()
                                .getTemplate()
                                .getSpec()
                                .getContainers()
                                .getFirst()
                                .getResources()
                                .getLimits()
                                .get("memory"))));
    }

    private String clusterIp(int slot) {
        return server.client()
                .services()
                .inNamespace(namespace.name())
                .withName("holdfast-default-" + slot + "-ip")
                .require()
                .getSpec()
                .getClusterIP();
    }

    private LockFile.Nodes nodesInFile() {
        return LockFile.ofJson(Json.parseObject(Objects.requireNonNull(namespace.configuration("payments"))))
                .nodeSet();
    }

    @Test
    void aNodeSetCreatesItsNodes() {
        namespace.createNodeSet("default", "{}");
        namespace.createLock("payments", "{}");

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.list(StatefulSet.class).size() == 3);
        for (int slot = 0; slot < 3; slot++) {
            StatefulSet node = server.client()
                    .apps()
                    .statefulSets()
                    .inNamespace(namespace.name())
                    .withName("holdfast-default-" + slot)
                    .get();
            assertThat(node.getSpec().getReplicas()).isEqualTo(1);
            assertThat(server.client()
                            .services()
                            .inNamespace(namespace.name())
                            .withName("holdfast-default-" + slot)
                            .get()
                            .getSpec()
                            .getClusterIP())
                    .isEqualTo("None");
        }
        assertThat(Objects.requireNonNull(namespace.secret("holdfast-default-credentials"))
                        .getData())
                .containsOnlyKeys("username", "password", "ca.crt");
        assertThat(server.client()
                        .policy()
                        .v1()
                        .podDisruptionBudget()
                        .inNamespace(namespace.name())
                        .withName("holdfast-default")
                        .get()
                        .getSpec()
                        .getMaxUnavailable()
                        .getIntVal())
                .isEqualTo(1);
        namespace.awaitLock("payments", "Ready", "NodeSetStarting");
    }

    @Test
    void labelsAndAnnotationsReachTheTemplatesAndLeaveThemAgain() {
        namespace.bringUpNodes();
        PodTemplateSpec plain = template();

        namespace.createNodeSet("default", """
                {podLabels: {example.com/team: a, empty: "", sidecar.istio.io/inject: "false"},
                 podAnnotations: {karpenter.sh/do-not-disrupt: "true"}}""");

        await().atMost(AWAIT_TIMEOUT)
                .until(() -> template().getMetadata().getLabels().containsKey("example.com/team"));
        assertThat(template().getMetadata().getAnnotations()).containsEntry("karpenter.sh/do-not-disrupt", "true");
        assertThat(node().getMetadata().getLabels()).containsEntry("example.com/team", "a");

        namespace.createNodeSet("default", "{}");

        await().atMost(AWAIT_TIMEOUT).until(this::template, plain::equals);
        assertThat(node().getMetadata().getLabels()).doesNotContainKey("example.com/team");
    }

    private PodTemplateSpec template() {
        return node().getSpec().getTemplate();
    }

    private StatefulSet node() {
        return server.client()
                .apps()
                .statefulSets()
                .inNamespace(namespace.name())
                .withName("holdfast-default-2")
                .require();
    }

    @Test
    void theBudgetCanBeSwitchedOffAndOn() {
        namespace.bringUpNodes();
        namespace.awaitNodeSet("default", "Ready", "Ready");
        assertThat(hasBudget()).isTrue();

        namespace.createNodeSet("default", "{podDisruptionBudget: false}");

        await().atMost(AWAIT_TIMEOUT).until(() -> !hasBudget());
        namespace.createNodeSet("default", "{podDisruptionBudget: false, pods: 2000}");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.nodeSet("default").getStatus().observedGeneration() == 3);
        assertThat(hasBudget()).isFalse();

        namespace.createNodeSet("default", "{}");

        await().atMost(AWAIT_TIMEOUT).until(this::hasBudget);
    }

    private boolean hasBudget() {
        return namespace.exists(PodDisruptionBudget.class, "holdfast-default");
    }

    @Test
    void sidecarsGetTheAddressesAfterFreshNodesAreAdmitted(@TempDir Path mounted) throws Exception {
        namespace.createNodeSet("default", "{}");
        namespace.createLock(
                "payments",
                "{holders: 3, leaseDuration: 5s, maxHold: 1h, appHealth: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2}}");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.list(StatefulSet.class).size() == 3);
        namespace.makeReady("holdfast-default-0");
        namespace.makeReady("holdfast-default-1");
        assertThat(loops.nodes.admitted).isEmpty();
        assertThat(namespace.configuration("payments")).isNull();

        namespace.makeReady("holdfast-default-2");

        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.configuration("payments") != null);
        String uid = namespace.nodeSet("default").getMetadata().getUid();
        assertThat(loops.nodes.admitted).containsExactly(uid);
        assertThat(loops.nodes.recordedBefore).containsExactly("Bootstrapping");
        namespace.awaitNodeSet("default", "Bootstrapped", "Fresh");
        String settings = Objects.requireNonNull(namespace.configuration("payments"))
                .replaceFirst(",\\s+\"revision\" : \"[0-9a-f]{8}\"", "");
        assertThat(Serialization.<Object>unmarshal(settings, Object.class))
                .isEqualTo(Serialization.<Object>unmarshal(
                        """
                        {"lock": "payments", "namespace": "%1$s", "mode": "Leader", "holders": 3, "leaseDuration": "5s",
                         "lockDelay": "0s", "maxHold": "1h",
                         "appHealth": {"path": "/healthz", "port": 8080, "period": "2s", "failureThreshold": 3},
                         "idleUntil": "Asked",
                         "nodeSet": {"name": "default", "uid": "%2$s", "maxLeaseDuration": "1m", "durable": false,
                           "tls": true, "functions": false, "nodes": ["holdfast-default-0.%1$s.svc:6379",
                             "holdfast-default-1.%1$s.svc:6379", "holdfast-default-2.%1$s.svc:6379"],
                           "clusterIPs": {"holdfast-default-0.%1$s.svc": "%3$s", "holdfast-default-1.%1$s.svc": "%4$s",
                             "holdfast-default-2.%1$s.svc": "%5$s"}}}
                        """.formatted(namespace.name(), uid, clusterIp(0), clusterIp(1), clusterIp(2)), Object.class));
        assertThat(readLikeASidecar(mounted, "payments").appHealth())
                .hasValue(new AppHealth("/healthz", 8080, Duration.ofSeconds(2), 3, AppHealth.DEFAULT_STARTUP_TIMEOUT));
        namespace.awaitLock("payments", "Ready", "Ready");
    }

    /** These nodes need no password, so they vote. */
    @Test
    void theStatusNamesASecretThatPodsCannotMount() {
        namespace.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: other-key}\nstringData: {redis-password: a}");
        Map<String, String> defects =
                Map.of("missing", "does not exist", "other-key", "has no key username and no key password");

        defects.forEach((secret, defect) -> {
            namespace.createNodeSet(secret, "{external: {endpoints: ['a:1'], credentialsSecret: " + secret + "}}");

            namespace.awaitNodeSet(secret, "Ready", "Ready");
            assertThat(namespace.nodeSetCondition(secret, "Ready").getMessage())
                    .contains("new pods cannot start, because Secret " + secret + ' ' + defect);
        });
    }

    private LockConfig readLikeASidecar(Path mounted, String lock) throws Exception {
        Path file = Files.createDirectories(mounted.resolve("locks")).resolve(lock + ".json");
        Files.writeString(file, Objects.requireNonNull(namespace.configuration(lock)));
        return SidecarConfig.read(Map.of("HOLDFAST_CONFIG", mounted.toString(), "HOLDFAST_POD", "pod"))
                .locks()
                .getFirst();
    }

    @Test
    void afterACrashWhileAdmittingSidecarsAdmitTheNodes() {
        loops.nodes.crashWhileBootstrapping = true;
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        await().atMost(AWAIT_TIMEOUT).until(() -> !loops.nodes.admitted.isEmpty());

        loops.close();
        loops.nodes.crashWhileBootstrapping = false;
        loops = TestReconcileLoops.start(server, namespace, loops.nodes);

        namespace.awaitNodeSet("default", "Bootstrapped", "LeftToSidecars");
        assertThat(loops.nodes.admitted).hasSize(1);
    }

    /** The lock's Secret is deleted, but its sidecars still use the old nodes. Another error must not hide that. */
    @Test
    void aLockThatIsRecreatedOnAnotherSetWaitsForItsOldPods() {
        namespace.createNodeSet("archive", "{}");
        namespace.bringUpNodes("archive", 3);
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.configuration("payments") != null);
        namespace.pods().create("app-1", "10.1.1.1", "payments");
        namespace.pods().annotateNodeSets("app-1", "payments=default");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.status("payments").orElseThrow().candidates() == 1);

        server.client().resource(namespace.lock("payments")).delete();
        // There is no garbage collector.
        server.client()
                .secrets()
                .inNamespace(namespace.name())
                .withName("holdfast-payments-lock")
                .delete();
        namespace.apply("apiVersion: v1\nkind: Service\nmetadata: {name: taken}\nspec: {ports: [{port: 80}]}");
        namespace.createLock("payments", "{nodeSet: archive, exposure: {service: {name: taken, ports: [{port: 80}]}}}");

        namespace.awaitLock("payments", "Ready", "NodeSetReplaced");
        assertThat(namespace.configuration("payments")).isNull();
        assertThat(namespace.lockCondition("payments", "Ready").getMessage())
                .startsWith("pods still use the old Redis nodes")
                .contains("to move it to RedisNodeSet \"archive\"; Service refused: ");
    }

    @Test
    void aLockStaysOnTheNodesThatItsPodsUse() {
        namespace.createLock("payments", "{}");
        namespace.bringUpNodes();
        await().atMost(AWAIT_TIMEOUT).until(() -> namespace.configuration("payments") != null);
        namespace.pods().create("app-1", "10.1.1.1", "payments");
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.status("payments").orElseThrow().candidates() == 1);
        String before = namespace.configuration("payments");
        String uid = namespace.nodeSet("default").getMetadata().getUid();

        server.client().resource(namespace.nodeSet("default")).delete();
        namespace.createNodeSet("default", "{}");
        assertThat(namespace.nodeSet("default").getMetadata().getUid()).isNotEqualTo(uid);
        // There is no garbage collector, so the old nodes are still ready.
        server.grantAdoption(() -> namespace.nodeSetCondition("default", "Ready"));
        namespace.awaitLock("payments", "Ready", "NodeSetReplaced");

        assertThat(namespace.configuration("payments")).isEqualTo(before);
        assertThat(namespace.lockCondition("payments", "Ready").getMessage())
                .contains("scale all pods of the lock (1) to zero");
    }
}
