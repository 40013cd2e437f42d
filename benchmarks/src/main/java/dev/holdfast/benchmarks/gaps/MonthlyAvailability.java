package dev.holdfast.benchmarks.gaps;

import static java.util.stream.Collectors.joining;

import dev.holdfast.benchmarks.gaps.GapResults.GapSummary;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Estimates the availability over thirty days. Each operation in that time, such as a rollout or a drain, adds the
 * downtime that the fault campaign measured for it.
 *
 * @param rates how often operations happen in these days; others have their ordinary rate
 */
record MonthlyAvailability(GapResults gaps, Map<Operation, Double> rates) {

    private static final double SECONDS_PER_MONTH = (double) Duration.ofDays(30).toSeconds();

    enum Operation {
        ROLLOUTS("a rollout", 30, "rollout"),
        DRAINS("a drain of the holder's machine", 30 / 7.0, "drain"),
        BAD_RELEASES("a bad release, then the holder is deleted", 1, "missing-image crashing"),
        LOST_MACHINES("the holder's machine is lost", 1 / 3.0, "machine-lost leader-lost");

        private final String displayName;
        private final double ordinaryRate;
        /** The ids of the campaign's events that stand for it, separated by spaces. */
        private final String events;

        Operation(String displayName, double ordinaryRate, String events) {
            this.displayName = displayName;
            this.ordinaryRate = ordinaryRate;
            this.events = events;
        }

        String option() {
            return "--" + name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    private double rate(Operation operation) {
        return rates.getOrDefault(operation, operation.ordinaryRate);
    }

    private Stream<Operation> operations() {
        return Stream.of(Operation.values()).filter(operation -> rate(operation) > 0);
    }

    /** Seconds without work each time. */
    private GapSummary downtimePerOperation(Operation operation) {
        List<String> events = List.of(operation.events.split(" ", -1));
        return GapSummary.of(
                        events.stream()
                                .flatMap(event -> gaps.runs(event, GapResults.HOLDFAST).stream())
                                .toList(),
                        "total_ms")
                .orElseThrow(
                        () -> new IllegalArgumentException("the result has no run of " + String.join(" or ", events)
                                + ", or one failed; measure it, or pass " + operation.option() + " 0"));
    }

    /**
     * Seconds without work in the whole month.
     *
     * @throws IllegalArgumentException if the campaign has not measured an operation that happens
     */
    GapSummary downtime() {
        return new GapSummary(
                operations()
                        .mapToDouble(it -> rate(it) * downtimePerOperation(it).median())
                        .sum(),
                operations()
                        .mapToDouble(it -> rate(it) * downtimePerOperation(it).worst())
                        .sum());
    }

    /** Markdown. Throws as {@link #downtime} does. */
    String table() {
        GapSummary sum = downtime();
        return """
                | operation | times in 30 days | without work, by the median run | by the worst run |
                |---|---|---|---|
                """
                + operations().map(this::line).collect(joining())
                + String.format(Locale.ROOT, "| all | | %.1f s | %.1f s |\n", sum.median(), sum.worst())
                + "| **time with a working holder** | | **%s** | **%s** |\n"
                        .formatted(formatAvailability(sum.median()), formatAvailability(sum.worst()));
    }

    private String line(Operation operation) {
        double rate = rate(operation);
        GapSummary cost = downtimePerOperation(operation);
        return String.format(
                Locale.ROOT,
                "| %s | %.2f | %.1f s | %.1f s |\n",
                operation.displayName,
                rate,
                rate * cost.median(),
                rate * cost.worst());
    }

    /** Rounds down, so that it claims no more than was measured. */
    private static String formatAvailability(double secondsWithoutWork) {
        double percent = 100 * Math.max(0, 1 - secondsWithoutWork / SECONDS_PER_MONTH);
        return BigDecimal.valueOf(percent).setScale(4, RoundingMode.DOWN) + " %";
    }
}
