package dev.holdfast.redlock.internal.shards;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the local application wants shards. The application joins by polling or by opening an event stream,
 * and leaves by resigning or by no longer polling. Not thread-safe.
 */
final class ShardDemand {

    /**
     * An application loses its shards when it has not polled for this long, or for one lease duration if that is
     * longer.
     */
    private static final Duration MIN_APPLICATION_POLL_TIMEOUT = Duration.ofSeconds(10);

    private @Nullable Tick lastPollAt;
    private int openEventStreamCount;
    private boolean wantsMoreShards = true;
    private boolean isShuttingDown;
    private boolean isPaused;

    /**
     * The number of consecutive polls that arrived after the poll timeout, when the pod had already lost its shards.
     */
    private int consecutivePollsAfterTimeout;

    private boolean isStopped;
    private @Nullable Tick resignedAt;
    private Duration resignBackoff = Duration.ZERO;

    void recordPoll(Tick now, boolean acceptsMoreShards, Duration lease) {
        boolean isLate = lastPollAt != null
                && openEventStreamCount == 0
                && now.leastSince(lastPollAt) >= pollTimeout(lease).toNanos();
        consecutivePollsAfterTimeout = isLate ? consecutivePollsAfterTimeout + 1 : 0;
        lastPollAt = now;
        wantsMoreShards = acceptsMoreShards;
    }

    static Duration pollTimeout(Duration lease) {
        return lease.compareTo(MIN_APPLICATION_POLL_TIMEOUT) > 0 ? lease : MIN_APPLICATION_POLL_TIMEOUT;
    }

    void setPaused(boolean paused) {
        isPaused = paused;
    }

    /** Why the pod gets no more shards, if the cause is the application's behavior or the pod's shutdown. */
    Optional<Shards.Obstacle> reasonForNoMoreShards() {
        if (isShuttingDown || isStopped) {
            return Optional.of(Shards.Obstacle.ENDING);
        }
        if (resignedAt != null) {
            return Optional.of(Shards.Obstacle.RESIGNED);
        }
        if (!wantsMoreShards) {
            return Optional.of(Shards.Obstacle.WANTS_NO_MORE);
        }
        return consecutivePollsAfterTimeout > 0 ? Optional.of(Shards.Obstacle.POLLS_TOO_SELDOM) : Optional.empty();
    }

    void onStreamOpened() {
        openEventStreamCount++;
        consecutivePollsAfterTimeout = 0;
    }

    /**
     * Records that an event stream has closed. That counts as a poll, so that the application has time to reconnect.
     */
    void onStreamClosed(Tick now) {
        openEventStreamCount--;
        lastPollAt = now;
    }

    void markShuttingDown() {
        isShuttingDown = true;
    }

    void stop() {
        isStopped = true;
    }

    boolean isStopped() {
        return isStopped;
    }

    void resign(Tick now, Duration backoff) {
        resignedAt = now;
        resignBackoff = backoff;
    }

    /**
     * Clears a resignation once its backoff has passed. Call it while the pod holds no shard. The application must then
     * poll again to rejoin.
     */
    void clearExpiredResignation(Tick now) {
        if (resignedAt != null && Duration.ofNanos(now.leastSince(resignedAt)).compareTo(resignBackoff) >= 0) {
            resignedAt = null;
            lastPollAt = null;
        }
    }

    boolean hasResigned() {
        return resignedAt != null;
    }

    /**
     * How many more nanoseconds the pod keeps sharing the shards if its application does not poll again. It is 0 if the
     * pod is not sharing them, and {@link Long#MAX_VALUE} while an event stream is open.
     */
    long remainingParticipationNanos(Tick now, Duration lease) {
        if (isStopped || isPaused || resignedAt != null) {
            return 0;
        }
        if (openEventStreamCount > 0) {
            return Long.MAX_VALUE;
        }
        long timeoutNanos = pollTimeout(lease).toNanos();
        return lastPollAt == null ? 0 : Math.max(0, timeoutNanos - now.leastSince(lastPollAt));
    }

    /**
     * Whether the pod accepts more shards. It does if the application wants more, the pod is not shutting down, and the
     * application has not missed the poll timeout twice in a row. One miss is tolerated, because the application may
     * have restarted. Two mean that it polls too rarely to use the shards that it would take from other pods.
     */
    boolean acceptsShards() {
        return wantsMoreShards && !isShuttingDown && consecutivePollsAfterTimeout < 2;
    }

    /**
     * The {@link Reason} with which the shards' terms end when the pod gives up all its shards. A poll timeout counts
     * as {@link Reason#UNHEALTHY}, because the unresponsive application may still be working.
     */
    Reason reasonForGivingUpShards() {
        if (isStopped) {
            return Reason.STOPPED;
        }
        return resignedAt != null ? Reason.RESIGNED : isPaused ? Reason.HANDED_OVER : Reason.UNHEALTHY;
    }
}
