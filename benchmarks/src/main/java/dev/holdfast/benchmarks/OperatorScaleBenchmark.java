package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Benchmark of how the operator scales: compares a run with many locks to a run with a tenth of them.
 * {@code OperatorGrowth} takes the measurements, because they need the operator's test fixtures.
 */
record OperatorScaleBenchmark(Contestants allContestants, Path home) implements Row {

    @Override
    public String name() {
        return "operator";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(allContestants.holdfast);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var result = home.resolve("../operator/target/operator-growth.tsv");
        Files.deleteIfExists(result);
        CommandLine.bash(
                        home.resolve(".."),
                        "mvn -B -q -pl operator -am test -Dtest=OperatorGrowth -Dmaven.compiler.useIncrementalCompilation=false -Dtest.timeout.seconds=7200 -Dscale.namespaces="
                                + (quick ? 10 : 500) + " >&2")
                .output();
        var lines = Files.readAllLines(result).stream()
                .map(line -> List.of(line.split("\t", -1)))
                .toList();
        var columns = List.of("locks", "start s", "CPU s of the start", "heap MiB", "RSS MiB", "delay ms, p50", "p99");
        var ratios = ratios(lines.getFirst(), lines.getLast());
        return new Section(
                "The operator with many locks",
                "Each namespace has 20 locks on the cluster's Redis, and each lock has two pods. The API server and Redis are real, and the pods are only objects."
                        + " They never renew, so each lock is already `Degraded` when the operator starts."
                        + " The operator has the options of its image, and 128 MiB of heap for each 1,000 locks. Its start lasts until it has reconciled every lock."
                        + " The heap is measured after a collection. The delay runs from a pod's condition to the lock's status, for 300 changes in turn.",
                columns,
                List.of(
                        lines.getFirst(),
                        lines.getLast(),
                        ratios.stream()
                                .map(Optional::of)
                                .map(Rounds::formatRatio)
                                .toList()),
                quick
                        ? List.of()
                        : List.of(
                                Target.OPERATOR_START.evaluate(ratios.get(columns.indexOf("start s"))),
                                Target.OPERATOR_HEAP.evaluate(ratios.get(columns.indexOf("heap MiB"))),
                                Target.OPERATOR_DELAY.evaluate(ratios.get(columns.indexOf("delay ms, p50")))));
    }

    private static List<Double> ratios(List<String> few, List<String> many) {
        return IntStream.range(0, few.size())
                .mapToObj(column -> Double.parseDouble(many.get(column)) / Double.parseDouble(few.get(column)))
                .toList();
    }
}
