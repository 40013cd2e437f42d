package dev.holdfast.sidecar.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.redlock.redis.NodeSet;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The reference page lists exactly the metrics that a real election exports. */
@Timeout(60)
class MetricsTableTest {

    private static final Path REFERENCE = Path.of("../docs/monitoring.md");
    private static final Duration LEASE = Duration.ofSeconds(2);

    /** Labels whose values depend on the installation. */
    private static final Set<String> OPEN_LABELS = Set.of("lock", "node_set", "node", "shard");

    private static RedisCluster cluster;
    private static MetricsScrape exported;

    @BeforeAll
    static void elect() throws Exception {
        SidecarMetrics metrics = new SidecarMetrics(Optional.empty());
        cluster = new RedisCluster(3, LEASE);
        InternalRedlock redlock = cluster.client("pod-a", metrics.createObserver("default", 3));
        metrics.add("default", redlock);
        metrics.registerPodConditionFailuresCounter(() -> 0);
        metrics.registerCpuStarvationCounter(() -> 0);
        metrics.registerOrphanedKeysGauge(List.of("orders"), _ -> 0);
        metrics.registerBlockedKeysGauge(List.of("orders"), _ -> Duration.ZERO);
        try (InternalElection election = new InternalElection(redlock, Lock.named("payments", LEASE));
                Shards shards = new Shards(redlock, Lock.named("outbox", LEASE), 4, "", new SystemEnvironment())) {
            metrics.add(election);
            election.start();
            await().until(() ->
                    MetricsScrape.of(metrics.scrape()).value("holdfast_lock_renewals_total", "outcome", "renewed") > 0);
            metrics.add("orders"); // A Mutex lock.
            metrics.add(shards);
            exported = MetricsScrape.of(metrics.scrape());
        }
        exported = withSeriesOfASharedLock(exported);
    }

    /** The election never starts, because the series that only shared locks have exists from the beginning. */
    private static MetricsScrape withSeriesOfASharedLock(MetricsScrape own) {
        String name = "holdfast_lock_held_elsewhere";
        assertThat(own.samplesOf(name)).isEmpty();
        NodeSet set = new NodeSet("eu", "eu", cluster.set().nodes(), LEASE, false, NodeSet.Security.none())
                .sharedBy(List.of("fra"));
        try (InternalRedlock redlock = RedisEngines.open(
                        set, Optional.empty(), "pod-a", new SystemEnvironment(), RedlockObserver.NONE);
                InternalElection election = new InternalElection(redlock, Lock.named("payments", LEASE))) {
            SidecarMetrics metrics = new SidecarMetrics(Optional.empty());
            metrics.add(election);
            MetricsScrape shared = MetricsScrape.of(metrics.scrape());
            own.types().putAll(shared.types());
            own.helps().putAll(shared.helps());
            own.samples().addAll(shared.samplesOf(name));
            return own;
        }
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    /** The rows of the table under a heading, as cells without backticks. */
    private static List<List<String>> rows(String heading) throws Exception {
        List<List<String>> rows = Files.readString(REFERENCE)
                .split("(?m)^## " + heading + "$", -1)[1]
                .lines()
                .takeWhile(line -> !line.startsWith("## "))
                .filter(line -> line.startsWith("| `"))
                .map(line -> Arrays.stream(line.split("\\|", -1))
                        .map(cell -> cell.strip().replace("`", ""))
                        .toList())
                .map(cells -> cells.subList(1, cells.size() - 1))
                .toList();
        assertThat(rows).isNotEmpty();
        return rows;
    }

    private static Set<String> words(String cell) {
        return Stream.of(cell.split("[,\\s]+", -1))
                .filter(word -> !word.isEmpty())
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private static Set<String> labels(String metric) {
        Set<String> labels = new TreeSet<>();
        exported.samplesOf(metric)
                .forEach(sample -> labels.addAll(sample.labels().keySet()));
        labels.remove("le");
        return labels;
    }

    @Test
    void tableMatchesTheExportedMetrics() throws Exception {
        Map<String, String> documented = new TreeMap<>();
        rows("Metrics of the sidecars")
                .forEach(row -> documented.put(row.get(0), row.get(1) + " " + words(row.get(2))));
        Map<String, String> actual = new TreeMap<>();
        exported.types().forEach((name, type) -> actual.put(name, type + " " + labels(name)));

        assertThat(documented).isEqualTo(actual);
    }

    @Test
    void everyMetricHasAMeaning() throws Exception {
        for (List<String> row : rows("Metrics of the sidecars")) {
            assertThat(row).as(row.getFirst()).hasSize(4);
            assertThat(row.get(3)).as("meaning of %s", row.getFirst()).isNotEmpty();
        }
    }

    @Test
    void tableMatchesTheExportedLabelValues() throws Exception {
        Map<String, Set<String>> documented = new TreeMap<>();
        rows("Label values").forEach(row -> documented.put(row.get(0) + " " + row.get(1), words(row.get(2))));
        Map<String, Set<String>> actual = new TreeMap<>();
        for (String metric : exported.types().keySet()) {
            for (MetricsScrape.Sample sample : exported.samplesOf(metric)) {
                sample.labels().forEach((label, value) -> {
                    if (!OPEN_LABELS.contains(label) && !label.equals("le") && !value.isEmpty()) {
                        actual.computeIfAbsent(label + " " + metric, _ -> new TreeSet<>())
                                .add(value);
                    }
                });
            }
        }

        assertThat(documented).isEqualTo(actual);
    }

    @Test
    void namesAndHelpTextsFollowThePrometheusConventions() {
        exported.types().forEach((name, type) -> {
            assertThat(exported.helps().get(name)).as("help of %s", name).isNotBlank();
            assertThat(name)
                    .matches("(holdfast|jvm|process)_[a-z_]+")
                    .doesNotContain("_milli", "_minutes", "_counter", "_gauge");
            assertThat(name.endsWith("_total")).as(name).isEqualTo(type.equals("counter"));
            if (type.equals("histogram")) {
                assertThat(name).endsWith("_seconds");
            }
        });
    }

    @Test
    void numberOfSeriesIsSmall() {
        exported.types()
                .keySet()
                .forEach(metric -> assertThat(exported.samplesOf(metric).stream()
                                .filter(sample -> sample.name().endsWith("_bucket"))
                                .map(sample -> sample.labels().get("le"))
                                .distinct())
                        .hasSizeLessThanOrEqualTo(12));
        assertThat(exported.samples())
                .filteredOn(sample ->
                        sample.labels().getOrDefault("lock", "payments").equals("payments"))
                .as("series of a pod with one lock")
                .hasSizeLessThan(200);
    }
}
