package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.millis;

import dev.holdfast.benchmarks.Rounds.Result;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Benchmark of acquire and release over the sidecar's HTTP API, compared with the lock library that applications would
 * otherwise use, or with the sidecar of the last release.
 */
record HttpApiBenchmark(String name, Contestants allContestants, Contestant sidecar, List<Contestant> contestants)
        implements Row {
    private static final int CALLERS = 64;
    private static final Duration ROUND_DURATION = Duration.ofMillis(500);

    static HttpApiBenchmark withPeers(Contestants all) {
        return new HttpApiBenchmark(
                "http",
                all,
                all.overHttpWithTls,
                List.of(all.nodeRedlock, all.overHttpWithTls, all.overHttp, all.nodeRedlockPipelining));
    }

    /** Ratios to a peer differ between processors, so only this row shows whether a version has become slower. */
    static HttpApiBenchmark withLastRelease(Contestants all, Path home) {
        return new HttpApiBenchmark(
                "releases", all, all.overHttp, List.of(all.nodeRedlock, all.overHttp, ReleasedSidecar.latest(home)));
    }

    /** The results of one contestant in one round. */
    private record Sample(List<long[]> nanos, double rate) {
        long p50() {
            return new Statistics(nanos).p50();
        }
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var rounds = quick ? new Rounds(10, 10) : new Rounds(20, 20);
        var results = rounds.alternate(
                present,
                contestant -> contestant.openPairLoop(testbed),
                session -> new Sample(
                        List.of(session.latencies(ROUND_DURATION)), session.throughput(CALLERS, ROUND_DURATION)));
        var lines = new ArrayList<List<String>>();
        for (var result : results) {
            var statistics = new Statistics(result.rounds().stream()
                    .flatMap(sample -> sample.nanos().stream())
                    .toList());
            var rates = result.rounds().stream().map(Sample::rate).sorted().toList();
            lines.add(List.of(
                    result.contestant().name(),
                    millis(statistics.medianRound()),
                    millis(statistics.p99()),
                    Rounds.formatRatio(Result.ratio(sidecar, result.contestant(), results, Sample::p50)),
                    formatRate(rates.get(rates.size() / 2)),
                    formatRate(rates.getFirst()) + "–" + formatRate(rates.getLast()),
                    Rounds.formatRatio(Result.ratio(sidecar, result.contestant(), results, Sample::rate))));
        }
        var verdicts = new ArrayList<Verdict>();
        Result.ratio(sidecar, allContestants.nodeRedlock, results, Sample::rate)
                .ifPresent(ratio -> verdicts.add(Target.MANY_CALLERS_BY_HTTP.evaluate(ratio)));
        if (contestants.getLast() instanceof ReleasedSidecar lastRelease) {
            Result.ratio(sidecar, lastRelease, results, Sample::p50)
                    .ifPresent(ratio -> verdicts.add(Target.TIME_AS_RELEASED.evaluate(ratio)));
            Result.ratio(sidecar, lastRelease, results, Sample::rate)
                    .ifPresent(ratio -> verdicts.add(Target.RATE_AS_RELEASED.evaluate(ratio)));
        }
        return new Section(
                "Acquire + release by HTTP, 3 local nodes",
                rounds.measured() + " rounds of " + ROUND_DURATION.toMillis() + " ms with one caller and as long with "
                        + CALLERS
                        + ", in turn. The sidecar runs with the options of its image, without its archive. Its client is"
                        + " one thread on plain sockets. Only a contestant whose name says so uses TLS. A ratio is the"
                        + " median of each round's ratio, and Holdfast in it is the first of the sidecars.",
                List.of(
                        "contestant",
                        "one caller, p50 ms",
                        "p99 ms",
                        "Holdfast / this",
                        CALLERS + " callers, pairs/s",
                        "of the rounds",
                        "Holdfast / this"),
                lines,
                verdicts);
    }

    private static String formatRate(double rate) {
        return String.format(Locale.ROOT, "%,.0f", rate);
    }
}
