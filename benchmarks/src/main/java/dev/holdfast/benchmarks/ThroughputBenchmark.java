package dev.holdfast.benchmarks;

import dev.holdfast.benchmarks.Rounds.Result;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** Throughput benchmark: many concurrent callers acquire and release, each with its own key. */
record ThroughputBenchmark(Contestants allContestants) implements Row {
    private static final int CALLERS = 64;

    @Override
    public String name() {
        return "callers";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(
                allContestants.rawCompare,
                allContestants.nodeRedlock,
                allContestants.nodeRedlockPipelining,
                allContestants.redsync,
                allContestants.sequentialJedis,
                allContestants.redissonRedLock,
                allContestants.etcd,
                allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var time = Duration.ofSeconds(1);
        var rounds = quick ? new Rounds(2, 4) : new Rounds(12, 10);
        var results = rounds.alternate(
                present, contestant -> contestant.openPairLoop(testbed), session -> session.throughput(CALLERS, time));

        var lines = new ArrayList<List<String>>();
        for (var result : results) {
            var sorted = result.rounds().stream().sorted().toList();
            lines.add(List.of(
                    result.contestant().name(),
                    formatRate(sorted.get(sorted.size() / 2)),
                    formatRate(sorted.getFirst()) + "–" + formatRate(sorted.getLast()),
                    Rounds.formatRatio(
                            Result.ratio(allContestants.holdfast, result.contestant(), results, Double::doubleValue))));
        }
        var toNodeRedlock =
                Result.ratio(allContestants.holdfast, allContestants.nodeRedlock, results, Double::doubleValue);
        return new Section(
                "Acquire + release, 3 local nodes, " + CALLERS + " callers on distinct keys",
                rounds.measured() + " rounds of " + time.toSeconds() + " s each, in turn. Pairs per second in the"
                        + " median round. Java libraries use one client, and a virtual thread per caller. The ratio is"
                        + " the median of each round's ratio.",
                List.of("contestant", "pairs/s", "of the rounds", "Holdfast / this"),
                lines,
                Stream.of(
                                toNodeRedlock.map(Target.AHEAD_OF_NODE_REDLOCK::evaluate),
                                toNodeRedlock.map(Target.MANY_CALLERS::evaluate),
                                Result.ratio(
                                                allContestants.holdfast,
                                                allContestants.redsync,
                                                results,
                                                Double::doubleValue)
                                        .map(Target.AHEAD_OF_REDSYNC::evaluate))
                        .flatMap(Optional::stream)
                        .toList());
    }

    private static String formatRate(double rate) {
        return String.format(Locale.ROOT, "%,.0f", rate);
    }
}
