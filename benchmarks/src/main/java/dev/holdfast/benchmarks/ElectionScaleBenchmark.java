package dev.holdfast.benchmarks;

import dev.holdfast.benchmarks.ElectionCapacity.Outcome;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Benchmark of many leader elections on real pods, with Holdfast and with client-go. Measures whether each election
 * gets and keeps a leader, and the resource cost. The number of elections rises until each contestant fails or reaches
 * a limit of the test cluster.
 */
record ElectionScaleBenchmark(BenchmarkCluster cluster) implements Row {
    private static final int SMALL_SIZE = 100;

    /** The number of elections at which the targets are evaluated. */
    private static final int TARGET_SIZE = 1000;

    /** The second size of a quick run. It exceeds the kubelets' pod limit, so the search ends without running it. */
    private static final int QUICK_OVERSIZE = 8000;

    private static final int ELECTIONS_PER_DEPLOYMENT = 50;

    /** The duration of the settling phase, and of the measurement that follows it. */
    private static final Duration PHASE_DURATION = Duration.ofSeconds(30);

    private static final Duration QUICK_PHASE_DURATION = Duration.ofSeconds(10);

    /** How long all pods of a step together may take to become ready. */
    private static final Duration START_TIMEOUT = Duration.ofMinutes(6);

    /** More rollouts at once would overload the machines, and each takes long alone. */
    private static final int MAX_CONCURRENT_ROLLOUTS = 3;

    /** The CPU request that the webhook gives a sidecar by default: 1m per lock, and 20m for several elections. */
    private static final int SIDECAR_MILLICORES = ELECTIONS_PER_DEPLOYMENT + 20;

    /** The applications' CPU request in the steps that have one, unless less fits beside the sidecars. */
    private static final int MAX_APPLICATION_MILLICORES = 20;

    /** The chart's default memory limit of a sidecar. */
    private static final int SIDECAR_MEBIBYTES = 160;

    /** A generous estimate of a pod's memory without a sidecar, including its shim and its cost in the API server. */
    private static final int POD_MEBIBYTES = 60;

    /** One run of a contestant with a number of elections. A CPU request of 0 means none. */
    private record Trial(Elector elector, int elections, int applicationMillicores) {
        int deployments() {
            return elections / ELECTIONS_PER_DEPLOYMENT;
        }

        /** The default request of a sidecar, or less if the scheduler would otherwise have no room for all pods. */
        int sidecarMillicores(ClusterHeadroom headroom) {
            var available = headroom.millicoresPerNode() / deployments() - applicationMillicores;
            return elector.hasSidecar() ? Math.clamp(available, 1, SIDECAR_MILLICORES) : 0;
        }

        String title() {
            return elector.name() + (applicationMillicores == 0 ? "" : ", requesting " + applicationMillicores + "m");
        }
    }

    /**
     * One row of the report's table.
     *
     * @param figures the cells from "ever led" to the last process group
     * @param cpuWeight the cgroup CPU weight of an application's container, or blank
     */
    private record Measurement(
            String title, int elections, List<String> figures, StepLog terms, String cpuWeight, Outcome outcome) {
        static Measurement missing(String title, int elections, String reason) {
            var blanks = Collections.nCopies(figureColumns().size(), "");
            return new Measurement(title, elections, blanks, StepLog.parse(""), "", Outcome.notMeasured(reason));
        }

        Measurement withCpuWeight(String weight) {
            return new Measurement(title, elections, figures, terms, weight, outcome);
        }

        List<String> cells() {
            var cells = new ArrayList<>(List.of(title, Integer.toString(elections)));
            cells.addAll(figures);
            cells.addAll(List.of(cpuWeight, elections == 0 ? "" : outcome.description()));
            return cells;
        }
    }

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
        var phase = quick ? QUICK_PHASE_DURATION : PHASE_DURATION;
        var rows = new ArrayList<Measurement>();
        // Free the memory of earlier rows, because free memory limits the largest step. After the row "overload", the
        // test bed's etcd alone holds gigabytes. This is the last row, so no other row needs those servers.
        testbed.processes().close();
        System.gc();
        cluster.awaitNoPods();
        var request = chooseApplicationRequest(ClusterHeadroom.read(cluster.kubectl("default")));
        addRow(rows, measure("none", 0, phase, () -> StepLog.parse("")));

        // The fixed sizes run first, so that the aftermath of a larger overload cannot affect them.
        var fixedSizes = quick ? List.of(SMALL_SIZE) : List.of(SMALL_SIZE, TARGET_SIZE);
        var capacities = new LinkedHashMap<Elector, ElectionCapacity>();
        present.forEach(contestant ->
                capacities.put((Elector) contestant, new ElectionCapacity(quick ? QUICK_OVERSIZE : TARGET_SIZE)));
        for (var size : fixedSizes) {
            capacities.forEach(
                    (elector, capacity) -> capacity.add(size, runTrial(new Trial(elector, size, 0), phase, rows)));
        }
        for (var elector : capacities.keySet()) {
            runTrial(new Trial(elector, fixedSizes.getLast(), request), phase, rows);
        }

        var failedSizes = new TreeSet<Integer>();
        capacities.reversed().forEach((elector, capacity) -> {
            for (var next = capacity.nextSize(); next.isPresent(); next = capacity.nextSize()) {
                capacity.add(next.getAsInt(), runTrial(new Trial(elector, next.getAsInt(), 0), phase, rows));
            }
            System.err.println(elector.name() + ": " + capacity.summary());
            failedSizes.addAll(capacity.failedSizes());
        });
        failedSizes.remove(fixedSizes.getLast());
        for (var size : failedSizes) {
            for (var elector : capacities.keySet()) {
                runTrial(new Trial(elector, size, request), phase, rows);
            }
        }

        var columns = new ArrayList<>(List.of("contestant", "elections"));
        columns.addAll(figureColumns());
        columns.addAll(List.of("CPU weight", "result"));
        return new Section(
                "Many elections",
                methodology(phase, request) + "\n\n" + describeCapacities(capacities),
                columns,
                rows.stream()
                        .sorted(Comparator.comparingInt(Measurement::elections))
                        .map(Measurement::cells)
                        .toList(),
                evaluateTargets(rows));
    }

    private static List<String> figureColumns() {
        return Stream.concat(
                        Stream.of("ever led", "kept their first term", "API writes/s", "API reads/s", "new terms"),
                        Stream.of(ProcessGroup.values()).map(processGroup -> processGroup.title))
                .toList();
    }

    /** Returns a CPU request, in millicores, with which Holdfast's pods still fit the nodes at the targets' size. */
    private static int chooseApplicationRequest(ClusterHeadroom headroom) {
        var perPod = headroom.millicoresPerNode() / (TARGET_SIZE / ELECTIONS_PER_DEPLOYMENT);
        return Math.clamp(perPod - SIDECAR_MILLICORES, 1, MAX_APPLICATION_MILLICORES);
    }

    private static String methodology(Duration phase, int applicationMillicores) {
        return """
                Each election has a leader and a standby. Each pod takes part in %1$s elections, so that all pods fit on one machine. \
                This favors Holdfast, which needs a sidecar in each pod. Holdfast uses the defaults of its chart. \
                The contestants run one after the other. In each step, all applications start at once, and a measurement of %2$s s begins %2$s s later.

                A step passes if every election had a leader and at least %3$s %% of the elections kept their first term, which means that no second term began. \
                Both counts cover the time from the applications' start to the end of the measurement. \
                The number of elections rises until the contestant fails, its pods do not start within %4$s minutes, or the next step would exceed the available memory or a limit of the test cluster.

                The applications request no CPU, except in the rows marked "requesting %5$sm", where those of both contestants request that amount. Each sidecar requests %6$sm in addition, which is its default. Where that many pods would not fit, the sidecars divide the rest of the allocatable CPU instead. \
                The column "CPU weight" is read from the cgroup of one application's container. \
                In the rows marked "no client", the applications make no calls, as behind a Service or a readiness gate, and the terms come from the locks' status.

                API requests are counted for the whole cluster, from the API server's metrics. The three columns of processes show CPU in percent of one core, and anonymous memory. \
                Redis and the operators also run during client-go's steps, although it does not need them.\
                """.formatted(
                        ELECTIONS_PER_DEPLOYMENT,
                        phase.toSeconds(),
                        ElectionCapacity.MIN_KEPT_PERCENT,
                        START_TIMEOUT.toMinutes(),
                        applicationMillicores,
                        SIDECAR_MILLICORES);
    }

    private static String describeCapacities(Map<Elector, ElectionCapacity> capacities) {
        return "**The results depend on the processor**, because the whole cluster shares the cores of one machine."
                + " A step that was not measured does not show that the contestant would fail it."
                + " These are the capacities in this run, with applications that request no CPU:\n\n"
                + capacities.entrySet().stream()
                        .map(entry -> "- **" + entry.getKey().name() + ":** "
                                + entry.getValue().summary())
                        .collect(Collectors.joining("\n"));
    }

    /** Evaluates the targets, if both contestants have a row for them. A step that was not measured misses them. */
    private static List<Verdict> evaluateTargets(List<Measurement> rows) {
        var own = findTargetRow(rows, Elector.HOLDFAST).map(Measurement::terms);
        var rival = findTargetRow(rows, Elector.DEFAULTS);
        if (own.isEmpty() || rival.isEmpty()) {
            return List.of();
        }
        var ledRatio = rival.get().outcome.kind() == Outcome.Kind.NOT_MEASURED
                ? Double.NaN
                : (double) own.get().elections() / rival.get().terms.elections();
        return List.of(
                Target.ELECTIONS_LED.evaluate(ledRatio),
                Target.ELECTIONS_KEPT.evaluate((double) own.get().electionsWithOneStep() / TARGET_SIZE));
    }

    private static Optional<Measurement> findTargetRow(List<Measurement> rows, Elector elector) {
        return rows.stream()
                .filter(row -> row.elections == TARGET_SIZE && row.title.equals(elector.name()))
                .findFirst();
    }

    private static void addRow(List<Measurement> rows, Measurement row) {
        rows.add(row);
        System.err.println(row.cells());
    }

    /** Runs one step and adds its rows. An error becomes the step's outcome, so that the other results are kept. */
    private Outcome runTrial(Trial trial, Duration phase, List<Measurement> rows) {
        var begin = System.nanoTime();
        System.err.println("starting " + trial.elections + " elections with " + trial.title() + " ...");
        Measurement result;
        try {
            var headroom = awaitEmptyCluster();
            var sidecarMillicores = trial.sidecarMillicores(headroom);
            var limit = headroom.exceededLimit(
                    trial.deployments(),
                    trial.applicationMillicores + sidecarMillicores,
                    POD_MEBIBYTES + (trial.elector.hasSidecar() ? SIDECAR_MEBIBYTES : 0));
            result = limit.isPresent()
                    ? Measurement.missing(trial.title(), trial.elections, limit.get())
                    : elect(trial, sidecarMillicores, phase, rows);
        } catch (Exception e) {
            if (e instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            e.printStackTrace();
            result = Measurement.missing(trial.title(), trial.elections, "the test cluster returned an error");
        }
        addRow(rows, result);
        System.err.println(
                "the step took " + Duration.ofNanos(System.nanoTime() - begin).toSeconds() + " s");
        return result.outcome;
    }

    /** Waits until the cluster has recovered from the previous step, and returns its free resources. */
    private ClusterHeadroom awaitEmptyCluster() throws Exception {
        cluster.awaitNoPods();
        var kubectl = cluster.kubectl("default");
        kubectl.output("wait", "--for=condition=Ready", "nodes", "--all", "--timeout=2m");
        var headroom = ClusterHeadroom.read(kubectl);
        System.err.println(headroom);
        return headroom;
    }

    /** Returns the measurement with running applications. Holdfast's row without a client is added to the rows. */
    private Measurement elect(Trial trial, int sidecarMillicores, Duration phase, List<Measurement> rows)
            throws Exception {
        var pods = ElectorPods.create(cluster, trial.elector, name());
        try {
            if (!deploy(pods, trial, sidecarMillicores)) {
                System.err.println(pods.kubectl()
                        .run("get", "events", "--field-selector=type=Warning", "--request-timeout=20s")
                        .output());
                return Measurement.missing(
                        trial.title(),
                        trial.elections,
                        "its pods did not start within " + START_TIMEOUT.toMinutes() + " minutes");
            }
            if (trial.elector.hasSidecar()) {
                Thread.sleep(phase);
                if (trial.applicationMillicores == 0) {
                    addRow(rows, measure("Holdfast, no client", trial.elections, phase, pods::holders));
                }
            }
            pods.start();
            Thread.sleep(phase);
            return measure(trial.title(), trial.elections, phase, pods::log).withCpuWeight(pods.cpuWeight());
        } finally {
            pods.delete();
        }
    }

    /** Creates the Deployments of a step, and returns whether all of their pods became ready in time. */
    private static boolean deploy(ElectorPods pods, Trial trial, int sidecarMillicores) throws InterruptedException {
        var deadlineNanos = System.nanoTime() + START_TIMEOUT.toNanos();
        for (var i = 0; i < trial.deployments(); i++) {
            var name = "worker-" + i;
            pods.deploy(
                    name,
                    IntStream.range(0, ELECTIONS_PER_DEPLOYMENT)
                            .mapToObj(each -> name + "-" + each)
                            .toList(),
                    trial.applicationMillicores,
                    sidecarMillicores);
            var earlier = i + 1 - MAX_CONCURRENT_ROLLOUTS;
            if (earlier >= 0 && !pods.awaitRollout("deployment/worker-" + earlier, deadlineNanos)) {
                return false;
            }
        }
        return pods.awaitRollout("deployments", deadlineNanos);
    }

    private Measurement measure(String name, int elections, Duration duration, Callable<StepLog> terms)
            throws Exception {
        var metricsBefore = readApiServerMetrics();
        var termsBefore = Set.copyOf(terms.call().steps());
        var begin = System.nanoTime();
        var before = usage();
        Thread.sleep(duration);
        var nanos = System.nanoTime() - begin;
        var after = usage();
        var termsAfter = terms.call();
        var metrics = readApiServerMetrics();
        var seconds = (System.nanoTime() - begin) / 1e9;
        var line = new ArrayList<>(
                List.of(Long.toString(termsAfter.elections()), Long.toString(termsAfter.electionsWithOneStep())));
        for (var verbs : List.of("POST|PUT|PATCH|APPLY|DELETE", "GET|LIST")) {
            if (metricsBefore.isPresent() && metrics.isPresent()) {
                var count = requests(metrics.get(), verbs) - requests(metricsBefore.get(), verbs);
                line.add(String.format(Locale.ROOT, "%.1f", count / seconds));
            } else {
                line.add("no response");
            }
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
        var outcome = Outcome.of(elections, termsAfter.elections(), termsAfter.electionsWithOneStep());
        return new Measurement(name, elections, line, termsAfter, "", outcome);
    }

    /** Returns the API server's metrics, or empty if it is too overloaded to respond. */
    private Optional<String> readApiServerMetrics() {
        var result = cluster.kubectl("default").run("get", "--raw=/metrics", "--request-timeout=20s");
        return result.succeeded() ? Optional.of(result.output()) : Optional.empty();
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
