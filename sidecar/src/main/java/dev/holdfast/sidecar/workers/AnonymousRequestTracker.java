package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.WorkerReport.Demand;
import java.time.Duration;

/**
 * Tracks the requests for a Leader lock that carry no worker id, to distinguish an application that waits for the lock
 * over plain HTTP from a person who tries curl. Times are in nanoseconds.
 */
final class AnonymousRequestTracker {

    /**
     * How long an application must keep requesting the lock to count as waiting for it. Either one request stays open
     * this long, or at least {@link #MIN_REQUESTS_FOR_STEADY_DEMAND} requests span this time.
     */
    private static final long MIN_REQUEST_SPAN_FOR_STEADY_DEMAND_NANOS =
            Duration.ofSeconds(10).toNanos();

    private static final int MIN_REQUESTS_FOR_STEADY_DEMAND = 3;

    /**
     * After this long without a request, the application no longer counts as waiting for the lock. It allows for a
     * script that polls once a minute.
     */
    private static final long MAX_REQUEST_GAP_NANOS = Duration.ofSeconds(70).toNanos();

    private boolean hasSeenRequest;
    private int openRequests;

    // These fields describe the current series of requests, which began after the last long gap.
    private int cappedRequestCountInSeries;
    private long seriesStartNanos;
    private long lastRequestEndNanos;
    private long requestsOpenSinceNanos;
    private boolean isAppSteadilyRequestingLock;

    /**
     * Records that the lock was requested before a restart. The previous sidecar process granted validity, so the
     * application may be working under the lock.
     */
    void markLockAsRequestedBeforeSidecarRestart() {
        hasSeenRequest = true;
    }

    /**
     * Records the start of a request. During a long poll or an event stream, the application counts as requesting the
     * lock until {@link #onRequestEnd}.
     */
    void onRequestStart(long now) {
        if (cappedRequestCountInSeries == 0 || hasSeriesEnded(now)) {
            cappedRequestCountInSeries = 0;
            seriesStartNanos = now;
            isAppSteadilyRequestingLock = false;
        }
        hasSeenRequest = true;
        cappedRequestCountInSeries = Math.min(cappedRequestCountInSeries + 1, MIN_REQUESTS_FOR_STEADY_DEMAND);
        isAppSteadilyRequestingLock |= cappedRequestCountInSeries == MIN_REQUESTS_FOR_STEADY_DEMAND
                && now - seriesStartNanos >= MIN_REQUEST_SPAN_FOR_STEADY_DEMAND_NANOS;
        if (openRequests++ == 0) {
            requestsOpenSinceNanos = now;
        }
    }

    void onRequestEnd(long now) {
        isAppSteadilyRequestingLock = demand(now) == Demand.STEADY;
        openRequests--;
        lastRequestEndNanos = now;
    }

    Demand demand(long now) {
        boolean keepsAsking = isAppSteadilyRequestingLock
                ? !hasSeriesEnded(now)
                : openRequests > 0 && now - requestsOpenSinceNanos >= MIN_REQUEST_SPAN_FOR_STEADY_DEMAND_NANOS;
        return keepsAsking ? Demand.STEADY : hasSeenRequest ? Demand.OCCASIONAL : Demand.NONE;
    }

    /**
     * The time at which the result of {@link #demand} will change if no request starts or ends;
     * {@link TermAssignment#NEVER} if it will not.
     */
    long nextLockDemandChangeAtNanos(long now) {
        if (demand(now) == Demand.STEADY) {
            return openRequests > 0 ? TermAssignment.NEVER : lastRequestEndNanos + MAX_REQUEST_GAP_NANOS;
        }
        return openRequests > 0
                ? requestsOpenSinceNanos + MIN_REQUEST_SPAN_FOR_STEADY_DEMAND_NANOS
                : TermAssignment.NEVER;
    }

    private boolean hasSeriesEnded(long now) {
        return openRequests == 0 && now - lastRequestEndNanos >= MAX_REQUEST_GAP_NANOS;
    }
}
