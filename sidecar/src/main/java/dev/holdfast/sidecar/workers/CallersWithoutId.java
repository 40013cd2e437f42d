package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.WorkerReport.Demand;
import java.time.Duration;

/**
 * Tracks the requests for a Leader lock that carry no worker id, to distinguish an application that waits for the lock
 * over plain HTTP from a person who tries curl. Times are in nanoseconds.
 */
final class CallersWithoutId {

    /**
     * Demand is steady once one request has been open this long, or {@link #LEAST_REQUESTS} requests span this time.
     */
    private static final long STEADY_AFTER = Duration.ofSeconds(10).toNanos();

    private static final int LEAST_REQUESTS = 3;

    /** A gap this long between requests ends steady demand. It allows for a script that polls once a minute. */
    private static final long LONGEST_GAP = Duration.ofSeconds(70).toNanos();

    private boolean hasAsked;
    private int open;

    // These fields describe the current series of requests, which began after the last long gap.
    private int requests;
    private long firstAt;
    private long lastAt;
    private long openSince;
    private boolean isSteady;

    /**
     * Records that the lock was requested before a restart. The previous sidecar process granted validity, so the
     * application may be working under the lock.
     */
    void assumeRequest() {
        hasAsked = true;
    }

    /** Records the start of a request. A long poll or an event stream counts as demand until {@link #onEnd}. */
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

    /**
     * The time at which the demand will change if no request starts or ends; {@link Assignment#NEVER} if it will not.
     */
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
