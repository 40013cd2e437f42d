package dev.holdfast.redlock.internal.loop;

import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * A rate limiter for standbys, which are contenders that wait for a lock without a timeout. One instance limits their
 * attempts to acquire locks, and another their polls. It throttles only while {@link CongestionMonitor} reports
 * congestion, so that the Redis nodes and this process have time for renewals. A process with few locks is seldom
 * throttled. Only engine tasks use it.
 */
public final class CongestionThrottle {

    /** How many actions may run in each period. An action sends one or two requests to each node. */
    private static final int PERMITS_PER_PERIOD = 8;

    private final Engine engine;
    private final int periodLengthInCongestionDelays;
    private final SequencedSet<Runnable> queuedActions = new LinkedHashSet<>(0);

    /** The number of actions that have run in the current period; 0 if no period is running. */
    private int permitsUsed;

    /**
     * Creates a rate limiter that allows {@link #PERMITS_PER_PERIOD} actions in each period.
     *
     * @param periodLengthInCongestionDelays the length of a period, as a multiple of the measured queueing delay of
     *     requests to Redis. So the slower the nodes respond, the fewer requests each process sends
     */
    private CongestionThrottle(Engine engine, int periodLengthInCongestionDelays) {
        this.engine = engine;
        this.periodLengthInCongestionDelays = periodLengthInCongestionDelays;
    }

    /**
     * Creates the rate limiter for lock attempts. Its period is shorter than that for polls, because a free lock stays
     * unused while an attempt is delayed.
     */
    public static CongestionThrottle forAttempts(Engine engine) {
        return new CongestionThrottle(engine, 2);
    }

    public static CongestionThrottle forPolls(Engine engine) {
        return new CongestionThrottle(engine, 12);
    }

    /** Runs an action now, or queues it for a later period. An action that is already queued runs only once. */
    public void submit(Runnable action) {
        if (tryAcquirePermit()) {
            action.run();
        } else {
            queuedActions.add(action);
        }
    }

    /** Takes a permit of the current period, and returns false if none is left. Always succeeds without congestion. */
    private boolean tryAcquirePermit() {
        long delay = engine.congestionDelayNanos();
        if (delay == 0) {
            return true;
        }
        if (permitsUsed == PERMITS_PER_PERIOD) {
            return false;
        }
        if (permitsUsed++ == 0) {
            endPeriodAfter(periodLengthInCongestionDelays * delay);
        }
        return true;
    }

    /**
     * Schedules the end of the current period. The period ends early if the congestion does, so that no long delay
     * follows an outage.
     */
    private void endPeriodAfter(long nanos) {
        long next = Math.min(nanos, 2 * CongestionMonitor.CONGESTION_THRESHOLD_NANOS);
        engine.schedule(next, () -> {
            if (nanos > next && engine.congestionDelayNanos() > 0) {
                endPeriodAfter(nanos - next);
                return;
            }
            permitsUsed = 0;
            while (!queuedActions.isEmpty() && tryAcquirePermit()) {
                queuedActions.removeFirst().run();
            }
        });
    }
}
