package dev.holdfast.e2e;

import dev.holdfast.e2e.Figure.Limit;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The result of one trial.
 *
 * @param figures empty if the trial failed before it could measure
 * @param failures what went wrong besides the bounds
 */
record Outcome(Incident incident, Competitor competitor, Map<Figure, Duration> figures, List<Throwable> failures) {

    List<Limit> bounds() {
        return competitor.hasSidecar() ? incident.bounds() : List.of();
    }

    List<Limit> aims() {
        return competitor.hasSidecar() ? incident.aims() : List.of();
    }

    /** A figure that was not measured keeps no limit, so that a bound on the wrong figure cannot pass. */
    boolean meets(Limit limit) {
        Duration measured = figures.get(limit.figure());
        return measured != null && measured.toMillis() <= limit.max().toMillis();
    }

    /** The failures and the missed bounds, in words. The run has passed if there are none. */
    List<String> failureMessages() {
        Stream<String> missed = bounds().stream().filter(bound -> !meets(bound)).map(this::describeMiss);
        return Stream.concat(failures.stream().map(Throwable::toString), missed)
                .map(complaint -> incident + ", " + competitor.displayName() + ": " + complaint)
                .toList();
    }

    private String describeMiss(Limit bound) {
        Duration measured = figures.get(bound.figure());
        return (measured == null ? "no figure" : measured.toMillis() + " ms") + " instead of " + bound;
    }
}
