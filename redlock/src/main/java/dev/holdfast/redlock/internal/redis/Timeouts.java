package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Request;

/**
 * Computes the timeouts of one Redis node and of its requests, in nanoseconds. Timeouts must not make an overload
 * worse, so they exclude the time in which this process was stalled, and they grow while the node is slow. Not
 * thread-safe.
 */
final class Timeouts {

    /**
     * The base interval at which pending requests are checked for timeouts. A timeout may be noticed this much later.
     */
    private static final long CHECK_INTERVAL_NANOS = 50_000_000;

    /** A second connection is attempted when calls are in flight, and the Redis node has sent nothing for this long. */
    private static final long UNRESPONSIVE_TIMEOUT_NANOS = 500_000_000;

    /**
     * The connection is closed when the node has sent nothing for this long, even if no second connection has
     * succeeded.
     */
    private static final long DISCONNECT_TIMEOUT_NANOS = 5_000_000_000L;

    /**
     * The maximum factor by which slow replies stretch the other timeouts. With fixed timeouts, all replies of an
     * overloaded Redis node would arrive too late to be used, and the retries would add to its load.
     */
    private static final int MAX_TIMEOUT_FACTOR = 8;

    /** The timeouts return to their base values this long after the last slow reply. */
    private static final long TIMEOUT_FACTOR_TTL_NANOS = 20_000_000_000L;

    /**
     * The maximum time for which timeouts are deferred while a reply waits for the reader thread. A reader that takes
     * longer may have failed, and a new connection starts another one.
     */
    private static final long MAX_READER_DELAY_NANOS = 3_000_000_000L;

    private final Stopwatch unresponsiveStopwatch;
    private int timeoutFactor = 1;
    private Tick timeoutFactorSetAt;

    Timeouts(Tick now) {
        this.unresponsiveStopwatch = new Stopwatch(now);
        this.timeoutFactorSetAt = now;
    }

    /**
     * Restarts the measurement of how long the node has been unresponsive. Call it when the node has sent something,
     * and when a call is sent while no other is in flight.
     */
    void resetUnresponsiveTimer(Tick now) {
        unresponsiveStopwatch.restart(now);
    }

    /**
     * The delay until the next timeout check. It grows with the timeouts, because the checks of a slow node would
     * otherwise use much of a small CPU quota.
     */
    long checkIntervalNanos() {
        return timeoutFactor * CHECK_INTERVAL_NANOS;
    }

    /**
     * Detects whether this process was stalled, from how late the current timeout check runs. It also returns stretched
     * timeouts to their base values if the last slow reply was long enough ago. Call it first in each timeout check.
     *
     * @param delay the delay with which the check was scheduled
     * @return how long this process was frozen or starved of CPU, which must not count against the node
     */
    long detectProcessStallNanos(Tick checkScheduledAt, long delay, Tick now) {
        if (now.leastSince(timeoutFactorSetAt) >= TIMEOUT_FACTOR_TTL_NANOS) {
            timeoutFactor = 1;
        }
        long late = now.mostSince(checkScheduledAt) - delay;
        long stalled = late > 2 * CHECK_INTERVAL_NANOS ? late : 0;
        unresponsiveStopwatch.exclude(stalled, now);
        return stalled;
    }

    /**
     * Whether request timeouts may be postponed if a reply has arrived but is still unread. The delay is then not the
     * Redis node's fault: the reader thread may be starved of CPU while the timers still run. True only while the node
     * has seemed silent for longer than the base check interval, and for less than three seconds.
     */
    boolean mayDeferTimeoutsForUnreadReply(Tick now) {
        long silent = unresponsiveStopwatch.elapsedNanos(now);
        return silent > CHECK_INTERVAL_NANOS && silent < MAX_READER_DELAY_NANOS;
    }

    /**
     * The timeout of a request. It is not stretched while there is no connection, because a node that is down must not
     * delay its callers.
     */
    long requestTimeoutNanos(Request request, boolean isConnected) {
        return (isConnected ? timeoutFactor : 1) * request.timeout().toNanos();
    }

    boolean isUnresponsive(Tick now) {
        return unresponsiveStopwatch.elapsedNanos(now) >= timeoutFactor * UNRESPONSIVE_TIMEOUT_NANOS;
    }

    boolean shouldDisconnect(Tick now) {
        return unresponsiveStopwatch.elapsedNanos(now) >= DISCONNECT_TIMEOUT_NANOS;
    }

    /**
     * Records the latency of a reply, in nanoseconds, and stretches the timeouts so that the next reply may take twice
     * as long.
     */
    void onResponse(long latencyNanos, Tick now) {
        int needed = (int) Math.min(Math.ceilDiv(2 * latencyNanos, UNRESPONSIVE_TIMEOUT_NANOS), MAX_TIMEOUT_FACTOR);
        if (needed >= timeoutFactor) {
            timeoutFactor = needed;
            timeoutFactorSetAt = now;
        }
    }
}
