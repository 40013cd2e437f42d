package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Whether the application wants shards. Asking is joining. Not thread-safe. */
final class Presence {

    /** An application that has not asked for this long, and for a whole lease, loses its shards. */
    private static final Duration SILENCE = Duration.ofSeconds(10);

    private @Nullable Tick askedAt;
    private int followers;
    private boolean wantsMore = true;
    private boolean isEnding;
    private boolean isStopped;
    private @Nullable Tick resignedAt;
    private Duration standDown = Duration.ZERO;

    void asked(Tick now, boolean more) {
        askedAt = now;
        wantsMore = more;
    }

    void follow() {
        followers++;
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
        if (isStopped || resignedAt != null) {
            return 0;
        }
        if (followers > 0) {
            return Long.MAX_VALUE;
        }
        long silence = Math.max(SILENCE.toNanos(), lease.toNanos());
        return askedAt == null ? 0 : Math.max(0, silence - now.leastSince(askedAt));
    }

    boolean takes() {
        return wantsMore && !isEnding;
    }

    /** Why the pod gives up its shards when it takes no part. A silent application may still be working. */
    Reason whyAbsent() {
        return isStopped ? Reason.STOPPED : resignedAt != null ? Reason.RESIGNED : Reason.UNHEALTHY;
    }
}
