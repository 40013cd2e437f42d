package dev.holdfast.redlock.election;

import java.time.Duration;

/**
 * One term of an {@link Election}, for a process that leads on behalf of workers in other processes. No call affects a
 * later term, and two objects for the same term are equal. Thread-safe, and never blocks. Later versions may add methods.
 *
 * @hidden
 */
public interface ActiveTerm {

    long fencingToken();

    /** Whether a hand-over has begun, or the term is over. */
    boolean isHandingOver();

    /** The last worker that this or an earlier process has {@linkplain #assign assigned}; empty for none. */
    String worker();

    /**
     * Saves the worker with the lease. If a hand-over that could be {@linkplain #prolong prolonged} then ends without a
     * resignation, the next holder waits for {@code lockDelay}.
     *
     * @param worker up to 64 letters, digits, hyphens and underscores
     * @throws IllegalArgumentException for any other name
     */
    void assign(String worker);

    /** The validity for a response, as in {@link Election#promise()}. Zero if the term is over. */
    Duration promise();

    /** How long all validity that was given out still lasts. */
    Duration promisedFor();

    /** False only if it is certain that neither this nor an earlier process has given out validity. */
    default boolean hasPromised() {
        return true;
    }

    /**
     * Like {@link #promise}, for a worker that is still stopping. It also extends the validity in a hand-over, until its
     * timeout, unless the lock is paused, or the application is unhealthy, supervised or ending.
     */
    Duration prolong();

    /** From now on, {@link #prolong} extends nothing during a hand-over. */
    void stopProlonging();

    /**
     * Keeps the term for its worker for one lease from now, because a step may block for longer than its validity. That is
     * saved with the lease. A hand-over that could be {@linkplain #prolong prolonged} waits for it, until its timeout.
     */
    void keep();

    /** The worker has stopped, so the term is not {@linkplain #keep kept} for it any more. */
    void stopKeeping();

    /** How long the term is still {@linkplain #keep kept} for its worker. */
    Duration keptFor();

    /** How long it takes until a renewal is due; zero if it is late. */
    Duration untilRenewal();

    /**
     * Begins a hand-over, unless one has begun. This process campaigns again right after it.
     *
     * @param mayStillWork whether the next holder waits for {@code lockDelay}
     */
    void handOver(boolean mayStillWork);
}
