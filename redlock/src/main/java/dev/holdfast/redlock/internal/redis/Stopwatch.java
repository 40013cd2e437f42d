package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Tick;

/**
 * Measures elapsed time for a timeout, excluding periods in which this process was stalled. It can therefore read less
 * than the real time, so no lease validity may depend on it.
 */
final class Stopwatch {
    private Tick startedAt;
    private long excludedNanos;

    Stopwatch(Tick startedAt) {
        this.startedAt = startedAt;
    }

    void restart(Tick now) {
        startedAt = now;
        excludedNanos = 0;
    }

    /** Excludes the given number of nanoseconds, which have just passed, from the elapsed time. */
    void exclude(long nanos, Tick now) {
        excludedNanos += Math.min(nanos, elapsedNanos(now));
    }

    /** The elapsed time in nanoseconds, without the excluded periods. */
    long elapsedNanos(Tick now) {
        return now.mostSince(startedAt) - excludedNanos;
    }
}
