package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Whether the application wants shards. Asking is joining. Not thread-safe. */
final class Presence {

    /** An application that has not asked for this long, and for a whole lease, loses its shards. */
    private static final Duration SILENCE = Duration.ofSeconds(10);

    private @Nullable Tick askedAt;
    private int followers;
    private boolean wantsMore = true;
    private boolean isEnding;
    private boolean isPaused;

    /** How many requests in a row came after the pod had lost its shards for its silence. */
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

    /** What the application or the end of its pod does that keeps shards away. */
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

    /** The end of a stream counts as a last question, so that the application has time to connect again. */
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

    /** Ends a resignation when its time is over. After it, only another question joins again. */
    void onNothingHeld(Tick now) {
        if (resignedAt != null && Duration.ofNanos(now.leastSince(resignedAt)).compareTo(standDown) >= 0) {
            resignedAt = null;
            askedAt = null;
        }
    }

    boolean hasResigned() {
        return resignedAt != null;
    }

    /** In nanoseconds: how long the pod takes part if the application says nothing more. 0 if it takes no part. */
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

    /** One late request may follow a restart. After the second, the pod would take shards from others and never see them. */
    boolean takes() {
        return wantsMore && !isEnding && latePolls < 2;
    }

    /** Why the pod gives up its shards when it takes no part. A silent application may still be working. */
    Reason whyAbsent() {
        if (isStopped) {
            return Reason.STOPPED;
        }
        return resignedAt != null ? Reason.RESIGNED : isPaused ? Reason.HANDED_OVER : Reason.UNHEALTHY;
    }
}
