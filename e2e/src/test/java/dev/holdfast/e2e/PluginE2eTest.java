package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.CommandResult;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Runs the commands of {@code kubectl holdfast} beside two pods that work and one that cannot. The tests run in this order. */
@OnCluster
@EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.27 or later on the PATH")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
@Tag("slice-plugin")
class PluginE2eTest {

    /** No image can have capitals in its name, so the kubelet gives up without asking a registry. */
    private static final String MISSING = "holdfast-e2e/MISSING";

    private static final String FAULT = "the image " + MISSING + " cannot be pulled";

    private static final String STUCK_KEY = "ann+shop@example.com";

    private final Kube kube;
    private final Kube neighbours;
    private final Workers workers;
    private final Plugin plugin;
    private final String viewer;
    private final String editor;
    private final String neighbour;

    PluginE2eTest(Installation installation, @TempDir Path scratch) {
        installation.install();
        kube = installation.namespace("plugin");
        neighbours = installation.namespace("plugin-neighbours");
        viewer = account(kube, "view");
        editor = account(kube, "edit");
        neighbour = account(neighbours, "edit");
        workers = new Workers(NodeShell.start(kube, Images.app()), "payments", "orders");
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: payments}
                spec: {}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: orders}
                spec: {mode: Mutex, maxLeaseDuration: 1m}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: reports}
                spec: {appHealth: {httpGet: {path: /healthz, port: 8080}}}
                """);
        workers.apply(2);
        kube.apply("""
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: reporter}
                spec:
                  selector: {matchLabels: {app: reporter}}
                  template:
                    metadata:
                      labels: {app: reporter, holdfast.dev/inject: "true"}
                      annotations: {holdfast.dev/locks: reports}
                    spec:
                      terminationGracePeriodSeconds: 1
                      containers: [{name: app, image: %s}]
                """.formatted(MISSING));
        plugin = Plugin.build(scratch, installation, kube);
    }

    /** Creates a ServiceAccount with one of Kubernetes' roles in a namespace. Returns the option that selects it. */
    private static String account(Kube in, String role) {
        in.apply("""
                apiVersion: v1
                kind: ServiceAccount
                metadata: {name: %1$s}
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: RoleBinding
                metadata: {name: %1$s}
                roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: %1$s}
                subjects: [{kind: ServiceAccount, name: %1$s, namespace: %2$s}]
                """.formatted(role, in.namespace()));
        return "--as=system:serviceaccount:" + in.namespace() + ":" + role;
    }

    @BeforeAll
    void awaitWork() {
        workers.awaitCandidates(2);
        await("the plugin shows all three locks")
                .atMost(Duration.ofMinutes(1))
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> assertThat(plugin.run("status").orThrow())
                        .contains(FAULT)
                        .containsPattern("ok +payments +payments-\\S+ +\\d+ \\w+ +1")
                        .containsPattern("ok +orders +\\(keys\\) +2"));
    }

    @AfterAll
    void end() {
        kube.deleteNamespaceAsync();
        neighbours.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void viewerSeesTheHolderAndWhyAPodCannotHold() {
        assertThat(plugin.run("status", viewer).orThrow())
                .contains("3 locks in namespace " + kube.namespace() + ": 1 needs you")
                .containsPattern("!! +reports +nobody .*" + FAULT)
                .containsPattern("ok +payments +" + workers.holder().pod());
        assertThat(plugin.run("why", "deployment/reporter", viewer).orThrow())
                .contains("!! reports: " + FAULT, "describe pod reporter-");
    }

    @Test
    @Order(2)
    void checkNamesTheFaultAndWhatItCouldNotRead() {
        CommandResult run = plugin.run("check");
        assertThat(run.code()).isEqualTo(1);
        assertThat(run.output())
                .contains("reports: " + FAULT, "it gives a new pod its sidecar", "all have the image")
                .containsPattern("ok +operator +holdfast-operator-\\S+ leads")
                .doesNotContain("??");

        kube.client()
                .apps()
                .deployments()
                .inNamespace(kube.namespace())
                .withName("reporter")
                .delete();
        await("a check without a fault")
                .atMost(Duration.ofSeconds(30))
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(() -> {
                    CommandResult later = plugin.run("check", viewer);
                    assertThat(later.output()).containsPattern("\\?\\? +operator +you may not read its Lease");
                    assertThat(later.code()).isZero();
                });
    }

    @Test
    @Order(3)
    void onlyThoseWhoMayEditTheNamespaceSeeKeys() {
        String pod = workers.holder().pod();
        String url = "http://127.0.0.1:4040/v1/locks/orders/keys/order-7/acquire";
        JsonNode lease = Kube.json(kube.exec(pod, "app", "curl", "-sSf", "-d", "{\"leaseDuration\":\"1m\"}", url));
        String token = lease.required("fencingToken").asText();

        assertThat(plugin.run("keys", "orders", editor).orThrow())
                .contains("2 of 2 pods answered")
                .containsPattern("order-7 +" + pod + " .*" + token)
                .doesNotContain(lease.required("leaseId").asText());
        assertThat(plugin.run("key", "orders", "order-7", editor).orThrow()).contains("order-7: " + pod + " holds it");
        assertRefused(plugin.run("keys", "orders", viewer), "create on pods/portforward");
        assertRefused(plugin.run("keys", "orders", neighbour), "you may not list DistributedLocks");
    }

    private static void assertRefused(CommandResult run, String why) {
        assertThat(run.output()).contains(why).doesNotContain("order-7");
        assertThat(run.code()).isEqualTo(1);
    }

    @Test
    @Order(4)
    void handOverMovesTheLockAndTheHistorySaysSo() {
        Leader before = workers.holder();

        String output = plugin.run("hand-over", "payments", editor).orThrow();

        Leader after = workers.holder();
        assertThat(after.pod()).isNotEqualTo(before.pod());
        assertThat(output).contains(after.pod() + " holds payments with token " + after.token());
        assertThat(workers.pod(before).getMetadata().getAnnotations())
                .doesNotContainKey("resign.holdfast.dev/payments");
        assertThat(plugin.run("history", "payments", viewer).orThrow())
                .containsPattern(after.pod() + " +until now")
                .containsPattern(before.token() + " +HandedOver");
    }

    @Test
    @Order(5)
    void nobodyWorksDuringAPause() {
        long token = workers.holder().token();

        plugin.assertPauseStopsTheWork(workers);

        assertThat(plugin.run("history", "payments").orThrow()).containsPattern(token + " +Suspended");
    }

    @Test
    @Order(6)
    void viewerSeesThatAKeyIsStuckAndEditorFreesIt() {
        String holder = workers.holder().pod();
        String waiter = kube.client().pods().inNamespace(kube.namespace()).list().getItems().stream()
                .map(pod -> pod.getMetadata().getName())
                .filter(name -> name.startsWith("payments-") && !name.equals(holder))
                .findAny()
                .orElseThrow();
        String token =
                acquire(holder, "\"autoRenew\":true").required("fencingToken").asText();
        CompletableFuture<JsonNode> waiting = CompletableFuture.supplyAsync(() -> acquireWithRetries(waiter));

        await("the status reports the key")
                .atMost(Duration.ofMinutes(2))
                .pollInterval(Duration.ofSeconds(3))
                .untilAsserted(
                        () -> assertThat(plugin.run("status", "orders", viewer).orThrow())
                                .contains("on a key, held by " + holder, "for a key that pod " + holder + " holds")
                                .doesNotContain(STUCK_KEY));
        assertThat(plugin.run("keys", "orders", editor).orThrow()).containsPattern(token + " +\\d, blocked for");
        assertRefused(plugin.run("revoke", "orders", STUCK_KEY, viewer), "create on pods/portforward");
        assertRefused(plugin.run("revoke", "orders", STUCK_KEY, "--token=1", editor), "nothing was revoked");
        assertThat(waiting).isNotDone();

        assertThat(plugin.run("revoke", "orders", STUCK_KEY, editor).orThrow())
                .contains("Revoked token " + token, "The lease has ended");

        assertThat(waiting.orTimeout(1, TimeUnit.MINUTES)
                        .join()
                        .required("fencingToken")
                        .asLong())
                .isGreaterThan(Long.parseLong(token));
        awaitOrdersFine(Duration.ofSeconds(30));
    }

    /** A kubelet that is not prompted delivers the lock's file only about once a minute. */
    @Test
    @Order(7)
    void changedSettingReachesAllSidecarsAndTheStatusSaysSo() {
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: orders}
                spec: {mode: Mutex, holders: 2}
                """);

        await("the sidecars have been prompted")
                .atMost(Duration.ofSeconds(30))
                .until(() -> workers.pod(workers.holder())
                        .getMetadata()
                        .getAnnotations()
                        .containsKey("nudge.holdfast.dev/orders"));
        awaitOrdersFine(Duration.ofMinutes(2));

        assertThat(plugin.run("key", "orders", "free", editor).orThrow()).contains("Slots in use: 0 of 2");
    }

    /** The plugin learns of the further move only from the successors that the operator publishes. */
    @Test
    @Order(8)
    void handOverWarnsThatTheOperatorWillMoveTheLockBack() {
        String preferred = workers.holder().pod();
        plugin.kubectl().output("label", "pod", preferred, "size=large");
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: payments}
                spec: {prefer: [{size: large}]}
                """);
        plugin.kubectl()
                .output(
                        "wait",
                        "dlock/payments",
                        "--for=jsonpath={.status.successors[0].cause}=PREFERENCE",
                        "--timeout=1m");

        assertThat(plugin.run("hand-over", "payments", editor).orThrow())
                .contains("the operator moves the lock back after 5 minutes, to a pod such as " + preferred);
        assertThat(workers.holder().pod()).isNotEqualTo(preferred);
    }

    private void awaitOrdersFine(Duration timeout) {
        await("the lock orders is fine")
                .atMost(timeout)
                .pollInterval(Duration.ofSeconds(1))
                .untilAsserted(
                        () -> assertThat(plugin.run("status", viewer).orThrow()).containsPattern("ok +orders"));
    }

    private JsonNode acquireWithRetries(String pod) {
        return Stream.generate(() -> acquire(pod, "\"wait\":\"5s\""))
                .limit(60)
                .filter(response -> response.has("leaseId"))
                .findFirst()
                .orElseThrow();
    }

    private JsonNode acquire(String pod, String options) {
        String body = "{\"keys\":[\"" + STUCK_KEY + "\"]," + options + "}";
        return Kube.json(
                kube.exec(pod, "app", "curl", "-sS", "-d", body, "http://127.0.0.1:4040/v1/locks/orders/acquire"));
    }
}
