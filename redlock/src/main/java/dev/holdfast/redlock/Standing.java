package dev.holdfast.redlock;

import java.time.Duration;

/**
 * How well a waiter could use a lock, the best first. A waiter lets those of a better standing go first, and takes the
 * lock if none of them does. So a standing excludes no waiter, and safety does not depend on it.
 *
 * <p>Within a standing, waiters of a lower preference, from 0 to {@link #LAST_PREFERENCE}, go first in the same way.
 */
public enum Standing {
    /** Its application works. Waiters of versions without standings count as this. */
    WORKS(0, 3),
    /** Its application has given no sign of life yet, or its process lacks CPU. */
    STARTING(4, 1),
    /** Its application cannot start, or crashes again and again. */
    FAILING(6, 0),
    /** It ends soon, or only watches the lock. */
    LEAVING(7, 0);

    /** The preference of the waiters that come last within their standing. */
    public static final int LAST_PREFERENCE = 4;

    /** In microseconds, about 32 years. A waiter of the next level stands in the queue as if it came this much later. */
    private static final long LEVEL = 1_000_000_000_000_000L;

    /** More than a notification and a busy machine delay a better waiter. */
    private static final Duration HEAD_START = Duration.ofMillis(250);

    /** Other versions read it from the queue, so it never changes. */
    private final int level;

    /** Quarters of a level from one preference to the next. The last one stays ahead of the next standing's front. */
    private final int quartersApart;

    Standing(int level, int quartersApart) {
        this.level = level;
        this.quartersApart = quartersApart;
    }

    /** The place in the queue of a waiter that arrived at this wall time, in microseconds. */
    long place(long arrivedAt, int preference) {
        return arrivedAt + quarters(preference) * (LEVEL / 4);
    }

    /** A place behind all better waiters, and ahead of all others. */
    long front(long wallMicros) {
        return place(wallMicros, 0) - LEVEL / 2;
    }

    /** Whether the waiter at this place of a queue is neither failing nor leaving. Both numbers are in microseconds. */
    public static boolean couldWork(long place, long wallMicros) {
        return place < FAILING.front(wallMicros);
    }

    /** In nanoseconds. How long it leaves a free lock to those ahead of it, who may be gone. */
    long headStart(int preference) {
        return quarters(preference) * (HEAD_START.toNanos() / 4);
    }

    private int quarters(int preference) {
        return 4 * level + quartersApart * Math.clamp(preference, 0, LAST_PREFERENCE);
    }
}
