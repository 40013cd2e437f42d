package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.Tick;

/**
 * The timeouts of one Redis node and of its requests, in nanoseconds. They must not add to an overload, so time in which
 * this process cannot run does not count, and they grow while the node is slow. Not thread-safe.
 */
final class Timeouts {

    /** How often unanswered requests are checked. A timeout may be noticed this much later. */
    static final long CHECK_EVERY = 50_000_000;

    /** The connection ends when a node that owes responses has been silent for this long. */
    private static final long SILENCE = 500_000_000;

    /**
     * Each such end doubles all timeouts, up to this factor. A node that is only overloaded would otherwise get the
     * handshakes, subscriptions and retries of all its clients, again and again.
     */
    private static final int GREATEST_BACKOFF = 4;

    /** This long after the last such end, the timeouts are as at first. */
    private static final long BACKOFF_LASTS = 60_000_000_000L;

    /** A reader that is later than this may have failed, and a new connection starts another. */
    private static final long LONGEST_READ_DELAY = 3_000_000_000L;

    private final Stopwatch silence;
    private int backoff = 1;
    private Tick backedOffAt;

    Timeouts(Tick now) {
        this.silence = new Stopwatch(now);
        this.backedOffAt = now;
    }

    /** The node has sent something, or begins to owe a response. */
    void restartSilence(Tick now) {
        silence.restart(now);
    }

    /**
     * Call it first in each check.
     *
     * @return how long this process was frozen or lacked CPU since the timer was set, which is not the node's fault
     */
    long onCheck(Tick setAt, Tick now) {
        if (now.leastSince(backedOffAt) >= BACKOFF_LASTS) {
            backoff = 1;
        }
        long late = now.mostSince(setAt) - CHECK_EVERY;
        long stalled = late > 2 * CHECK_EVERY ? late : 0;
        silence.skip(stalled, now);
        return stalled;
    }

    /** Whether nothing times out while a response waits to be read. The reader may get no CPU while the timers do. */
    boolean mayWaitForReader(Tick now) {
        long silent = silence.elapsed(now);
        return silent > CHECK_EVERY && silent < LONGEST_READ_DELAY;
    }

    /** It does not grow without a connection, because a node that has gone must not delay its callers. */
    long of(Request request, boolean isConnected) {
        return (isConnected ? backoff : 1) * request.timeout().toNanos();
    }

    boolean isSilent(Tick now) {
        return silence.elapsed(now) >= backoff * SILENCE;
    }

    /** The connection ends because of the node's silence. */
    void backOff(Tick now) {
        backoff = Math.min(2 * backoff, GREATEST_BACKOFF);
        backedOffAt = now;
    }
}
