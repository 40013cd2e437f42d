package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Tick;

/**
 * Measures elapsed time for a timeout, excluding periods in which this process was stalled. It can therefore read less
 * than the real time, so no lease validity may depend on it.
 */
final class Stopwatch {
    private Tick began;
    private long skipped;

    Stopwatch(Tick began) {
        this.began = began;
    }

    void restart(Tick now) {
        began = now;
        skipped = 0;
    }

    /** Excludes the given number of nanoseconds, which have just passed, from the elapsed time. */
    void skip(long nanos, Tick now) {
        skipped += Math.min(nanos, elapsed(now));
    }

    /** The elapsed time in nanoseconds, without the excluded periods. */
    long elapsed(Tick now) {
        return now.mostSince(began) - skipped;
    }
}
