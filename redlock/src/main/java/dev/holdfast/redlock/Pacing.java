package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * During {@link Congestion}, spreads one kind of the standbys' work, so that the nodes and this process have time for
 * renewals. A process with a few locks seldom waits here. Only tasks of the engine use it.
 */
final class Pacing {

    /** So many steps run in each period. A step sends a request or two to each node. */
    private static final int STEPS = 8;

    private final Engine engine;
    private final int period;
    private final SequencedSet<Runnable> waiting = new LinkedHashSet<>(0);

    /** 0 between two periods. */
    private int taken;

    /** @param period as a multiple of the delay. So the slower the nodes get, the less they get from all processes */
    private Pacing(Engine engine, int period) {
        this.engine = engine;
        this.period = period;
    }

    /** A lock is free while these wait. */
    static Pacing ofAttempts(Engine engine) {
        return new Pacing(engine, 2);
    }

    static Pacing ofPolls(Engine engine) {
        return new Pacing(engine, 12);
    }

    /** Runs a step now, or in a later period. A step that waits already runs only once. */
    void submit(Runnable step) {
        if (admits()) {
            step.run();
        } else {
            waiting.add(step);
        }
    }

    /** Whether a step may run now. It then counts for the present period. */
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

    /** The period also ends with the congestion, so that the end of an outage is not followed by a long pause. */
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
