package dev.holdfast.redlock.internal.protocol;

import java.time.Duration;

/**
 * A waiter's priority: how well it could use the lock, with the highest priority first. A waiter lets those with a
 * higher priority go first, and takes the lock if none of them does. A priority therefore excludes no waiter, and
 * safety does not depend on it.
 *
 * <p>Within one priority, waiters go in the order of their preference rank, from 0 to {@link #LAST_PREFERENCE}, in the
 * same way.
 */
public enum CandidatePriority {
    /** The waiter's application is working. This is the highest priority. */
    WORKS(0, 24),
    /** The waiter's application is working, but lacks CPU or has crashed repeatedly. */
    DEGRADED(104, 1),
    /**
     * The waiter's application is running, but has never requested this lock, or its pod has never been ready.
     *
     * <p>A preference rank moves a waiter back in the queue as if it had arrived later. For this priority, one rank
     * equals only about 80 days of waiting, because its range of queue positions is narrow. The ranges are part of
     * the format in Redis, which sidecars of two releases share during an upgrade.
     */
    IDLE(110.0625, 0.22),
    /** The waiter's application has not shown any sign of life yet. */
    STARTING(128, 8),
    /** The waiter's application cannot start, or is not running. */
    FAILING(192, 0),
    /** The waiter is about to exit, or only observes the lock. */
    LEAVING(224, 0);

    /**
     * The worst preference rank, whose waiters come last within their priority.
     */
    public static final int LAST_PREFERENCE = 4;

    /**
     * The unit of queue position offsets, about a year. A waiter with an offset of one step is queued as if it had
     * arrived this much later.
     */
    private static final long QUEUE_OFFSET_STEP_MICROS = 1_000_000_000_000_000L / 32;

    /**
     * How long a waiter delays its attempt on a free lock so that preferred waiters go first, for each step
     * ({@link #QUEUE_OFFSET_STEP_MICROS}) by which its priority and preference rank move it back in the queue. One
     * preference rank of {@link #WORKS} is 24 steps, or about 190 ms, which is longer than a notification takes on a
     * busy host.
     */
    private static final long HEAD_START_PER_STEP_NANOS = Duration.ofMillis(250).toNanos() / 32;

    /**
     * How far back this priority moves a waiter in the queue. The queue is sorted by arrival time, and each step adds
     * about a year to the waiter's arrival time. The value must never change, because other versions of Holdfast derive
     * a waiter's priority from its queue position. {@link #queuePositionBehindHigherPriorities} has the boundaries
     * between the priorities.
     */
    private final double queueOffsetInSteps;

    /**
     * How many steps further back each preference rank moves a waiter in the queue. It is small enough that the last
     * rank still comes before the next priority.
     */
    private final double queueOffsetStepsPerPreferenceRank;

    CandidatePriority(double steps, double queueOffsetStepsPerPreferenceRank) {
        this.queueOffsetInSteps = steps;
        this.queueOffsetStepsPerPreferenceRank = queueOffsetStepsPerPreferenceRank;
    }

    /** Returns the queue position of a waiter that arrived at this wall time, in microseconds. */
    public long queuePosition(long arrivedAt, int preference) {
        return arrivedAt + (long) (totalQueueOffsetSteps(preference) * QUEUE_OFFSET_STEP_MICROS);
    }

    /**
     * Returns the queue position that separates this priority from the higher ones, at the given wall time. Waiters
     * with a higher priority are ahead of that position, and all other waiters are behind it.
     */
    public long queuePositionBehindHigherPriorities(long wallMicros) {
        long ahead = switch (this) {
            case DEGRADED -> 4 * QUEUE_OFFSET_STEP_MICROS;
            case IDLE -> QUEUE_OFFSET_STEP_MICROS + QUEUE_OFFSET_STEP_MICROS / 32;
            case WORKS, STARTING, FAILING, LEAVING -> 16 * QUEUE_OFFSET_STEP_MICROS;
        };
        return queuePosition(wallMicros, 0) - ahead;
    }

    /**
     * Whether the waiter at this queue position has a higher priority than {@link #FAILING}. Both arguments are in
     * microseconds.
     */
    public static boolean couldWork(long queuePosition, long wallMicros) {
        return queuePosition < FAILING.queuePositionBehindHigherPriorities(wallMicros);
    }

    /**
     * Returns the nanoseconds for which a waiter with this priority and preference rank delays its attempt on a free
     * lock, so that preferred waiters go first. The delay is limited, because those waiters may be gone.
     */
    public long headStartForPreferredWaitersNanos(int preference) {
        return (long) (totalQueueOffsetSteps(preference) * HEAD_START_PER_STEP_NANOS);
    }

    private double totalQueueOffsetSteps(int preference) {
        return queueOffsetInSteps + queueOffsetStepsPerPreferenceRank * Math.clamp(preference, 0, LAST_PREFERENCE);
    }
}
