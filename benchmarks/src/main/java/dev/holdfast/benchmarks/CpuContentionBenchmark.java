package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.median;
import static dev.holdfast.benchmarks.Statistics.millis;

import dev.holdfast.benchmarks.Rounds.Result;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Benchmark of CPU contention. Runs the acquire-and-release loops of the benchmarks {@code pair}, {@code callers} and
 * {@code http} with and without other processes competing for the cores.
 */
record CpuContentionBenchmark(Contestants allContestants) implements Row {
    private static final int CALLERS = 64;
    private static final Duration SINGLE_CALLER_DURATION = Duration.ofMillis(300);
    private static final Duration MANY_CALLERS_DURATION = Duration.ofMillis(500);

    @Override
    public String name() {
        return "busy";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(
                allContestants.nodeRedlock,
                allContestants.holdfast,
                allContestants.overHttp,
                allContestants.nodeRedlockPipelining);
    }

    /**
     * The results of one contestant in one state of the machine.
     *
     * @param p50 in nanoseconds, of one caller
     * @param singleCallerSwitches context switches for each pair of one caller
     * @param rate pairs per second of many callers
     */
    private record Figures(long p50, double singleCallerSwitches, double rate, double manyCallersSwitches) {}

    private record RoundResult(Figures quiet, Figures busy) {}

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var cores = Runtime.getRuntime().availableProcessors();
        var rounds = quick ? new Rounds(6, 6) : new Rounds(10, 20);
        var results = rounds.alternate(present, contestant -> contestant.openPairLoop(testbed), loop -> {
            var quiet = measure(loop);
            try (var _ = CompetingLoad.start(cores)) {
                return new RoundResult(quiet, measure(loop));
            }
        });
        var quiet =
                results.stream().map(result -> result.map(RoundResult::quiet)).toList();
        var busy = results.stream().map(result -> result.map(RoundResult::busy)).toList();

        var lines = new ArrayList<List<String>>();
        quiet.forEach(result -> lines.add(tableRow("quiet", result, quiet)));
        busy.forEach(result -> lines.add(tableRow("busy", result, busy)));
        var verdicts = new ArrayList<Verdict>();
        Result.ratio(allContestants.holdfast, allContestants.nodeRedlock, busy, Figures::p50)
                .ifPresent(ratio -> verdicts.add(Target.ONE_CALLER_WHEN_BUSY.evaluate(ratio)));
        Result.ratio(allContestants.holdfast, allContestants.nodeRedlock, busy, Figures::rate)
                .ifPresent(ratio -> verdicts.addAll(List.of(
                        Target.AHEAD_WHEN_BUSY.evaluate(ratio), Target.MANY_CALLERS_WHEN_BUSY.evaluate(ratio))));
        Result.ratio(allContestants.overHttp, allContestants.nodeRedlock, busy, Figures::rate)
                .ifPresent(ratio -> verdicts.add(Target.MANY_CALLERS_BY_HTTP_WHEN_BUSY.evaluate(ratio)));
        return new Section(
                "Acquire + release on a quiet and on a busy machine, 3 local nodes",
                rounds.measured() + " rounds, in turn. In each, a contestant runs " + SINGLE_CALLER_DURATION.toMillis()
                        + " ms with one caller and " + MANY_CALLERS_DURATION.toMillis() + " ms with " + CALLERS
                        + ", first alone and then beside " + cores + " processes that never sleep, one for each core."
                        + " The sidecar runs with the options of its image, without its archive. Switches are the context"
                        + " switches of the whole machine for each pair, so they include Redis and the HTTP client."
                        + " Figures are those of the median round. A ratio is the median of each round's ratio.",
                List.of(
                        "machine",
                        "contestant",
                        "one caller, p50 ms",
                        "switches",
                        "/ node-redlock",
                        CALLERS + " callers, pairs/s",
                        "of the rounds",
                        "switches",
                        "/ node-redlock",
                        "/ with auto-pipelining"),
                lines,
                verdicts);
    }

    private static Figures measure(PairLoop loop) throws Exception {
        var before = contextSwitches();
        var nanos = loop.latencies(SINGLE_CALLER_DURATION);
        var between = contextSwitches();
        var start = System.nanoTime();
        var rate = loop.throughput(CALLERS, MANY_CALLERS_DURATION);
        var pairs = rate * (System.nanoTime() - start) / 1e9;
        var after = contextSwitches();
        return new Figures(
                new Statistics(List.of(nanos)).p50(),
                (double) (between - before) / nanos.length,
                rate,
                (after - between) / pairs);
    }

    private static long contextSwitches() throws IOException {
        try (var lines = Files.lines(Path.of("/proc/stat"))) {
            var line = lines.filter(each -> each.startsWith("ctxt ")).findFirst();
            return Long.parseLong(line.orElseThrow().substring("ctxt ".length()));
        }
    }

    private List<String> tableRow(String machine, Result<Figures> result, List<Result<Figures>> results) {
        var own = result.contestant();
        var rates = result.rounds().stream().mapToDouble(Figures::rate).summaryStatistics();
        return List.of(
                machine,
                own.name(),
                millis((long) median(result.rounds(), Figures::p50)),
                String.format(Locale.ROOT, "%.1f", median(result.rounds(), Figures::singleCallerSwitches)),
                Rounds.formatRatio(Result.ratio(own, allContestants.nodeRedlock, results, Figures::p50)),
                String.format(Locale.ROOT, "%,.0f", median(result.rounds(), Figures::rate)),
                String.format(Locale.ROOT, "%,.0f–%,.0f", rates.getMin(), rates.getMax()),
                String.format(Locale.ROOT, "%.2f", median(result.rounds(), Figures::manyCallersSwitches)),
                Rounds.formatRatio(Result.ratio(own, allContestants.nodeRedlock, results, Figures::rate)),
                Rounds.formatRatio(Result.ratio(own, allContestants.nodeRedlockPipelining, results, Figures::rate)));
    }
}
