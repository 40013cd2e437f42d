package dev.holdfast.benchmarks;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Measures on real pods what many elections cost while nothing happens, with Holdfast and with client-go. */
record ManyElections(BenchmarkCluster cluster) implements Row {
    private static final int DEPLOYMENTS = 20;
    private static final int EACH = 50;
    private static final Duration SETTLE = Duration.ofSeconds(30);
    private static final Duration MEASURE = Duration.ofSeconds(30);

    /** The steps in which the elections rise beyond 1,000. Each kubelet runs 110 pods at most. */
    private static final List<Integer> BEYOND = List.of(30, 40, 60, 80);

    /** More rollouts at once would overload the machines, and each takes long alone. */
    private static final int ROLLOUTS_AT_ONCE = 3;

    /** What kubectl says on overloaded machines, and what the report then says. */
    private static final Map<String, String> TIMEOUTS = Map.of(
            "timed out waiting for the condition", "a rollout timed out",
            "Error from server (Timeout)", "the API server timed out");

    /** @param cells of the report */
    private record Measured(List<String> cells, boolean hasFailed) {}

    private enum Part {
        CONTROL_PLANE("API server and etcd", "(kube-apiserver|etcd) --"),
        PODS("applications and sidecars", "/shared/elector|SidecarMain"),
        // Debian's redis-server is a link to redis-check-rdb, and Java shows the target.
        SERVERS("Redis and operators", "redis-(server|check-rdb)|OperatorMain");

        private final String title;
        private final Pattern command;

        Part(String title, String command) {
            this.title = title;
            this.command = Pattern.compile(command);
        }
    }

    /** What a process has used so far. */
    private record Usage(Part part, long nanos, long kibibytes) {}

    @Override
    public String name() {
        return "elections";
    }

    @Override
    public List<Contestant> contestants() {
        return Elector.ALL;
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var lines = new ArrayList<Measured>();
        cluster.awaitNoPods();
        lines.add(measure("none", 0, () -> StepLog.parse("")));
        for (var deployments : quick ? List.of(DEPLOYMENTS / 10) : List.of(DEPLOYMENTS / 10, DEPLOYMENTS)) {
            for (var contestant : present) {
                lines.addAll(elect((Elector) contestant, deployments));
            }
        }
        if (!quick && present.containsAll(Elector.ALL)) {
            lines.addAll(elect(Elector.SIZED_REDIS, DEPLOYMENTS));
            var hasFailed = lines.getLast().hasFailed;
            for (var more = BEYOND.iterator(); more.hasNext() && !hasFailed; ) {
                var deployments = more.next();
                for (var contestant : List.of(Elector.EQUAL, Elector.CROWDED)) {
                    lines.add(electOrFail(contestant, deployments));
                    hasFailed |= lines.getLast().hasFailed;
                }
            }
        }
        var columns = new ArrayList<>(
                List.of("contestant", "elections", "ever led", "API writes/s", "API reads/s", "new terms"));
        Stream.of(Part.values()).forEach(part -> columns.add(part.title));
        return new Section(
                "The cost of many elections",
                "Each election has a leader and a standby. A pod takes part in " + EACH
                        + " elections, so that all pods fit on one machine."
                        + " This favors Holdfast, which needs a sidecar for each pod. The contestants run one after the other. Each is measured for "
                        + MEASURE.toSeconds()
                        + " s, from " + SETTLE.toSeconds()
                        + " s after all pods run. A new term in that time means that an election lacked a leader. Each Redis node requests the default of 50m, unless the row names more. Beyond 1,000, the elections rise until Holdfast or client-go with equal timings fails. Those sidecars request only 10m, because the scheduler would find no room for more. Requests are those of the whole cluster, from the API server's metrics."
                        + " With no client, the applications make no calls, as behind a Service or a readiness gate, and the terms are those in the locks' status."
                        + " The last columns have the CPU in percent of a core, and the anonymous memory. Redis and the operators also run beside client-go, which does not need them.",
                columns,
                lines.stream().map(Measured::cells).toList(),
                List.of());
    }

    /** So many pods may overload the machines before any application begins. */
    private Measured electOrFail(Elector elector, int deployments) throws Exception {
        try {
            return elect(elector, deployments).getLast();
        } catch (IllegalStateException e) {
            var timeout = TIMEOUTS.entrySet().stream()
                    .filter(each -> String.valueOf(e.getMessage()).contains(each.getKey()))
                    .findAny()
                    .orElseThrow(() -> e);
            var cells =
                    new ArrayList<>(List.of(elector.name(), Integer.toString(deployments * EACH), timeout.getValue()));
            cells.addAll(Collections.nCopies(3 + Part.values().length, "-"));
            return new Measured(cells, true);
        }
    }

    private List<Measured> elect(Elector elector, int deployments) throws Exception {
        cluster.awaitNoPods();
        var pods = ElectorPods.create(cluster, elector, name());
        try {
            for (var i = 0; i < deployments; i++) {
                var name = "worker-" + i;
                pods.deploy(
                        name,
                        IntStream.range(0, EACH)
                                .mapToObj(each -> name + "-" + each)
                                .toList());
                if (i + 1 >= ROLLOUTS_AT_ONCE) {
                    var earlier = "deployment/worker-" + (i + 1 - ROLLOUTS_AT_ONCE);
                    pods.kubectl().output("rollout", "status", earlier, "--timeout=5m");
                }
            }
            pods.awaitRollouts();
            var lines = new ArrayList<Measured>();
            Thread.sleep(elector.hasSidecar() ? SETTLE : Duration.ZERO);
            if (elector.equals(Elector.HOLDFAST)) {
                lines.add(measure("Holdfast, no client", deployments * EACH, pods::holders));
            }
            pods.start();
            Thread.sleep(SETTLE);
            lines.add(measure(elector.name(), deployments * EACH, pods::log));
            return lines;
        } finally {
            pods.delete();
        }
    }

    private Measured measure(String name, int elections, Callable<StepLog> terms) throws Exception {
        var kubectl = cluster.kubectl("default");
        var termsBefore = Set.copyOf(terms.call().steps());
        var metricsBefore = kubectl.output("get", "--raw=/metrics");
        var begin = System.nanoTime();
        var before = usage();
        Thread.sleep(MEASURE);
        var nanos = System.nanoTime() - begin;
        var after = usage();
        var metrics = kubectl.output("get", "--raw=/metrics");
        var seconds = (System.nanoTime() - begin) / 1e9;
        var termsAfter = terms.call();
        var line = new ArrayList<>(List.of(name, Integer.toString(elections), Long.toString(termsAfter.elections())));
        for (var verbs : List.of("POST|PUT|PATCH|APPLY|DELETE", "GET|LIST")) {
            line.add(String.format(
                    Locale.ROOT, "%.1f", (requests(metrics, verbs) - requests(metricsBefore, verbs)) / seconds));
        }
        var newTerms = termsAfter.steps().stream()
                .filter(term -> !termsBefore.contains(term))
                .count();
        line.add(Long.toString(newTerms));
        for (var part : Part.values()) {
            var used = 0L;
            var kibibytes = 0L;
            for (var process : after.entrySet()) {
                var now = process.getValue();
                if (now.part == part) {
                    used += now.nanos - before.getOrDefault(process.getKey(), new Usage(part, 0, 0)).nanos;
                    kibibytes += now.kibibytes;
                }
            }
            line.add(String.format(Locale.ROOT, "%.1f %%, %,d MiB", 100.0 * used / nanos, kibibytes / 1024));
        }
        System.err.println(line);
        return new Measured(line, termsAfter.elections() < elections || newTerms > 0);
    }

    /** By process id. */
    private Map<Long, Usage> usage() {
        var all = new HashMap<Long, Usage>();
        for (var process : cluster.processes()) {
            var command = BenchmarkCluster.commandLine(process);
            for (var part : Part.values()) {
                if (part.command.matcher(command).find()) {
                    var figures = new ProcessFigures(process.pid());
                    try {
                        all.put(
                                process.pid(),
                                new Usage(
                                        part,
                                        figures.processorNanos(),
                                        figures.memory().dirty()));
                    } catch (IOException | NoSuchElementException _) {
                        // It has just ended.
                    }
                }
            }
        }
        return all;
    }

    /** @param verbs a regular expression */
    private static double requests(String metrics, String verbs) {
        return Pattern.compile("(?m)^apiserver_request_total\\{.*verb=\"(?:" + verbs + ")\".*} (\\S+)$")
                .matcher(metrics)
                .results()
                .mapToDouble(line -> Double.parseDouble(line.group(1)))
                .sum();
    }
}
