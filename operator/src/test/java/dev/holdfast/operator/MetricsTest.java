package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.contract.HoldReport;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.operator.webhook.HttpsClient;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;

/** The metrics reference lists what a real replica exports. */
@ExtendWith(RealApiServer.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("thorough")
class MetricsTest {

    private static final Path REFERENCE = Path.of("../docs/monitoring.md");
    private static final Pattern SAMPLE = Pattern.compile("([a-z_]+)(?:\\{(.*)})? (\\S+)");
    private static final Pattern LABEL = Pattern.compile("([a-z_]+)=\"");

    /** Metrics of the SDK that no alert and no panel uses. The reference leaves them out. */
    private static final Map<String, String> UNUSED = Map.of(
            "operator_sdk_reconciliations_success_total", "counter [kind]",
            "operator_sdk_controllers_execution_reconcile_seconds_max", "gauge [controller]",
            "operator_sdk_controllers_execution_reconcile_success_total", "counter [controller, type]",
            "operator_sdk_controllers_execution_reconcile_failure_total", "counter [controller, exception]",
            "operator_sdk_events_received_total", "counter [action, event, kind]",
            "operator_sdk_events_delete_total", "counter [kind]");

    private Chart chart;
    private ApiServer server;
    private TestNamespace namespace;
    private OperatorApp replica;
    private String scrape = "";

    @BeforeAll
    void exportMetrics(ApiServer given) throws Exception {
        server = given;
        chart = Chart.render();
        chart.install(server.client());
        namespace = TestNamespace.create(server.client());
        FakeNodes nodes = new FakeNodes(_ -> "");
        nodes.crashWhileBootstrapping = true;
        nodes.isRunning = namespace::isReady;
        RefusedWorkload.create(namespace, "ReplicaSet", "refused");
        replica = new OperatorApp(Replicas.config(Set.of(namespace.name())), server.operatorClient(), nodes);
        assertThat(replica.notReadyReasons()).isNotEmpty();
        replica.start();
        assertThat(get("/livez").statusCode()).isEqualTo(200);
        await().atMost(AWAIT_TIMEOUT).until(() -> get("/readyz").statusCode() == 200);
        namespace.createLock("payments", "{}");
        namespace.createLock("gone", "{nodeSet: absent}");
        namespace.bringUpNodes();
        await().atMost(AWAIT_TIMEOUT).pollInterval(Duration.ofSeconds(1)).until(() -> {
            boolean isCounted = get("/metrics").body().contains("operator_sdk_reconciliations_failed_total");
            if (!isCounted) {
                // The SDK does not count a failure while another event of the resource waits. So a new set fails too.
                String another = "set-" + System.nanoTime();
                namespace.createNodeSet(another, "{nodes: 1}");
                namespace.bringUpNodes(another, 1);
            }
            return isCounted;
        });
        server.client().resource(namespace.lock("gone")).delete();
        await().atMost(AWAIT_TIMEOUT).until(() -> get("/metrics").body().contains("operator_sdk_events_delete_total"));
        new HttpsClient(
                        replica.webhookPort(),
                        "holdfast-webhook." + Chart.NAMESPACE + ".svc",
                        Webhooks.caBundle(server))
                .post("/mutate", "application/json", Webhooks.review(namespace.name(), "payments"));
        namespace.createLock("broken", "{nodeSet: absent}");
        namespace.createNodeSet("empty", "{nodes: 1}");
        namespace.createLock("stuck", "{}");
        namespace.apply("""
                apiVersion: v1
                kind: Pod
                metadata: {name: unscheduled, labels: {holdfast.dev/inject: "true"}, annotations: {holdfast.dev/locks: stuck}}
                spec:
                  initContainers: [{name: holdfast, image: sidecar, restartPolicy: Always}]
                  containers: [{name: app, image: app}]
                """);
        namespace.awaitLock("payments", "Ready", "Ready");
        await().atMost(AWAIT_TIMEOUT).until(() -> {
            if (namespace.nodeSetCondition("default", "Configured").getStatus().isEmpty()) {
                // Each reconciliation removes this condition, because only the cluster's Redis has it.
                server.client()
                        .resource(namespace.nodeSet("default"))
                        .subresource("status")
                        .patch(PatchContext.of(PatchType.JSON), """
                        [{"op":"add","path":"/status/conditions/-","value":{"type":"Configured","status":"False",
                        "reason":"ConfigurationRefused","message":"","lastTransitionTime":"2027-01-01T00:00:00Z"}}]""");
            }
            scrape = get("/metrics").body();
            return Stream.of("configuration_refused{", "pods_pending{", "\"broken\"", "\"empty\"")
                            .allMatch(scrape::contains)
                    && !scrape.contains("payments");
        });
    }

    private String fault(String metric, String label, String name) {
        return new TreeMap<>(Map.of(label, name, "resource_namespace", namespace.name()))
                .entrySet().stream()
                        .map(it -> it.getKey() + "=\"" + it.getValue() + '"')
                        .collect(Collectors.joining(",", metric + '{', "} 1.0"));
    }

    @Test
    void aResourceWithAFaultHasASeriesUntilItIsDeleted() {
        String lock = fault("holdfast_lock_not_ready", "lock", "broken");
        String set = fault("holdfast_node_set_not_ready", "node_set", "empty");
        assertThat(scrape.lines())
                .contains(
                        lock,
                        set,
                        fault("holdfast_lock_pods_pending", "lock", "stuck"),
                        fault("holdfast_node_set_configuration_refused", "node_set", "default"),
                        fault("holdfast_workload_pods_refused", "workload", "ReplicaSet/refused"));

        server.client().resource(namespace.lock("broken")).delete();
        server.client().resource(namespace.nodeSet("empty")).delete();

        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() -> assertThat(get("/metrics").body()).doesNotContain(lock, set));
    }

    @Test
    void aReplicaThatStopsLeadingDropsItsFaults() {
        TestNamespace other = TestNamespace.create(server.client());
        other.createLock("broken", "{nodeSet: absent}");
        try (TestReconcileLoops loops = TestReconcileLoops.start(server, other)) {
            AtomicBoolean isLeading = new AtomicBoolean(true);
            OperatorMetrics metrics = new OperatorMetrics();
            metrics.registerReconcileLoopGauges(() -> loops.reconcileLoops, isLeading::get);
            assertThat(metrics.scrape()).contains("broken");

            isLeading.set(false);

            assertThat(metrics.scrape()).doesNotContain("broken");
        }
    }

    @AfterAll
    void stop() {
        replica.close();
        chart.uninstall(server.client());
    }

    private HttpResponse<String> get(String path) {
        return HttpCalls.get("http://127.0.0.1:" + replica.healthPort() + path);
    }

    private static List<List<String>> rows() throws Exception {
        List<List<String>> rows = Files.readString(REFERENCE)
                .split("(?m)^## Metrics of the operator$", -1)[1]
                .lines()
                .filter(line -> line.startsWith("| `"))
                .map(line -> Arrays.stream(line.split("\\|", -1))
                        .map(cell -> cell.strip().replace("`", ""))
                        .toList())
                .map(cells -> cells.subList(1, cells.size() - 1))
                .toList();
        assertThat(rows).isNotEmpty();
        return rows;
    }

    @Test
    void theReferenceListsEveryMetricWithItsTypeAndLabels() throws Exception {
        Map<String, String> documented = new TreeMap<>(UNUSED);
        rows().forEach(row -> documented.put(
                row.get(0),
                row.get(1)
                        + ' '
                        + Stream.of(row.get(2).split("[,\\s]+", -1))
                                .filter(word -> !word.isEmpty())
                                .collect(Collectors.toCollection(TreeSet::new))));

        assertThat(exported()).isEqualTo(documented);
    }

    private Map<String, String> exported() {
        Map<String, String> types = new TreeMap<>();
        scrape.lines()
                .filter(line -> line.startsWith("# TYPE "))
                .map(line -> line.split(" ", -1))
                .forEach(words -> types.put(words[2], words[3]));
        Map<String, String> exported = new TreeMap<>();
        types.forEach((name, type) -> exported.put(name, type + ' ' + labels(name, type)));
        return exported;
    }

    private Set<String> labels(String metric, String type) {
        Set<String> labels = new TreeSet<>();
        scrape.lines()
                .filter(line -> !line.startsWith("#"))
                .map(SAMPLE::matcher)
                .filter(sample -> sample.matches() && sample.group(2) != null)
                .filter(sample -> sample.group(1).equals(metric)
                        || (type.equals("histogram")
                                && sample.group(1).matches(Pattern.quote(metric) + "_(bucket|sum|count)")))
                .forEach(sample ->
                        LABEL.matcher(sample.group(2)).results().forEach(label -> labels.add(label.group(1))));
        labels.remove("le");
        return labels;
    }

    @Test
    void aSetWithAMajorityOnOneMachineCountsUntilItIsDeleted() {
        try (TestKubernetesNodes machines = new TestKubernetesNodes(namespace)) {
            namespace.createNodeSet("crowded", "{}");
            machines.runNodeSet("crowded", "a", "a", "b");
            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> get("/metrics").body().contains("\nholdfast_crowded_node_sets 1.0\n"));

            server.client().resource(namespace.nodeSet("crowded")).delete();

            await().atMost(AWAIT_TIMEOUT)
                    .until(() -> get("/metrics").body().contains("\nholdfast_crowded_node_sets 0.0\n"));
        }
    }

    /** The message is the longest that a holder writes, because the operator reads only its start. */
    @Test
    void aLockIsDegradedAndCountsWhileItsHolderHasNoWorker() throws Exception {
        String lock = "x".repeat(63);
        long token = 1798800000000001L;
        String holds = new HoldReport(token, 49).message(lock);
        TestPods pods = new TestPods(server.client(), namespace.name());
        namespace.createLock(lock, "{holders: 50}");
        pods.create("web-1", "10.1.1.1", lock);

        pods.report("web-1", lock, "Held", "with holdfast-run, without a worker, " + holds);

        namespace.awaitLock(lock, "Degraded", "HolderWithoutWorker");
        assertThat(namespace.lockCondition(lock, "Degraded").getMessage()).contains("web-1", "delete the pod");
        assertThat(namespace.lockCondition(lock, "Held").getStatus()).isEqualTo("True");
        assertThat(Objects.requireNonNull(namespace.lock(lock).getStatus().holder())
                        .fencingToken())
                .isEqualTo(token);
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> get("/metrics").body().contains("\nholdfast_locks_without_worker 1.0\n"));

        pods.report("web-1", lock, "Held", "with holdfast-run, " + holds);

        await().atMost(AWAIT_TIMEOUT)
                .until(() ->
                        namespace.lockCondition(lock, "Degraded").getStatus().isEmpty());
        assertThat(get("/metrics").body()).contains("\nholdfast_locks_without_worker 0.0\n");
    }

    @Test
    void podsThatRunWithoutTheirSidecarCount() {
        TestPods pods = new TestPods(server.client(), namespace.name());
        namespace.createLock("books", "{}");
        pods.create("books-1", "10.1.1.2", "books");
        var pod = server.client().pods().inNamespace(namespace.name()).withName("books-1");

        pod.subresource("status").patch(PatchContext.of(PatchType.JSON_MERGE), """
                {"status":{"phase":"Running","initContainerStatuses":[],"containerStatuses":[
                {"name":"app","image":"app","imageID":"","ready":true,"restartCount":0,"state":{"running":{}}}]}}""");

        awaitPodsWithoutSidecar("1.0");
        pod.withGracePeriod(0).delete();
        awaitPodsWithoutSidecar("0.0");
    }

    private void awaitPodsWithoutSidecar(String count) {
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(() ->
                        assertThat(get("/metrics").body().lines()).contains("holdfast_pods_without_sidecar " + count));
    }

    /** Series for each retry or resource would overload Prometheus. */
    @Test
    void thereAreFewSeriesAndNoneNamesAHealthyResource() {
        assertThat(scrape.lines().filter(line -> !line.startsWith("#"))).hasSizeLessThan(120);
        assertThat(scrape).doesNotContain("payments", "gone");
    }
}
