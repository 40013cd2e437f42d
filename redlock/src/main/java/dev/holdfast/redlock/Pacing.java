package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * A rate limiter for the attempts or the polls of standbys. It throttles only during {@link Congestion}, so that the
 * Redis nodes and this process have time for renewals. A process with few locks is seldom throttled. Only engine tasks
 * use it.
 */
final class Pacing {

    /** How many actions may run in each period. An action sends one or two requests to each node. */
    private static final int STEPS = 8;

    private final Engine engine;
    private final int period;
    private final SequencedSet<Runnable> waiting = new LinkedHashSet<>(0);

    /** The number of actions that have run in the current period; 0 if no period is running. */
    private int taken;

    /**
     * Creates a rate limiter.
     *
     * @param period the length of a period, as a multiple of the congestion delay. The slower the nodes respond, the
     *     fewer requests all processes send
     */
    private Pacing(Engine engine, int period) {
        this.engine = engine;
        this.period = period;
    }

    /** Creates the limiter for attempts. Its period is short, because a lock stays free while its attempt waits. */
    static Pacing ofAttempts(Engine engine) {
        return new Pacing(engine, 2);
    }

    static Pacing ofPolls(Engine engine) {
        return new Pacing(engine, 12);
    }

    /** Runs an action now, or queues it for a later period. An action that is already queued runs only once. */
    void submit(Runnable step) {
        if (admits()) {
            step.run();
        } else {
            waiting.add(step);
        }
    }

    /** Takes a permit of the current period, and returns false if none is left. Always succeeds without congestion. */
    private boolean admits() {
        long delay = engine.congestion();
        if (delay == 0) {
            return true;
        }
        if (taken == STEPS) {
            return false;
        }
        if (taken++ == 0) {
            endPeriodAfter(period * delay);
        }
        return true;
    }

    /**
     * Schedules the end of the current period. The period ends early if the congestion does, so that no long delay
     * follows an outage.
     */
    private void endPeriodAfter(long nanos) {
        long next = Math.min(nanos, 2 * Congestion.LEAST);
        engine.after(next, () -> {
            if (nanos > next && engine.congestion() > 0) {
                endPeriodAfter(nanos - next);
                return;
            }
            taken = 0;
            while (!waiting.isEmpty() && admits()) {
                waiting.removeFirst().run();
            }
        });
    }
}
