package dev.holdfast.redlock;

import java.time.Duration;

/**
 * How well a waiter could use a lock, the best first. A waiter lets those of a better standing go first, and takes the
 * lock if none of them does. So a standing excludes no waiter, and safety does not depend on it.
 *
 * <p>Within a standing, waiters of a lower preference, from 0 to {@link #LAST_PREFERENCE}, go first in the same way.
 *
 * @hidden
 */
public enum Standing {
    /** Its application works. Waiters of versions without standings count as this. */
    WORKS(0, 24),
    /** Its application works, but lacks CPU or has crashed again and again. Older versions rank it correctly too. */
    DEGRADED(104, 1),
    /**
     * Its application runs, but has not shown that it would work under this lock. Older versions rank it correctly too.
     * They leave little room, so a waiter that came 80 days earlier goes before one of the next better preference.
     *
     * @hidden
     */
    IDLE(110.0625, 0.22),
    /** Its application has given no sign of life yet. */
    STARTING(128, 8),
    /** Its application cannot start, or does not run. */
    FAILING(192, 0),
    /** It ends soon, or only watches the lock. */
    LEAVING(224, 0);

    /**
     * The preference of the waiters that come last within their standing.
     *
     * @hidden
     */
    public static final int LAST_PREFERENCE = 4;

    /** In microseconds, about a year. A waiter that is one step behind stands in the queue as if it came this much later. */
    private static final long STEP = 1_000_000_000_000_000L / 32;

    /** For each step, in nanoseconds. A rank of a waiter that works gets more than a notification and a busy machine take. */
    private static final long HEAD_START = Duration.ofMillis(250).toNanos() / 32;

    /** Other versions read it from the queue, so it never changes. Their fronts are 16 steps ahead of a standing. */
    private final double steps;

    /** From one preference to the next. The last one stays ahead of the next standing's front. */
    private final double stepsApart;

    Standing(double steps, double stepsApart) {
        this.steps = steps;
        this.stepsApart = stepsApart;
    }

    /** The place in the queue of a waiter that arrived at this wall time, in microseconds. */
    long place(long arrivedAt, int preference) {
        return arrivedAt + (long) (steps(preference) * STEP);
    }

    /** A place behind all better waiters, and ahead of all others. */
    long front(long wallMicros) {
        long ahead = switch (this) {
            case DEGRADED -> 4 * STEP;
            case IDLE -> STEP + STEP / 32;
            case WORKS, STARTING, FAILING, LEAVING -> 16 * STEP;
        };
        return place(wallMicros, 0) - ahead;
    }

    /** Whether the waiter at this place of a queue is neither failing nor leaving. Both numbers are in microseconds. */
    public static boolean couldWork(long place, long wallMicros) {
        return place < FAILING.front(wallMicros);
    }

    /** In nanoseconds. How long it leaves a free lock to those ahead of it, who may be gone. */
    long headStart(int preference) {
        return (long) (steps(preference) * HEAD_START);
    }

    private double steps(int preference) {
        return steps + stepsApart * Math.clamp(preference, 0, LAST_PREFERENCE);
    }
}
