package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the local application wants shards. The application joins by polling or by opening an event stream,
 * and leaves by resigning or by no longer polling. Not thread-safe.
 */
final class Presence {

    /**
     * An application loses its shards when it has not polled for this long, or for one lease duration if that is
     * longer.
     */
    private static final Duration SILENCE = Duration.ofSeconds(10);

    private @Nullable Tick askedAt;
    private int followers;
    private boolean wantsMore = true;
    private boolean isEnding;
    private boolean isPaused;

    /**
     * The number of consecutive polls that arrived after the poll timeout, when the pod had already lost its shards.
     */
    private int latePolls;

    private boolean isStopped;
    private @Nullable Tick resignedAt;
    private Duration standDown = Duration.ZERO;

    void asked(Tick now, boolean more, Duration lease) {
        boolean isLate = askedAt != null
                && followers == 0
                && now.leastSince(askedAt) >= timeout(lease).toNanos();
        latePolls = isLate ? latePolls + 1 : 0;
        askedAt = now;
        wantsMore = more;
    }

    static Duration timeout(Duration lease) {
        return lease.compareTo(SILENCE) > 0 ? lease : SILENCE;
    }

    void pause(boolean now) {
        isPaused = now;
    }

    /** Why the pod gets no more shards, if the cause is the application's behavior or the pod's shutdown. */
    Optional<Shards.Obstacle> obstacle() {
        if (isEnding || isStopped) {
            return Optional.of(Shards.Obstacle.ENDING);
        }
        if (resignedAt != null) {
            return Optional.of(Shards.Obstacle.RESIGNED);
        }
        if (!wantsMore) {
            return Optional.of(Shards.Obstacle.WANTS_NO_MORE);
        }
        return latePolls > 0 ? Optional.of(Shards.Obstacle.POLLS_TOO_SELDOM) : Optional.empty();
    }

    void follow() {
        followers++;
        latePolls = 0;
    }

    /**
     * Records that an event stream has closed. That counts as a poll, so that the application has time to reconnect.
     */
    void unfollow(Tick now) {
        followers--;
        askedAt = now;
    }

    void end() {
        isEnding = true;
    }

    void stop() {
        isStopped = true;
    }

    boolean isStopped() {
        return isStopped;
    }

    void resign(Tick now, Duration standDownFor) {
        resignedAt = now;
        standDown = standDownFor;
    }

    /**
     * Clears a resignation once its backoff has passed. Call it while the pod holds no shard. The application must then
     * poll again to rejoin.
     */
    void onNothingHeld(Tick now) {
        if (resignedAt != null && Duration.ofNanos(now.leastSince(resignedAt)).compareTo(standDown) >= 0) {
            resignedAt = null;
            askedAt = null;
        }
    }

    boolean hasResigned() {
        return resignedAt != null;
    }

    /**
     * How many more nanoseconds the pod takes part without another poll. It is 0 if the pod does not take part, and
     * {@link Long#MAX_VALUE} while an event stream is open.
     */
    long left(Tick now, Duration lease) {
        if (isStopped || isPaused || resignedAt != null) {
            return 0;
        }
        if (followers > 0) {
            return Long.MAX_VALUE;
        }
        long silence = timeout(lease).toNanos();
        return askedAt == null ? 0 : Math.max(0, silence - now.leastSince(askedAt));
    }

    /**
     * Whether the pod accepts more shards. One late poll is tolerated, because the application may have restarted.
     * After two in a row, it polls too rarely to use the shards that it would take from other pods.
     */
    boolean takes() {
        return wantsMore && !isEnding && latePolls < 2;
    }

    /**
     * The reason with which the pod gives up its shards when it does not take part. A poll timeout counts as
     * {@link Reason#UNHEALTHY}, because the unresponsive application may still be working.
     */
    Reason whyAbsent() {
        if (isStopped) {
            return Reason.STOPPED;
        }
        return resignedAt != null ? Reason.RESIGNED : isPaused ? Reason.HANDED_OVER : Reason.UNHEALTHY;
    }
}
