package dev.holdfast.client;

import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Decides when to warn of rounds that outlast the lock's hand-over timeout, or 30 seconds if it has none. A round is one
 * call of the work for one shard. One warning covers all shards, and the interval between warnings doubles, so that work
 * whose rounds are always long does not flood the log. Not thread-safe.
 */
final class LongRoundWarnings {

    private static final long MAX_WARNING_INTERVAL_NANOS =
            Duration.ofMinutes(10).toNanos();

    private final String lock;
    private long warningIntervalNanos;
    private long nextWarningAtNanos;

    LongRoundWarnings(String lock) {
        this.lock = lock;
    }

    /**
     * Returns the text to log now, if any.
     *
     * @param roundDurationsByShard how long each running round has lasted, by shard number
     * @param now a reading of {@link System#nanoTime}
     */
    Optional<String> warningIfDue(Map<Integer, Duration> roundDurationsByShard, Duration threshold, long now) {
        Map<Integer, Duration> overdue = new TreeMap<>(roundDurationsByShard);
        overdue.values().removeIf(age -> age.compareTo(threshold) <= 0);
        if (overdue.isEmpty() || (warningIntervalNanos > 0 && now - nextWarningAtNanos < 0)) {
            return Optional.empty();
        }
        if (now - nextWarningAtNanos > MAX_WARNING_INTERVAL_NANOS) {
            warningIntervalNanos = 0; // No round was overdue for a while, so reset the backoff.
        }
        warningIntervalNanos =
                Math.min(Math.max(2 * warningIntervalNanos, threshold.toNanos()), MAX_WARNING_INTERVAL_NANOS);
        nextWarningAtNanos = now + warningIntervalNanos;
        return Optional.of(formatOverdueRoundsWarning(overdue));
    }

    private String formatOverdueRoundsWarning(Map<Integer, Duration> overdue) {
        Map.Entry<Integer, Duration> oldest = Collections.max(overdue.entrySet(), Map.Entry.comparingByValue());
        String others = overdue.entrySet().stream()
                .filter(round -> !round.equals(oldest))
                .map(round -> round.getKey() + " (" + round.getValue().toSeconds() + " s)")
                .collect(Collectors.joining(", "));
        return "shard " + oldest.getKey() + " of " + lock + ": a round has run for "
                + oldest.getValue().toSeconds()
                + " s. While a round hangs, nobody else works on its shard, and a hand-over has to wait."
                + " Keep rounds short, or give them a timeout."
                + (others.isEmpty() ? "" : " Other shards with long rounds: " + others);
    }
}
