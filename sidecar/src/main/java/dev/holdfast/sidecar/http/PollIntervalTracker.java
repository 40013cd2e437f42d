package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the intervals between an application's polls for shards, as an estimate of how long a round of work takes. An
 * application that never releases shards explicitly would leave a moving shard idle until its granted validity expires.
 * So it is notified of the move only shortly before that. Use it on the event loop only.
 */
final class PollIntervalTracker {
    private static final long MIN_NOTICE_NANOS = Duration.ofSeconds(1).toNanos();

    /** A ring buffer of the intervals between the most recent polls, in nanoseconds. */
    private final long[] recentIntervalsNanos = new long[16];

    private long intervalCount;
    private @Nullable Tick lastPollAt;
    private boolean releasesShardsEarly;

    void onPoll(Tick now) {
        if (lastPollAt != null) {
            recentIntervalsNanos[(int) (intervalCount++ % recentIntervalsNanos.length)] = now.mostSince(lastPollAt);
        }
        lastPollAt = now;
    }

    /**
     * Records that the application can release shards early, because it sends {@code finished=true}, resigns, uses a
     * worker id or streams events. From then on, it is notified of each move immediately.
     */
    void markReleasesShardsEarly() {
        releasesShardsEarly = true;
    }

    /**
     * Whether a moving shard has enough validity left for another round of work: more than twice the longest recent
     * poll interval, and more than one second. Always false for an application that releases shards early.
     */
    boolean allowsAnotherRound(Duration validity) {
        long notice = Math.max(
                MIN_NOTICE_NANOS, 2 * Arrays.stream(recentIntervalsNanos).max().orElseThrow());
        return !releasesShardsEarly && intervalCount > 0 && validity.toNanos() > notice;
    }
}
