package dev.holdfast.client;

import java.time.Duration;

/**
 * Exponential backoff for the work of a shard that keeps failing. Times are readings of {@link System#nanoTime}. Only
 * one thread of the shard uses it at a time.
 */
final class ShardBackoff {

    private static final long INITIAL_DELAY_NANOS = Duration.ofSeconds(1).toNanos();
    private static final long MAX_DELAY_NANOS = Duration.ofSeconds(30).toNanos();

    /** A failure that comes more than this long after the previous one resets the delay to its initial value. */
    private static final long BACKOFF_RESET_AFTER_NANOS = Duration.ofMinutes(5).toNanos();

    private long delayNanos;
    private long lastFailureAtNanos;

    void recordFailure(long now) {
        delayNanos = delayNanos == 0 || now - lastFailureAtNanos > BACKOFF_RESET_AFTER_NANOS
                ? INITIAL_DELAY_NANOS
                : Math.min(2 * delayNanos, MAX_DELAY_NANOS);
        lastFailureAtNanos = now;
    }

    void recordSuccess() {
        delayNanos = 0;
    }

    /** Returns how long the work must still wait before it starts again. */
    Duration remainingDelay(long now) {
        return Duration.ofNanos(delayNanos == 0 ? 0 : Math.max(0, delayNanos - (now - lastFailureAtNanos)));
    }
}
