package dev.holdfast.sidecar.http.locks;

import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Decides when to tell an application that one of its shards is moving to another pod. Some applications never release
 * a shard explicitly, so the move must wait until the shard's validity expires. If they were told at once, nobody would
 * work on the shard meanwhile. So they are told only shortly before the expiry. The intervals between their polls
 * estimate how much notice they need. Use it on the event loop only.
 */
public final class PollIntervalTracker {
    private static final long MIN_NOTICE_BEFORE_SHARD_HAND_OVER_NANOS =
            Duration.ofSeconds(1).toNanos();

    /** A ring buffer of the intervals between the most recent polls, in nanoseconds. */
    private final long[] recentIntervalsNanos = new long[16];

    private long recordedIntervalCount;
    private @Nullable Tick lastPollAt;
    private boolean canAppReleaseShardsBeforeExpiry;

    public void onPoll(Tick now) {
        if (lastPollAt != null) {
            recentIntervalsNanos[(int) (recordedIntervalCount++ % recentIntervalsNanos.length)] =
                    now.mostSince(lastPollAt);
        }
        lastPollAt = now;
    }

    /**
     * Records that the application can release a shard before its validity expires. It shows that by sending
     * {@code finished=true}, resigning, using a worker id or streaming events. From then on, it is told immediately
     * when a shard is moving to another pod.
     */
    public void markAppCanReleaseShardsBeforeExpiry() {
        canAppReleaseShardsBeforeExpiry = true;
    }

    /**
     * Whether the application may do another round of work on a shard that is moving to another pod. The remaining
     * validity must exceed both one second and twice the longest recent poll interval. Always false for an application
     * that releases shards early.
     */
    boolean hasTimeForAnotherWorkRound(Duration validity) {
        long notice = Math.max(
                MIN_NOTICE_BEFORE_SHARD_HAND_OVER_NANOS,
                2 * Arrays.stream(recentIntervalsNanos).max().orElseThrow());
        return !canAppReleaseShardsBeforeExpiry && recordedIntervalCount > 0 && validity.toNanos() > notice;
    }
}
