package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Tick;

/**
 * The clocks of a client's machine, as functions of true time. At least one of the three clocks for elapsed time stays
 * within the allowed drift. The wall clock may show anything.
 */
final class SimClock {

    static final int BOOTTIME = 0;
    static final int MONOTONIC = 1;
    static final int RAW = 2;

    /** Some day in 2026, in microseconds. */
    private static final long EPOCH_MICROS = 1_790_000_000_000_000L;

    private final long[] base = new long[3];
    private final long[] since = new long[3];
    private final double[] rates = {1, 1, 1};
    private long wallOffsetMicros;
    private long readAt = -1;
    private Tick reading = Tick.of(0);

    SimClock(long origin) {
        for (int clock = 0; clock < base.length; clock++) {
            base[clock] = origin + clock * 1_000_003L;
        }
    }

    Tick at(long now) {
        if (now != readAt) {
            readAt = now;
            reading = new Tick(read(BOOTTIME, now), read(MONOTONIC, now), read(RAW, now));
        }
        return reading;
    }

    long read(int clock, long now) {
        return base[clock] + (long) ((now - since[clock]) * rates[clock]);
    }

    double rate(int clock) {
        return rates[clock];
    }

    void setRate(int clock, double rate, long now) {
        base[clock] = read(clock, now);
        since[clock] = now;
        rates[clock] = rate;
        readAt = -1;
    }

    /** The true time at which a clock will have advanced by this much. */
    long trueTimeAfter(int clock, long nanos, long now) {
        // While a clock is stopped, this time is too early, and the timer is then set again. A later time would delay
        // the timer after the clock has resumed.
        double rate = Math.max(rates[clock], 0.5);
        return now + Math.max(0, (long) (Math.min(nanos, 1L << 60) / rate));
    }

    void setWall(long offsetMicros) {
        wallOffsetMicros = offsetMicros;
    }

    long wallMicros(long now) {
        return EPOCH_MICROS + now / 1000 + wallOffsetMicros;
    }
}
