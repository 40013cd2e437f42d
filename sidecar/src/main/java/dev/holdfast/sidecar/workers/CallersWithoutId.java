package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.WorkerReport.Demand;
import java.time.Duration;

/** Tells an application that waits for a Leader lock by plain HTTP from a person who tries curl. Times are in nanoseconds. */
final class CallersWithoutId {

    private static final long STEADY_AFTER = Duration.ofSeconds(10).toNanos();
    private static final int LEAST_REQUESTS = 3;

    /** Enough for a script that asks once a minute. */
    private static final long LONGEST_GAP = Duration.ofSeconds(70).toNanos();

    private boolean hasAsked;
    private int open;

    // These fields describe the requests since the last longer gap.
    private int requests;
    private long firstAt;
    private long lastAt;
    private long openSince;
    private boolean isSteady;

    /** An earlier sidecar has given out validity, so the application may work under the lock. */
    void assumeRequest() {
        hasAsked = true;
    }

    /** A request begins. A long poll or an event stream keeps asking until {@link #onEnd}. */
    void onBegin(long now) {
        if (requests == 0 || hasStopped(now)) {
            requests = 0;
            firstAt = now;
            isSteady = false;
        }
        hasAsked = true;
        requests = Math.min(requests + 1, LEAST_REQUESTS);
        isSteady |= requests == LEAST_REQUESTS && now - firstAt >= STEADY_AFTER;
        if (open++ == 0) {
            openSince = now;
        }
    }

    void onEnd(long now) {
        isSteady = demand(now) == Demand.STEADY;
        open--;
        lastAt = now;
    }

    Demand demand(long now) {
        boolean keepsAsking = isSteady ? !hasStopped(now) : open > 0 && now - openSince >= STEADY_AFTER;
        return keepsAsking ? Demand.STEADY : hasAsked ? Demand.OCCASIONAL : Demand.NONE;
    }

    /** When the demand changes unless a request begins or ends. */
    long nextChange(long now) {
        if (demand(now) == Demand.STEADY) {
            return open > 0 ? Assignment.NEVER : lastAt + LONGEST_GAP;
        }
        return open > 0 ? openSince + STEADY_AFTER : Assignment.NEVER;
    }

    private boolean hasStopped(long now) {
        return open == 0 && now - lastAt >= LONGEST_GAP;
    }
}
