package dev.holdfast.e2e;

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

    List<Figure.Bound> bounds() {
        return competitor.hasSidecar() ? incident.bounds() : List.of();
    }

    /** The failures and the missed bounds, in words. */
    List<String> complaints() {
        Stream<String> missed = bounds().stream()
                .flatMap(bound -> Stream.ofNullable(figures.get(bound.figure()))
                        .filter(measured -> measured.compareTo(bound.limit()) > 0)
                        .map(measured -> measured.toMillis() + " ms instead of " + bound));
        return Stream.concat(failures.stream().map(Throwable::toString), missed)
                .map(complaint -> incident + ", " + competitor.words() + ": " + complaint)
                .toList();
    }
}
