package dev.holdfast.client;

import java.time.Duration;

/**
 * Delays the work of a shard that keeps failing. Times are readings of {@link System#nanoTime}. Only one worker of the
 * shard uses it at a time.
 */
final class ShardBackoff {

    private static final long FIRST = Duration.ofSeconds(1).toNanos();
    private static final long LONGEST = Duration.ofSeconds(30).toNanos();

    /** Failures that are further apart are not in a row. */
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

    /** Returns how long the work must still wait. */
    Duration left(long now) {
        return Duration.ofNanos(pause == 0 ? 0 : Math.max(0, pause - (now - failedAt)));
    }
}
