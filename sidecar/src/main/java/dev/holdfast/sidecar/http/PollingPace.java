package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * How long an application's rounds of work on its shards take. An application that never releases a shard would leave a moving
 * one idle until its last promise ends. So it is told of the move only shortly before that. Use it on the event loop only.
 */
final class PollingPace {
    private static final long SHORTEST_NOTICE = Duration.ofSeconds(1).toNanos();

    /** In nanoseconds. The times between the latest polls. */
    private final long[] rounds = new long[16];

    private long polls;
    private @Nullable Tick polledAt;
    private boolean releasesEarly;

    void onPoll(Tick now) {
        if (polledAt != null) {
            rounds[(int) (polls++ % rounds.length)] = now.mostSince(polledAt);
        }
        polledAt = now;
    }

    /** The application sends {@code finished=true}, resigns, or follows the events. It must learn of each move at once. */
    void onEarlyRelease() {
        releasesEarly = true;
    }

    /** Whether twice the longest of the latest rounds fits into a promise. */
    boolean allowsAnotherRound(Duration promise) {
        long notice = Math.max(SHORTEST_NOTICE, 2 * Arrays.stream(rounds).max().orElseThrow());
        return !releasesEarly && polls > 0 && promise.toNanos() > notice;
    }
}
