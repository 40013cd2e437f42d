package dev.holdfast.benchmarks;

import static dev.holdfast.benchmarks.Statistics.millis;

import dev.holdfast.benchmarks.Rounds.Result;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Latency benchmark: a single caller acquires and releases an uncontended lock. */
record LatencyBenchmark(Contestants allContestants) implements Row {

    private static final Duration ROUND_DURATION = Duration.ofMillis(300);

    @Override
    public String name() {
        return "pair";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(
                allContestants.rawDelete,
                allContestants.rawCompare,
                allContestants.nodeRedlock,
                allContestants.redsync,
                allContestants.sequentialJedis,
                allContestants.redissonRedLock,
                allContestants.etcd,
                allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var rounds = quick ? new Rounds(10, 10) : new Rounds(20, 40);
        var results = rounds.alternate(
                present, contestant -> contestant.openPairLoop(testbed), session -> session.latencies(ROUND_DURATION));

        var lines = new ArrayList<List<String>>();
        for (var result : results) {
            var statistics = new Statistics(result.rounds());
            lines.add(List.of(
                    result.contestant().name(),
                    millis(statistics.medianRound()),
                    millis(statistics.p99()),
                    millis(statistics.lowestMedian()) + "–" + millis(statistics.highestMedian()),
                    Integer.toString(statistics.count()),
                    Rounds.formatRatio(
                            Result.ratio(allContestants.holdfast, result.contestant(), results, Statistics::p50Of))));
        }
        return new Section(
                "Acquire + release, 3 local nodes, uncontended, one caller",
                rounds.measured() + " rounds of " + ROUND_DURATION.toMillis()
                        + " ms each, in turn, always with the same key. The"
                        + " ratio is the median of each round's ratio of p50.",
                List.of(
                        "contestant",
                        "p50 ms, median round",
                        "p99 ms",
                        "p50 of the rounds",
                        "pairs",
                        "Holdfast / this"),
                lines,
                Result.ratio(allContestants.holdfast, allContestants.nodeRedlock, results, Statistics::p50Of)
                        .map(Target.ONE_CALLER::evaluate)
                        .stream()
                        .toList());
    }
}
