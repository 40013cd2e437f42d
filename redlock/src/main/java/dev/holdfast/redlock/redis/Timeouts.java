package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.Tick;

/**
 * The timeouts of one Redis node and of its requests, in nanoseconds. They must not add to an overload, so time in which
 * this process cannot run does not count, and they grow while the node is slow. Not thread-safe.
 */
final class Timeouts {

    /** How often unanswered requests are usually checked. A timeout may be noticed this much later. */
    private static final long CHECK_EVERY = 50_000_000;

    /** A second connection is tried when a node that owes responses has been silent for this long. */
    private static final long SILENCE = 500_000_000;

    /** The connection ends after this silence, even if no other one responds. */
    private static final long LONGEST_SILENCE = 5_000_000_000L;

    /**
     * Slow responses raise all other timeouts, up to this factor. A node that is only overloaded would otherwise do all
     * its work in vain, and get the retries too.
     */
    private static final int GREATEST_BACKOFF = 8;

    /** This long after the last such response, the timeouts are as at first. */
    private static final long BACKOFF_LASTS = 20_000_000_000L;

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

    /** The checks of a slow node would otherwise take a good part of a small CPU share. */
    long untilCheck() {
        return backoff * CHECK_EVERY;
    }

    /**
     * Call it first in each check.
     *
     * @param delay for which the timer was set
     * @return how long this process was frozen or lacked CPU since the timer was set, which is not the node's fault
     */
    long onCheck(Tick setAt, long delay, Tick now) {
        if (now.leastSince(backedOffAt) >= BACKOFF_LASTS) {
            backoff = 1;
        }
        long late = now.mostSince(setAt) - delay;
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

    boolean isGone(Tick now) {
        return silence.elapsed(now) >= LONGEST_SILENCE;
    }

    /** A response has come this many nanoseconds after its request. The next one may take twice as long. */
    void onResponse(long took, Tick now) {
        int needed = (int) Math.min(Math.ceilDiv(2 * took, SILENCE), GREATEST_BACKOFF);
        if (needed >= backoff) {
            backoff = needed;
            backedOffAt = now;
        }
    }
}
