package dev.holdfast.client;

import java.time.Duration;

/**
 * Exponential backoff for the work of a shard that keeps failing. Times are readings of {@link System#nanoTime}. Only
 * one thread of the shard uses it at a time.
 */
final class ShardBackoff {

    private static final long FIRST = Duration.ofSeconds(1).toNanos();
    private static final long LONGEST = Duration.ofSeconds(30).toNanos();

    /** A failure that comes more than this long after the previous one resets the delay to its initial value. */
    private static final long FORGOTTEN = Duration.ofMinutes(5).toNanos();

    private long pause;
    private long failedAt;

    void failed(long now) {
        pause = pause == 0 || now - failedAt > FORGOTTEN ? FIRST : Math.min(2 * pause, LONGEST);
        failedAt = now;
    }

    void succeeded() {
        pause = 0;
    }

    /** Returns how long the work must still wait before it starts again. */
    Duration left(long now) {
        return Duration.ofNanos(pause == 0 ? 0 : Math.max(0, pause - (now - failedAt)));
    }
}
