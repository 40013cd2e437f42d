package dev.holdfast.operator.access;

import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * For logical sets on the cluster's Redis, the longest quarantine that any of their locks has needed. A set without an entry
 * needs {@code maxLeaseDuration}, so it is always safe to lose entries, and never safe to return to older ones.
 *
 * @param bounds by the uid of the set
 * @param clockUsedAt when the operator last allowed an early admission by the clock
 */
record LeaseBounds(Map<String, Bound> bounds, Optional<Instant> clockUsedAt) {

    static final LeaseBounds NONE = new LeaseBounds(Map.of(), Optional.empty());

    private static final String CLOCK = "clock";

    LeaseBounds {
        bounds = Map.copyOf(bounds);
    }

    /** @param pendingUntil present while pods that were created before it may still use longer leases */
    record Bound(Duration duration, Optional<Instant> pendingUntil) {

        Bound atLeast(Duration needed) {
            return needed.compareTo(duration) > 0 ? new Bound(needed, pendingUntil) : this;
        }
    }

    /** Empty unless the set has a bound that counts. */
    Optional<Duration> of(String uid) {
        return Optional.ofNullable(bounds.get(uid))
                .filter(bound -> bound.pendingUntil.isEmpty())
                .map(Bound::duration);
    }

    /** Adds sets for which no file has been published yet. */
    LeaseBounds withNew(List<String> uids) {
        Map<String, Bound> changed = new HashMap<>(bounds);
        uids.forEach(uid -> changed.putIfAbsent(uid, new Bound(Duration.ZERO, Optional.empty())));
        return new LeaseBounds(changed, clockUsedAt);
    }

    /** A set that needs the longest quarantine loses its entry, so that it can get a new one later. */
    LeaseBounds raised(Map<String, Duration> needed, Duration longest) {
        Map<String, Bound> changed = new HashMap<>(bounds);
        needed.forEach((uid, duration) -> changed.computeIfPresent(
                uid, (_, bound) -> duration.compareTo(longest) < 0 ? bound.atLeast(duration) : null));
        return new LeaseBounds(changed, clockUsedAt);
    }

    /** @param header the first line */
    String text(String header) {
        List<String> lines = new ArrayList<>(List.of(header));
        clockUsedAt.ifPresent(at -> lines.add(CLOCK + ' ' + at));
        new TreeMap<>(bounds)
                .forEach((uid, bound) -> lines.add(uid
                        + ' '
                        + bound.duration
                        + bound.pendingUntil.map(until -> " " + until).orElse("")));
        return String.join("\n", lines);
    }

    /** Returns {@link #NONE} for any text that {@link #text} has not written with this header. */
    static LeaseBounds parse(String text, String header) {
        Map<String, Bound> bounds = new HashMap<>();
        Optional<Instant> clockUsedAt = Optional.empty();
        try {
            for (String line : text.lines().skip(1).toList()) {
                String[] words = line.split(" ", -1);
                if (words.length < 2) {
                    return NONE;
                } else if (words[0].equals(CLOCK)) {
                    clockUsedAt = Optional.of(Instant.parse(words[1]));
                } else {
                    Optional<Instant> until =
                            words.length > 2 ? Optional.of(Instant.parse(words[2])) : Optional.empty();
                    bounds.put(words[0], new Bound(Duration.parse(words[1]), until));
                }
            }
        } catch (DateTimeException _) {
            return NONE;
        }
        LeaseBounds read = new LeaseBounds(bounds, clockUsedAt);
        return read.text(header).equals(text) ? read : NONE;
    }
}
