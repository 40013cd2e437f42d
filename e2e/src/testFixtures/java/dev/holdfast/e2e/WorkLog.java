package dev.holdfast.e2e;

import dev.holdfast.e2e.Leaders.Leader;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The work steps that applications logged under one lock, ordered by the clocks of their Kubernetes nodes. If two
 * applications work at once, their steps interleave, which shows as a decreasing fencing token.
 */
record WorkLog(List<Step> steps) {

    record Step(Instant at, Leader leader) {}

    /** Reads the lines of worker.sh, in any order. Ignores those of other locks. */
    static WorkLog parse(Stream<String> lines, String lock) {
        return new WorkLog(lines.map(line -> line.split(" ", -1))
                .filter(words -> words[1].equals(lock))
                .map(words -> new Step(
                        Instant.EPOCH.plus(Long.parseLong(words[0]), ChronoUnit.MICROS),
                        new Leader(words[3], Long.parseLong(words[2]))))
                .sorted(Comparator.comparing(Step::at))
                .toList());
    }

    /** Returns the steps after a time, and the last one before it. */
    WorkLog since(Instant time) {
        int earlier =
                (int) steps.stream().filter(step -> step.at.isBefore(time)).count();
        return new WorkLog(steps.subList(Math.max(0, earlier - 1), steps.size()));
    }

    boolean goesOnAfter(Instant time) {
        return !steps.isEmpty() && steps.getLast().at.isAfter(time);
    }

    Leaders leaders() {
        return Leaders.of(steps.stream().map(Step::leader).toList());
    }

    /** Returns the longest time between two steps. */
    Duration longestGap() {
        return IntStream.range(1, steps.size())
                .mapToObj(i -> Duration.between(steps.get(i - 1).at, steps.get(i).at))
                .max(Comparator.naturalOrder())
                .orElseThrow();
    }

    @Override
    public String toString() {
        return steps.isEmpty() ? "no work" : "work until " + steps.getLast();
    }
}
