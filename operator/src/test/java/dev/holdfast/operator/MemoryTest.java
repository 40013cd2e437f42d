package dev.holdfast.operator;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.operator.nodeset.ClusterRedis;
import dev.holdfast.operator.webhook.HttpsClient;
import io.fabric8.kubernetes.api.model.authentication.TokenRequestBuilder;
import io.fabric8.kubernetes.api.model.coordination.v1.Lease;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * A tenant cannot crash the operator, which has the chart's heap size here. The locks, the Secrets, the Services and the
 * pods would each take about 80 MB of it if the operator kept them whole.
 */
@Tag("slice-tenants")
@ExtendWith(RealApiServer.class)
class MemoryTest {

    private static final Duration START = Duration.ofMinutes(2);

    /** With one character beyond Latin-1, a text takes two bytes for each character on the heap. */
    private static final String MEGABYTE = '€' + "x".repeat(1_000_000);

    private static final String ANNOTATION = MEGABYTE.substring(0, 250_000);

    /** No controller aggregates the role {@code edit} here, so the tenant gets its source. */
    private static final String TENANT = """
            apiVersion: v1
            kind: ServiceAccount
            metadata: {name: tenant}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: Role
            metadata: {name: holdfast-locks}
            rules: [{apiGroups: [holdfast.dev], resources: [distributedlocks], verbs: [create]}]
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata: {name: locks}
            roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: holdfast-locks}
            subjects: [{kind: ServiceAccount, name: tenant}]
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata: {name: edit}
            roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:aggregate-to-edit"}
            subjects: [{kind: ServiceAccount, name: tenant}]
            """;

    private static final String TARGET_PORT = """
            [{"op": "%s", "value": 15, "path": "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties\
            /exposure/properties/service/properties/ports/items/properties/targetPort/maxLength"}]""";

    private static final int PODS = 40;

    private final ApiServer server;
    private final KubernetesClient admin;
    private final TestNamespace loud;
    private final TestNamespace quiet;

    MemoryTest(ApiServer server) {
        this.server = server;
        this.admin = server.client();
        this.loud = TestNamespace.create(admin);
        this.quiet = TestNamespace.create(admin);
    }

    @Test
    void largeObjectsOfOneTenantDoNotStopAnother(@TempDir Path directory) throws Exception {
        // Given
        loud.apply(TENANT);
        // Before the chart, because the API server cannot reach the webhook here.
        IntStream.range(0, PODS).forEach(i -> loud.pods().create("pod-" + i, "10.1.1." + i, "lock-0"));
        Chart chart = Chart.render();
        chart.install(admin);
        Path ports = Files.createDirectory(directory.resolve("ports"));
        try (ClusterRedis redis = new ClusterRedis(admin, Chart.NAMESPACE);
                KubernetesClient tenant = tenant()) {
            try (OperatorProcess operator = start(directory, "first", ports)) {
                startNodes(operator, redis, ports);

                // When
                createLocks(tenant);
                createManagedKinds(tenant);
                inflatePods();

                // Then
                assertThatAnotherTenantIsServed(operator, "while-watching");
            }
            admin.resources(Lease.class).inNamespace(Chart.NAMESPACE).delete(); // Saves the wait for its end.
            try (OperatorProcess operator = start(directory, "second", ports)) {
                assertThatAnotherTenantIsServed(operator, "after-listing");
            }
        } finally {
            chart.uninstall(admin);
            admin.pods().inNamespace(loud.name()).withGracePeriod(0).delete();
            admin.services().inNamespace(loud.name()).delete();
            loud.delete();
            quiet.delete();
        }
    }

    private KubernetesClient tenant() {
        String token = admin.serviceAccounts()
                .inNamespace(loud.name())
                .withName("tenant")
                .tokenRequest(new TokenRequestBuilder().withNewSpec().endSpec().build())
                .getStatus()
                .getToken();
        return new KubernetesClientBuilder()
                .withConfig(server.configOf(token).build())
                .build();
    }

    private OperatorProcess start(Path directory, String pod, Path ports) throws IOException {
        return OperatorProcess.start(server, directory, pod, ScaledOperatorMain.class, ports.toString());
    }

    private void startNodes(OperatorProcess operator, ClusterRedis redis, Path ports) throws IOException {
        TestNamespace system = new TestNamespace(admin, Chart.NAMESPACE);
        awaitWhileAlive(operator, () -> system.secret("holdfast-cluster-nodes") != null);
        for (int slot = 0; slot < 3; slot++) {
            redis.start("holdfast-cluster-" + slot);
        }
        redis.writePorts(ports);
        system.bringUpNodes("cluster", 3);
    }

    /** Like stored locks from before the CRD limited {@code targetPort}. */
    private void createLocks(KubernetesClient tenant) {
        var definition =
                admin.apiextensions().v1().customResourceDefinitions().withName("distributedlocks.holdfast.dev");
        definition.patch(PatchContext.of(PatchType.JSON), TARGET_PORT.formatted("remove"));
        try {
            for (int i = 0; i < 18; i++) {
                String lock = """
                        {"apiVersion":"holdfast.dev/v1alpha1","kind":"DistributedLock",
                         "metadata":{"name":"lock-%d","annotations":{"note":"%s"}},
                         "spec":{"exposure":{"service":{"ports":[{"port":80,"targetPort":"%s"}]}}}}""".formatted(i, ANNOTATION, MEGABYTE);
                // The API server loads a definition with a delay.
                await().atMost(START)
                        .pollDelay(Duration.ZERO)
                        .ignoreExceptionsMatching(
                                e -> String.valueOf(e.getMessage()).contains("Too long"))
                        .until(() -> create(tenant, "/apis/holdfast.dev/v1alpha1", "distributedlocks", lock) != null);
            }
        } finally {
            definition.patch(PatchContext.of(PatchType.JSON), TARGET_PORT.formatted("add"));
        }
    }

    /** With the names and owners of the operator's own objects, so that they reach its caches. */
    private void createManagedKinds(KubernetesClient tenant) {
        String data = Base64.getEncoder().encodeToString(MEGABYTE.getBytes(UTF_8));
        for (int i = 0; i < 30; i++) {
            create(tenant, "/api/v1", "secrets", """
                    {"metadata":%s,"data":{"gone-%d.json":"%s"}}""".formatted(
                            metadata("holdfast-gone-" + i + "-lock", "gone-" + i, ""), i, data));
        }
        for (int i = 0; i < 80; i++) {
            create(tenant, "/api/v1", "services", """
                    {"metadata":%s,"spec":{"clusterIP":"None"}}""".formatted(metadata("service-" + i, "gone", ANNOTATION)));
        }
    }

    private static String metadata(String name, String lock, String note) {
        return """
                {"name":"%s","annotations":{"holdfast.dev/note":"%s"},
                 "labels":{"app.kubernetes.io/managed-by":"holdfast","app.kubernetes.io/component":"holder"},
                 "ownerReferences":[{"apiVersion":"holdfast.dev/v1alpha1","kind":"DistributedLock","name":"%s","uid":"1"}]}""".formatted(name, note, lock);
    }

    private String create(KubernetesClient tenant, String api, String kind, String json) {
        return tenant.raw(api + "/namespaces/" + loud.name() + '/' + kind, "POST", json);
    }

    /** As the administrator, because the policy does not allow it to the pods themselves. */
    private void inflatePods() {
        for (int i = 0; i < PODS; i++) {
            admin.pods()
                    .inNamespace(loud.name())
                    .withName("pod-" + i)
                    .subresource("status")
                    .patch(PatchContext.of(PatchType.STRATEGIC_MERGE), """
                            {"status":{"conditions":[{"type":"holdfast.dev/lock-0","status":"False","message":"%s"}]}}""".formatted(MEGABYTE));
        }
    }

    private void assertThatAnotherTenantIsServed(OperatorProcess operator, String lock) throws Exception {
        quiet.createLockOnCluster(lock, "{}");
        awaitWhileAlive(
                operator, () -> quiet.lockCondition(lock, "Ready").getReason().equals("Ready"));
        awaitWhileAlive(operator, () -> operator.probeSucceeds("/readyz"));

        var reply = new HttpsClient(
                        operator.webhookPort(),
                        "holdfast-webhook." + Chart.NAMESPACE + ".svc",
                        Webhooks.caBundle(server))
                .post("/mutate", "application/json", Webhooks.review(quiet.name(), lock));

        assertThat(reply.body()).contains("\"allowed\":true", "\"patch\"");
        awaitWhileAlive(
                operator,
                () -> loud.lockCondition("lock-0", "Ready").getMessage().contains("no more than 15 characters"));
    }

    private static void awaitWhileAlive(OperatorProcess operator, Callable<Boolean> condition) {
        await().atMost(START).until(() -> !operator.isAlive() || condition.call());
        assertThat(operator.isAlive()).as(operator.log()).isTrue();
    }
}
