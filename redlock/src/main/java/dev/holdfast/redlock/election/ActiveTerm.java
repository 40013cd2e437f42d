package dev.holdfast.redlock.election;

import java.time.Duration;

/**
 * A handle to one term of an {@link Election}, for a process that holds the lock on behalf of workers in other
 * processes. No call affects a later term, and two handles to the same term are equal. Thread-safe, and never blocks.
 * Later versions may add methods.
 *
 * @hidden
 */
public interface ActiveTerm {

    long fencingToken();

    /** Whether a hand-over has begun, or the term is over. */
    boolean isHandingOver();

    /**
     * The id of the worker that this or an earlier process last {@linkplain #assign assigned}; empty if there is none.
     */
    String worker();

    /**
     * Assigns the term to a worker, and saves the worker's id with the lease. If a hand-over that could be
     * {@linkplain #prolong prolonged} then ends without a resignation, the worker may still be running, so the next
     * holder waits for {@code lockDelay}.
     *
     * @param worker up to 64 letters, digits, hyphens and underscores
     * @throws IllegalArgumentException for any other name
     */
    void assign(String worker);

    /** Grants validity to the application and returns it, like {@link Election#promise()}. Zero if the term is over. */
    Duration promise();

    /** The remaining validity that has been granted to the application so far. */
    Duration promisedFor();

    /**
     * Whether validity may have been granted in this term. False only if it is certain that neither this nor an earlier
     * process has granted any.
     */
    default boolean hasGrantedValidity() {
        return true;
    }

    /**
     * Grants validity to a worker that is still stopping. Unlike {@link #promise}, it also extends the validity during
     * a hand-over, up to the hand-over timeout. It extends nothing if the lock is paused, or if the application is
     * unhealthy, supervised or shutting down.
     */
    Duration prolong();

    /** Prevents {@link #prolong} from extending the validity during a hand-over, for the rest of this term. */
    void stopProlonging();

    /**
     * Reserves the term for its worker for one lease duration from now, because a step of the work may block for longer
     * than its validity. The reservation is saved with the lease. A hand-over that could be {@linkplain #prolong
     * prolonged} waits for the reservation to expire, up to the hand-over timeout.
     */
    void reserveForWorker();

    /** Cancels the {@linkplain #reserveForWorker reservation} of the term for its worker. Call it when the worker has stopped. */
    void cancelWorkerReservation();

    /** How long the term remains {@linkplain #reserveForWorker reserved} for its worker; zero if it is not reserved. */
    Duration remainingWorkerReservation();

    /** The time until the next lease renewal is due; zero if it is overdue. */
    Duration untilRenewal();

    /**
     * Begins a hand-over, unless one is in progress. This process campaigns again right after it, without a backoff.
     *
     * @param mayStillWork whether the worker may still be running, so that the next holder must wait for
     *     {@code lockDelay}
     */
    void handOver(boolean mayStillWork);
}
