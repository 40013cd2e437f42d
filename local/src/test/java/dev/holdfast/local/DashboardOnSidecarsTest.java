package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.local.LocalCluster.Pod;
import java.net.URI;
import java.net.http.HttpRequest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the chart's dashboard and alerts on a real Prometheus that scrapes real sidecars. */
@Tag("slice-monitoring")
@Timeout(180)
class DashboardOnSidecarsTest {
    private static final Path FILES = Path.of("..", "helm", "holdfast", "files");
    private static final Duration SOON = Duration.ofSeconds(60);
    private static final Duration REPLY = Duration.ofSeconds(10);
    private static final String LOCKS = """
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata:
          name: payments
        spec:
          leaseDuration: 10s
        ---
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata:
          name: reports
        spec:
          mode: Mutex
        ---
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata:
          name: orders
        spec:
          mode: Shards
          shards: 4
        """;

    /**
     * Outside a cluster, sidecars export no data for these panels. The last row has no data either, because there is no
     * operator.
     */
    private static final Set<String> WITHOUT_DATA = Set.of("Failed pod conditions");

    private static final String WITHOUT_OPERATOR = "Operator";

    private record Panel(String row, String title, List<String> queries) {
        boolean hasDataHere() {
            return !row.equals(WITHOUT_OPERATOR) && !WITHOUT_DATA.contains(title);
        }
    }

    @Test
    void panelsHaveDataAfterAHandover(@TempDir Path directory) throws Exception {
        var program = Executables.find("prometheus");
        assumeTrue(program.isPresent(), "install prometheus");
        var locks = Files.writeString(directory.resolve("locks.yaml"), LOCKS);
        try (var cluster = ExampleCluster.of(locks, 2);
                var prometheus = PrometheusServer.start(
                        cluster.processes(), program.orElseThrow(), FILES.resolve("alerts.yaml"), cluster.pods())) {
            await().atMost(SOON).until(prometheus::isReady);
            await().atMost(SOON).until(() -> answers(prometheus, "holdfast_lock_held{lock=\"payments\"} == 1"));
            await().atMost(SOON).until(() -> answers(prometheus, "sum(up) == 2"));

            resign(cluster.pods());
            takeAKey(cluster.pods().getFirst());

            var missing = new TreeSet<String>();
            await().atMost(SOON).untilAsserted(() -> {
                cluster.pods().getFirst().api().pollLock("orders", REPLY);
                missing.clear();
                for (var panel : panels()) {
                    for (var query : panel.queries()) {
                        if (panel.hasDataHere() && !answers(prometheus, query)) {
                            missing.add(panel.title() + ": " + query);
                        }
                    }
                }
                assertThat(missing).isEmpty();
            });
            for (var panel : panels()) {
                if (!panel.hasDataHere()) {
                    assertThat(panel.queries()).as(panel.title()).noneMatch(query -> answers(prometheus, query));
                }
            }
            // No alert fires for locks and nodes. The alert for the missing operator is pending.
            assertThat(prometheus.query("ALERTS{alertstate=\"firing\"}")).isEmpty();
            assertThat(prometheus.query("ALERTS{alertname=\"HoldfastOperatorNotLeading\", alertstate=\"pending\"}"))
                    .hasSize(1);
        }
    }

    private static boolean answers(PrometheusServer prometheus, String query) {
        try {
            return !prometheus.query(query).isEmpty();
        } catch (Exception e) {
            throw new AssertionError(query, e);
        }
    }

    private static void resign(List<Pod> pods) throws Exception {
        for (var pod : pods) {
            if (pod.api().pollLock("payments", REPLY).held()) {
                pod.api().resign("payments", REPLY);
                return;
            }
        }
        throw new AssertionError("no pod holds the lock");
    }

    private static void takeAKey(Pod pod) throws Exception {

        var keys = pod.api().url() + "/v1/locks/reports/keys/monday/acquire";
        var taken = HttpCalls.send(HttpRequest.newBuilder(URI.create(keys))
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString("{\"leaseDuration\":\"5s\"}")));
        assertThat(taken.statusCode()).as(taken.body()).isEqualTo(201);
        var lease = new ObjectMapper().readTree(taken.body()).at("/leaseId").asText();
        var released = HttpCalls.send("DELETE", pod.api().url() + "/v1/leases/" + lease, "");
        assertThat(released.statusCode()).as(released.body()).isLessThan(300);
    }

    private static List<Panel> panels() throws Exception {
        var panels = new ArrayList<Panel>();
        var row = "";
        for (var panel : new ObjectMapper()
                .readTree(Files.readString(FILES.resolve("dashboard.json")))
                .at("/panels")) {
            if (panel.at("/type").asText().equals("row")) {
                row = panel.at("/title").asText();
            } else {
                panels.add(new Panel(
                        row,
                        panel.at("/title").asText(),
                        panel.at("/targets")
                                .valueStream()
                                .map(DashboardOnSidecarsTest::sent)
                                .toList()));
            }
        }
        assertThat(panels).hasSizeGreaterThan(20);
        assertThat(panels).extracting(Panel::row).contains(WITHOUT_OPERATOR);
        assertThat(panels).extracting(Panel::title).containsAll(WITHOUT_DATA);
        return panels;
    }

    /** Returns the query that Grafana sends if all namespaces and locks are selected. */
    private static String sent(JsonNode target) {
        return target.at("/expr")
                .asText()
                .replace("$__rate_interval", "1m")
                .replace("$__range", "5m")
                .replace("$namespace", ".*")
                .replace("$lock", ".*");
    }
}
