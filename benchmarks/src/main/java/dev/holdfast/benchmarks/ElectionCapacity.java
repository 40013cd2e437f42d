package dev.holdfast.benchmarks;

import java.util.List;
import java.util.Locale;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;

/**
 * Searches for the most elections that one contestant can run. It chooses the size of each step from the outcomes of
 * the earlier steps.
 */
final class ElectionCapacity {
    /** The share of the elections that must keep their first term for a step to pass. */
    static final int MIN_KEPT_PERCENT = 99;

    /** The outcome of one step, with the words that the report uses for it. */
    record Outcome(Kind kind, String description) {
        enum Kind {
            PASSED,
            /** The elections ran, and missed a criterion. */
            FAILED,
            /** The elections did not run, or could not be measured. */
            NOT_MEASURED
        }

        static Outcome of(int elections, long everLed, long keptFirstTerm) {
            if (everLed < elections) {
                return new Outcome(Kind.FAILED, "failed: not every election had a leader");
            }
            if (keptFirstTerm * 100 < (long) elections * MIN_KEPT_PERCENT) {
                return new Outcome(Kind.FAILED, "failed: fewer than " + MIN_KEPT_PERCENT + " % kept their first term");
            }
            return new Outcome(Kind.PASSED, "passed");
        }

        static Outcome notMeasured(String reason) {
            return new Outcome(Kind.NOT_MEASURED, "not measured: " + reason);
        }
    }

    private final NavigableMap<Integer, Outcome> outcomesBySize = new TreeMap<>();
    private final int firstLargeSize;

    /** @param firstLargeSize the number of elections from which each further step doubles */
    ElectionCapacity(int firstLargeSize) {
        this.firstLargeSize = firstLargeSize;
    }

    void add(int elections, Outcome outcome) {
        outcomesBySize.put(elections, outcome);
    }

    /**
     * Returns the number of elections of the next step, or empty if the search is over. If the first large step fails,
     * half of it is tried as well, because the step before it is much smaller.
     */
    OptionalInt nextSize() {
        var stop = smallestSizeNotPassed();
        if (stop.isEmpty()) {
            return OptionalInt.of(Math.max(firstLargeSize, 2 * capacity()));
        }
        var half = firstLargeSize / 2;
        return stop.get() == firstLargeSize && failedSizes().contains(firstLargeSize) && capacity() < half
                ? OptionalInt.of(half)
                : OptionalInt.empty();
    }

    /** Returns the sizes at which the elections ran and missed a criterion. */
    List<Integer> failedSizes() {
        return outcomesBySize.keySet().stream()
                .filter(size -> outcomeAt(size).kind() == Outcome.Kind.FAILED)
                .toList();
    }

    /** Returns the largest size up to which all steps passed, or 0. */
    int capacity() {
        var size = outcomesBySize.lowerKey(smallestSizeNotPassed().orElse(Integer.MAX_VALUE));
        return size == null ? 0 : size;
    }

    /** Describes the capacity and what ended the search, for the report. */
    String summary() {
        var passed = capacity() == 0
                ? "passed no step."
                : String.format(Locale.ROOT, "passed with up to %,d elections.", capacity());
        return passed
                + smallestSizeNotPassed()
                        .map(size -> String.format(
                                Locale.ROOT,
                                " The step with %,d %s%s.",
                                size,
                                outcomeAt(size).kind() == Outcome.Kind.FAILED ? "" : "was ",
                                outcomeAt(size).description()))
                        .orElse("");
    }

    private Outcome outcomeAt(int size) {
        return Objects.requireNonNull(outcomesBySize.get(size));
    }

    private Optional<Integer> smallestSizeNotPassed() {
        return outcomesBySize.keySet().stream()
                .filter(size -> outcomeAt(size).kind() != Outcome.Kind.PASSED)
                .findFirst();
    }
}
