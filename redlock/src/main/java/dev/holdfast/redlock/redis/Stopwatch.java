package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Tick;

/** Measures the time for a timeout, without the time in which this process could not run. No validity may depend on it. */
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

    /** Leaves out the last nanoseconds before now. */
    void skip(long nanos, Tick now) {
        skipped += Math.min(nanos, elapsed(now));
    }

    /** In nanoseconds. */
    long elapsed(Tick now) {
        return now.mostSince(began) - skipped;
    }
}
