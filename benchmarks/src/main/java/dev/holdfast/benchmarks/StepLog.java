package dev.holdfast.benchmarks;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The work steps that the leaders of many elections have logged, in chronological order. If leaders are configured to
 * log rarely, each step marks a new term.
 */
record StepLog(List<Step> steps) {
    private static final Pattern LINE = Pattern.compile("(\\d+) (\\S+) \\d+ (\\S+)\n");

    /** @param atMillis in milliseconds */
    record Step(long atMillis, String election, String pod) {}

    static StepLog parse(String text) {
        return new StepLog(LINE.matcher(text)
                .results()
                .map(line -> new Step(Long.parseLong(line.group(1)) / 1000, line.group(2), line.group(3)))
                .sorted(Comparator.comparingLong(Step::atMillis))
                .toList());
    }

    long countAfter(long millis) {
        return steps.stream().filter(step -> step.atMillis > millis).count();
    }

    long elections() {
        return steps.stream().map(Step::election).distinct().count();
    }

    long electionsWithOneStep() {
        var counts = steps.stream().collect(Collectors.groupingBy(Step::election, Collectors.counting()));
        return Collections.frequency(counts.values(), 1L);
    }

    /** In how many elections this pod has taken the last step. */
    int countElectionsLedBy(String pod) {
        var leaders = new HashMap<String, String>();
        steps.forEach(step -> leaders.put(step.election, step.pod));
        return Collections.frequency(leaders.values(), pod);
    }
}
