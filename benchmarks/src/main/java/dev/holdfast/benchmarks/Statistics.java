package dev.holdfast.benchmarks;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;

/**
 * Percentiles of all samples of all rounds, and the range of the medians of each round. All values are in nanoseconds.
 */
final class Statistics {
    private final long[] sorted;
    private final long[] medians;

    Statistics(List<long[]> rounds) {
        sorted = sorted(rounds.stream().flatMapToLong(Arrays::stream).toArray());
        medians = sorted(rounds.stream().mapToLong(Statistics::p50Of).toArray());
    }

    static long p50Of(long[] round) {
        return percentile(sorted(round), 0.5);
    }

    long lowestMedian() {
        return percentile(medians, 0);
    }

    /**
     * The median of the medians of each round. Use it to compare rounds of equal duration. The median of all samples
     * would favour fast rounds, because they have more samples.
     */
    long medianRound() {
        return percentile(medians, 0.5);
    }

    long highestMedian() {
        return percentile(medians, 1);
    }

    long p50() {
        return percentile(sorted, 0.5);
    }

    long p99() {
        return percentile(sorted, 0.99);
    }

    long max() {
        return percentile(sorted, 1);
    }

    long min() {
        return percentile(sorted, 0);
    }

    int count() {
        return sorted.length;
    }

    /** The smallest sample that is not below the given share of all samples. */
    private static long percentile(long[] sorted, double share) {
        return sorted[Math.clamp((long) Math.ceil(share * sorted.length) - 1, 0, sorted.length - 1)];
    }

    private static long[] sorted(long[] samples) {
        var copy = samples.clone();
        Arrays.sort(copy);
        return copy;
    }

    /** The middle of a figure of several rounds; of two middles, the greater. */
    static <T> double median(List<T> rounds, ToDoubleFunction<T> figure) {
        return rounds.stream().mapToDouble(figure).sorted().toArray()[rounds.size() / 2];
    }

    static String millis(long nanos) {
        return String.format(Locale.ROOT, "%.3f", nanos / 1e6);
    }
}
