package dev.holdfast.benchmarks;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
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

/**
 * Benchmark of many leader elections on real pods, with Holdfast and with client-go. Measures whether each election
 * gets and keeps a leader, and the resource cost.
 */
record ElectionScaleBenchmark(BenchmarkCluster cluster) implements Row {
    /** With the default requests, the scheduler finds no room for many more pods. */
    private static final List<Integer> DEPLOYMENTS = List.of(2, 10, 20);

    private static final int ELECTIONS_PER_DEPLOYMENT = 50;
    private static final Duration SETTLE_TIME = Duration.ofSeconds(30);
    private static final Duration MEASUREMENT_TIME = Duration.ofSeconds(30);

    /** More rollouts at once would overload the machines, and each takes long alone. */
    private static final int MAX_CONCURRENT_ROLLOUTS = 3;

    /** @param cells of the report */
    private record Measurement(List<String> cells, StepLog terms) {}

    private enum ProcessGroup {
        CONTROL_PLANE("API server and etcd", "(kube-apiserver|etcd) --"),
        PODS("applications and sidecars", "/shared/elector|SidecarMain"),
        // Debian's redis-server is a link to redis-check-rdb, and Java shows the target.
        SERVERS("Redis and operators", "redis-(server|check-rdb)|OperatorMain");

        private final String title;
        private final Pattern command;

        ProcessGroup(String title, String command) {
            this.title = title;
            this.command = Pattern.compile(command);
        }
    }

    /** What a process has used so far. */
    private record Usage(ProcessGroup part, long nanos, long kibibytes) {}

    @Override
    public String name() {
        return "elections";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(Elector.DEFAULTS, Elector.HOLDFAST);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var lines = new ArrayList<Measurement>();
        cluster.awaitNoPods();
        lines.add(measure("none", 0, () -> StepLog.parse("")));
        var last = new HashMap<Contestant, StepLog>();
        for (var deployments : quick ? DEPLOYMENTS.subList(0, 1) : DEPLOYMENTS) {
            for (var contestant : present) {
                lines.addAll(elect((Elector) contestant, deployments));
                last.put(contestant, lines.getLast().terms);
            }
        }
        var columns = new ArrayList<>(List.of(
                "contestant",
                "elections",
                "ever led",
                "kept their first term",
                "API writes/s",
                "API reads/s",
                "new terms"));
        Stream.of(ProcessGroup.values()).forEach(processGroup -> columns.add(processGroup.title));
        return new Section(
                "Many elections",
                "Each election has a leader and a standby. A pod takes part in " + ELECTIONS_PER_DEPLOYMENT
                        + " elections, so that all pods fit on one machine."
                        + " This favors Holdfast, which needs a sidecar for each pod. The contestants run one after the other. Each is measured for "
                        + MEASUREMENT_TIME.toSeconds()
                        + " s, from " + SETTLE_TIME.toSeconds()
                        + " s after all applications have begun at once. The columns \"ever led\" and \"kept their first term\" cover both times. Holdfast has the defaults of its chart. Requests are those of the whole cluster, from the API server's metrics."
                        + " With no client, the applications make no calls, as behind a Service or a readiness gate, and the terms are those in the locks' status."
                        + " The last columns have the CPU in percent of a core, and the anonymous memory. Redis and the operators also run beside client-go, which does not need them.",
                columns,
                lines.stream().map(Measurement::cells).toList(),
                quick ? List.of() : evaluateTargets(last));
    }

    /** @param last the terms of each contestant's largest run */
    private static List<Verdict> evaluateTargets(Map<Contestant, StepLog> last) {
        var own = last.get(Elector.HOLDFAST);
        var rival = last.get(Elector.DEFAULTS);
        if (own == null || rival == null) {
            return List.of();
        }
        return List.of(
                Target.ELECTIONS_LED.evaluate((double) own.elections() / rival.elections()),
                Target.ELECTIONS_KEPT.evaluate(
                        (double) own.electionsWithOneStep() / (DEPLOYMENTS.getLast() * ELECTIONS_PER_DEPLOYMENT)));
    }

    private List<Measurement> elect(Elector elector, int deployments) throws Exception {
        cluster.awaitNoPods();
        var pods = ElectorPods.create(cluster, elector, name());
        try {
            for (var i = 0; i < deployments; i++) {
                var name = "worker-" + i;
                pods.deploy(
                        name,
                        IntStream.range(0, ELECTIONS_PER_DEPLOYMENT)
                                .mapToObj(each -> name + "-" + each)
                                .toList());
                if (i + 1 >= MAX_CONCURRENT_ROLLOUTS) {
                    var earlier = "deployment/worker-" + (i + 1 - MAX_CONCURRENT_ROLLOUTS);
                    pods.kubectl().output("rollout", "status", earlier, "--timeout=5m");
                }
            }
            pods.awaitRollouts();
            var lines = new ArrayList<Measurement>();
            Thread.sleep(elector.hasSidecar() ? SETTLE_TIME : Duration.ZERO);
            if (elector.equals(Elector.HOLDFAST)) {
                lines.add(measure("Holdfast, no client", deployments * ELECTIONS_PER_DEPLOYMENT, pods::holders));
            }
            pods.start();
            Thread.sleep(SETTLE_TIME);
            lines.add(measure(elector.name(), deployments * ELECTIONS_PER_DEPLOYMENT, pods::log));
            return lines;
        } finally {
            pods.delete();
        }
    }

    private Measurement measure(String name, int elections, Callable<StepLog> terms) throws Exception {
        var kubectl = cluster.kubectl("default");
        var termsBefore = Set.copyOf(terms.call().steps());
        var metricsBefore = kubectl.output("get", "--raw=/metrics");
        var begin = System.nanoTime();
        var before = usage();
        Thread.sleep(MEASUREMENT_TIME);
        var nanos = System.nanoTime() - begin;
        var after = usage();
        var metrics = kubectl.output("get", "--raw=/metrics");
        var seconds = (System.nanoTime() - begin) / 1e9;
        var termsAfter = terms.call();
        var line = new ArrayList<>(List.of(name, Integer.toString(elections), Long.toString(termsAfter.elections())));
        line.add(Long.toString(termsAfter.electionsWithOneStep()));
        for (var verbs : List.of("POST|PUT|PATCH|APPLY|DELETE", "GET|LIST")) {
            line.add(String.format(
                    Locale.ROOT, "%.1f", (requests(metrics, verbs) - requests(metricsBefore, verbs)) / seconds));
        }
        var newTerms = termsAfter.steps().stream()
                .filter(term -> !termsBefore.contains(term))
                .count();
        line.add(Long.toString(newTerms));
        for (var processGroup : ProcessGroup.values()) {
            var used = 0L;
            var kibibytes = 0L;
            for (var process : after.entrySet()) {
                var now = process.getValue();
                if (now.part == processGroup) {
                    used += now.nanos - before.getOrDefault(process.getKey(), new Usage(processGroup, 0, 0)).nanos;
                    kibibytes += now.kibibytes;
                }
            }
            line.add(String.format(Locale.ROOT, "%.1f %%, %,d MiB", 100.0 * used / nanos, kibibytes / 1024));
        }
        System.err.println(line);
        return new Measurement(line, termsAfter);
    }

    /** By process id. */
    private Map<Long, Usage> usage() {
        var all = new HashMap<Long, Usage>();
        for (var process : cluster.processes()) {
            var command = BenchmarkCluster.commandLine(process);
            for (var processGroup : ProcessGroup.values()) {
                if (processGroup.command.matcher(command).find()) {
                    var figures = new ProcessStats(process.pid());
                    try {
                        all.put(
                                process.pid(),
                                new Usage(
                                        processGroup,
                                        figures.cpuNanos(),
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
