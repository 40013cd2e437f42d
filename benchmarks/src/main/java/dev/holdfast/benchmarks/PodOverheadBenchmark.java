package dev.holdfast.benchmarks;

import dev.holdfast.kit.Kubectl;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;

/** Measures on a cluster how much later a pod's application starts with a sidecar, and the memory of that sidecar. */
record PodOverheadBenchmark(Contestants allContestants) implements Row {

    private static final String LOCK_MANIFEST = """
            {apiVersion: holdfast.dev/v1alpha1, kind: DistributedLock, metadata: {name: %s}, spec: {mode: %s}}""";

    /** Its argument is the lock. Each lease is so short that the keys stay within the sidecar's limit without a release. */
    private static final String LOAD_COMMAND = "timeout 40 curl -s -Z --parallel-immediate --parallel-max 256"
            + " -d '{\"leaseDuration\":\"100ms\"}' \"$HOLDFAST_URL/v1/locks/$1/keys/[1-9000000]/acquire\" >/dev/null 2>&1; true";

    private static final String INJECT_LABEL = "labels: {holdfast.dev/inject: 'true'}";

    private enum PodVariant {
        WITHOUT("without the label", "labels: {}"),
        WORKLOAD("with the label", INJECT_LABEL + ", annotations: {holdfast.dev/locks: leader}"),
        WITHOUT_TLS(
                "with the label, on a node set without TLS",
                INJECT_LABEL + ", annotations: {holdfast.dev/locks: plain-leader}"),
        IMMEDIATELY(
                "with `start: Immediately`",
                INJECT_LABEL + ", annotations: {holdfast.dev/locks: leader, holdfast.dev/start: Immediately}"),
        WHEN_HELD(
                "with `start: WhenHeld`, of a free lock",
                INJECT_LABEL + ", annotations: {holdfast.dev/locks: free, holdfast.dev/start: WhenHeld,"
                        + " holdfast.dev/on-lost: Stop}");

        private final String text;
        private final String metadata;

        PodVariant(String text, String metadata) {
            this.text = text;
            this.metadata = metadata;
        }
    }

    private record Launch(double seconds, boolean wasAnswered) {}

    @Override
    public String name() {
        return "pod";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var kubectl = allContestants.cluster.kubectl("holdfast-benchmarks");
        kubectl.output("create", "namespace", kubectl.namespace());
        try {
            kubectl.create(LOCK_MANIFEST.formatted("leader", "Leader"));
            kubectl.create(LOCK_MANIFEST.formatted("free", "Leader, leaseDuration: 30s"));
            kubectl.create(LOCK_MANIFEST.formatted("keys", "Mutex"));
            kubectl.create("""
                    {apiVersion: holdfast.dev/v1alpha1, kind: RedisNodeSet, metadata: {name: plain},
                     spec: {tls: Disabled, image: "%s"}}""".formatted(
                            System.getenv().getOrDefault("HOLDFAST_E2E_REDIS_IMAGE", "holdfast-e2e/redis:local")));
            kubectl.create(LOCK_MANIFEST.formatted("plain-leader", "Leader, nodeSet: plain"));
            kubectl.create(LOCK_MANIFEST.formatted("plain-keys", "Mutex, nodeSet: plain"));
            kubectl.output("wait", "distributedlocks", "--all", "--for=condition=Ready", "--timeout=2m");
            var rounds = quick ? 3 : 8;
            var lines = measureStarts(kubectl, rounds);
            return section(
                    rounds
                            + " pods of each kind, in turn, each at a random moment. The time runs from `kubectl create` to"
                            + " the application's first command. Its second command calls the sidecar, once."
                            + " The locks are on the cluster's Redis, which uses TLS. Memory is the working set of the"
                            + " sidecar's container, as the kubelet reports it: " + memory(kubectl, "leader", "keys")
                            + " Without TLS: " + memory(kubectl, "plain-leader", "plain-keys"),
                    lines);
        } finally {
            kubectl.output("delete", "namespace", kubectl.namespace(), "--wait=false");
        }
    }

    private static Section section(String how, List<List<String>> lines) {
        return new Section(
                "What a sidecar costs its pod",
                how,
                List.of("pod", "start s, mean", "least to most", "later s", "this / without", "first calls answered"),
                lines,
                List.of());
    }

    private static List<List<String>> measureStarts(Kubectl kubectl, int rounds) throws InterruptedException {
        var random = new Random();
        var started = 0;
        Map<PodVariant, List<Launch>> launches = new EnumMap<>(PodVariant.class);
        for (var round = 0; round < rounds; round++) {
            for (var podVariant : PodVariant.values()) {
                // The kubelet looks at its containers once a second, and the last deletion has ended with such a look.
                Thread.sleep(random.nextInt(1000));
                var name = "start-" + ++started;
                launches.computeIfAbsent(podVariant, _ -> new ArrayList<>())
                        .add(launch(kubectl, name, podVariant.metadata));
                kubectl.output("delete", "pod", name);
            }
        }
        var without = launches.getOrDefault(PodVariant.WITHOUT, List.of()).stream()
                .mapToDouble(Launch::seconds)
                .average()
                .orElseThrow();
        return launches.entrySet().stream()
                .map(entry -> tableRow(entry.getKey(), entry.getValue(), without))
                .toList();
    }

    private static List<String> tableRow(PodVariant podVariant, List<Launch> launches, double without) {
        var seconds = launches.stream().mapToDouble(Launch::seconds).summaryStatistics();
        var answered = launches.stream().filter(Launch::wasAnswered).count();
        return List.of(
                podVariant.text,
                String.format(Locale.ROOT, "%.2f", seconds.getAverage()),
                String.format(Locale.ROOT, "%.2f–%.2f", seconds.getMin(), seconds.getMax()),
                String.format(Locale.ROOT, "%.2f", seconds.getAverage() - without),
                String.format(Locale.ROOT, "%.2f ×", seconds.getAverage() / without),
                podVariant == PodVariant.WITHOUT ? "" : answered + " of " + launches.size());
    }

    private static Launch launch(Kubectl kubectl, String name, String metadata) {
        var image = System.getenv().getOrDefault("HOLDFAST_E2E_APP_IMAGE", "holdfast-e2e/debian:local");
        var asked = Instant.now();
        kubectl.create(manifest(name, metadata, image));
        kubectl.output("wait", "pod", name, "--for=condition=Ready", "--timeout=2m");
        var log = kubectl.output("logs", name, "--container=app").lines().toList();
        while (log.size() < 2) {
            log = kubectl.output("logs", name, "--container=app").lines().toList();
        }
        var began = Instant.ofEpochSecond(0, Long.parseLong(log.getFirst()));
        return new Launch(
                Duration.between(asked, began).toNanos() / 1e9, log.get(1).equals("200"));
    }

    private static String memory(Kubectl kubectl, String leader, String keys) throws IOException, InterruptedException {
        var name = "memory-" + leader;
        launch(kubectl, name, INJECT_LABEL + ", annotations: {holdfast.dev/locks: '" + leader + "," + keys + "'}");
        var machine = kubectl.output("get", "pod", name, "--output=jsonpath={.spec.nodeName}");
        Thread.sleep(Duration.ofSeconds(25));
        var idle = workingSet(kubectl, machine, name);
        kubectl.output("exec", name, "--container=app", "--", "sh", "-c", LOAD_COMMAND, "sh", keys);
        return String.format(
                Locale.ROOT,
                "**%.1f MiB** for a leader after 25 s, and **%.1f MiB**"
                        + " after 256 callers have acquired keys for 40 s without a pause.",
                idle,
                workingSet(kubectl, machine, name));
    }

    /** In MiB. */
    private static double workingSet(Kubectl kubectl, String machine, String pod) throws IOException {
        var summary = new JsonObject(kubectl.output("get", "--raw=/api/v1/nodes/" + machine + "/proxy/stats/summary"));
        return summary.getJsonArray("pods").stream()
                        .map(JsonObject.class::cast)
                        .filter(each ->
                                each.getJsonObject("podRef").getString("name").equals(pod))
                        .flatMap(each -> each.getJsonArray("containers").stream())
                        .map(JsonObject.class::cast)
                        .filter(container -> container.getString("name").equals("holdfast"))
                        .findAny()
                        .orElseThrow(() -> new IOException("the kubelet of " + machine + " reports no sidecar"))
                        .getJsonObject("memory")
                        .getLong("workingSetBytes")
                / (double) (1 << 20);
    }

    /** The application prints the time of its start, and the status of one call to its sidecar. */
    private static String manifest(String name, String metadata, String image) {
        return """
            apiVersion: v1
            kind: Pod
            metadata: {name: %s, %s}
            spec:
              restartPolicy: Never
              terminationGracePeriodSeconds: 5
              containers:
                - name: app
                  image: %s
                  imagePullPolicy: IfNotPresent
                  command:
                    - sh
                    - -c
                    - date +%%s%%N; curl -s -o /dev/null -w '%%{http_code}\\n' $HOLDFAST_URL/v1/locks; trap exit TERM; sleep 600 & wait
            """.formatted(name, metadata, image);
    }
}
