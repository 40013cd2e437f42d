package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.TemporaryFolders;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;

/**
 * Benchmark of how much CPU a sidecar needs for a given number of elections, both at startup and when all of them are
 * handed over.
 */
record CpuLimitBenchmark(Contestants allContestants, Path home) implements Row {
    private static final List<Integer> ELECTIONS = List.of(1, 4, 10, 30, 64);
    private static final List<Integer> MILLICORES = List.of(10, 20, 30, 50, 84, 160, 320);
    private static final Duration SETTLE_TIME = Duration.ofSeconds(20);
    private static final Duration PHASE_DURATION = Duration.ofSeconds(45);

    /** Two pods that take part in the same elections. */
    private record PodPair(int elections, int millicores, Path log, List<SidecarInPod.RunningSidecar> sidecars) {}

    @Override
    public String name() {
        return "cpu";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(Elector.HOLDFAST);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var lines = new ArrayList<List<String>>();
        var missing = allContestants.image.unavailableReason();
        if (missing.isEmpty()) {
            // All at once would need more CPU than two cores have.
            for (var batch : List.of(ELECTIONS.subList(0, 3), ELECTIONS.subList(3, 5))) {
                lines.addAll(measure(testbed, batch));
            }
        }
        var columns = new ArrayList<>(List.of("elections"));
        MILLICORES.forEach(limit -> columns.add(limit + "m"));
        return new Section(
                "The CPU that a sidecar needs",
                missing.map(reason -> "Left out: " + reason)
                        .orElse(
                                "Each cell has two pods with the same elections. Their sidecars run outside a container, with the Java, options and archive of their image."
                                        + " They start without a limit, and get that of the column "
                                        + SETTLE_TIME.toSeconds()
                                        + " s later, when the Go applications start. The first figure is the time until the last term began. After "
                                        + PHASE_DURATION.toSeconds()
                                        + " s, the application that leads more elections gets SIGTERM, and the second figure is the same time from then on."
                                        + " A figure in brackets counts terms beyond those that are needed. \"fails\" means that some election had no leader after "
                                        + PHASE_DURATION.toSeconds()
                                        + " s, or that terms still changed in the last third of that time."),
                columns,
                lines,
                List.of());
    }

    private List<List<String>> measure(Testbed testbed, List<Integer> sizes) throws Exception {
        var program = Elector.build(home);
        var folder = Files.createTempDirectory("holdfast-cpu");
        Deque<AutoCloseable> opened = new ArrayDeque<>();
        try (var apiServer = FakeApiServer.start(folder)) {
            var pairs = new ArrayList<PodPair>();
            for (var elections : sizes) {
                for (var millicores : MILLICORES) {
                    pairs.add(startSidecars(testbed, apiServer, folder, elections, millicores));
                    pairs.getLast().sidecars.forEach(opened::addFirst);
                }
            }
            Thread.sleep(SETTLE_TIME);
            var applications = new ArrayList<List<Process>>();
            var began = System.currentTimeMillis();
            for (var pair : pairs) {
                applications.add(new ArrayList<>());
                for (var sidecar : pair.sidecars) {
                    opened.addLast(CpuQuota.of(sidecar.process().pid(), pair.millicores));
                    var application = startApplication(program, pair, sidecar);
                    testbed.killAtEnd(application);
                    opened.addFirst(application::destroyForcibly);
                    applications.getLast().add(application);
                }
            }
            Thread.sleep(PHASE_DURATION);
            return handOver(pairs, applications, began);
        } finally {
            for (var each : opened) {
                each.close();
            }
            TemporaryFolders.delete(folder);
        }
    }

    private PodPair startSidecars(Testbed testbed, FakeApiServer apiServer, Path parent, int elections, int millicores)
            throws Exception {
        var folder = Files.createDirectory(parent.resolve(elections + "-" + millicores));
        var set = SidecarInPod.createSet(testbed.redisPorts());
        var sidecars = new ArrayList<SidecarInPod.RunningSidecar>();
        for (var name : List.of("a", "b")) {
            var pod = new SidecarInPod(
                    allContestants.image, Files.createDirectory(folder.resolve(name)), set, false, apiServer);
            for (var i = 1; i < elections; i++) {
                pod.writeLockConfig(SidecarInPod.electionName(i), "Leader");
            }
            sidecars.add(pod.start(testbed, List.of()));
        }
        return new PodPair(elections, millicores, Files.createFile(folder.resolve("terms")), sidecars);
    }

    /** With such rare steps, each line of the log is a new term. */
    private static Process startApplication(Path program, PodPair pair, SidecarInPod.RunningSidecar sidecar)
            throws Exception {
        var command =
                new ArrayList<>(List.of(program.toString(), "-step=24h", "-log=" + pair.log, "-pod=" + sidecar.port()));
        IntStream.range(0, pair.elections).mapToObj(SidecarInPod::electionName).forEach(command::add);
        return CommandLine.of(command)
                .redirectErrors(ProcessBuilder.Redirect.DISCARD)
                .env("HOLDFAST_URL", "http://127.0.0.1:" + sidecar.port())
                .start();
    }

    private static List<List<String>> handOver(List<PodPair> pairs, List<List<Process>> applications, long began)
            throws Exception {
        var starts = new ArrayList<String>();
        var moving = new ArrayList<Integer>();
        var signalled = System.currentTimeMillis();
        for (var i = 0; i < pairs.size(); i++) {
            var pair = pairs.get(i);
            var log = StepLog.parse(Files.readString(pair.log));
            starts.add(outcome(log, began, pair.elections));
            var ofFirst = log.countElectionsLedBy(
                    Integer.toString(pair.sidecars.getFirst().port()));
            moving.add(Math.max(ofFirst, pair.elections - ofFirst));
            applications.get(i).get(2 * ofFirst >= pair.elections ? 0 : 1).destroy();
        }
        Thread.sleep(PHASE_DURATION);
        var lines = new ArrayList<List<String>>();
        for (var i = 0; i < pairs.size(); i++) {
            var pair = pairs.get(i);
            if (i % MILLICORES.size() == 0) {
                lines.add(new ArrayList<>(List.of(Integer.toString(pair.elections))));
            }
            var log = StepLog.parse(Files.readString(pair.log));
            lines.getLast().add(starts.get(i) + " · " + outcome(log, signalled, moving.get(i)));
        }
        lines.forEach(System.err::println);
        return lines;
    }

    /** @param needed how many elections needed a new term after that time */
    private static String outcome(StepLog all, long since, int needed) {
        var log = new StepLog(
                all.steps().stream().filter(step -> step.atMillis() >= since).toList());
        if (log.elections() < needed || log.countAfter(since + PHASE_DURATION.toMillis() * 2 / 3) > 0) {
            return "fails";
        }
        var surplus = log.steps().size() - needed;
        return String.format(Locale.ROOT, "%.1f s", (log.steps().getLast().atMillis() - since) / 1e3)
                + (surplus > 0 ? " (" + surplus + ")" : "");
    }
}
