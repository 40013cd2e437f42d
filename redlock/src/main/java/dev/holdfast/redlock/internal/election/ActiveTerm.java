package dev.holdfast.redlock.internal.election;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import java.time.Duration;

/**
 * A handle to one term of an {@link Election}, for a process that holds the lock on behalf of workers in other
 * processes. No call affects a later term, and two handles to the same term are equal. Thread-safe, and never blocks.
 * Later versions may add methods.
 */
public interface ActiveTerm {

    long fencingToken();

    /** Whether a hand-over has begun, or the term is over. */
    boolean isHandingOver();

    /**
     * The id of the worker that was last {@linkplain #assign assigned} to this term, possibly before this process
     * restarted; empty if there is none.
     */
    String worker();

    /**
     * Records which worker does the work of this term, and saves its id with the lease. A hand-over that waits for the
     * worker (see {@link #extendValidity}) then expects the worker to resign. A worker that has not resigned by the end of
     * that wait may still be running, so the next holder waits for {@code lockDelay}.
     *
     * @param worker up to 64 letters, digits, hyphens and underscores
     * @throws IllegalArgumentException for any other name
     */
    void assign(String worker);

    /** Grants validity to the worker and returns it, like {@link Election#promise()}. Zero if the term is over. */
    Duration promise();

    /** The remaining validity that has been granted to the application so far. */
    Duration promisedFor();

    /**
     * Whether the application may have been granted validity in this term, and so may have begun to work. False only if
     * it is certain that none was granted, even by an earlier process whose term this one has resumed.
     */
    default boolean hasGrantedValidity() {
        return true;
    }

    /**
     * Grants validity to a worker that is still stopping. Unlike {@link #promise}, it also extends the validity during
     * a hand-over, up to the hand-over timeout. Returns the remaining validity. During a hand-over, the validity is not
     * extended in these cases:
     *
     * <ul>
     *   <li>The granted validity has already expired.
     *   <li>The hand-over's {@link ElectionEvent.Reason} is none of {@code RESIGNED}, {@code HANDED_OVER} and
     *       {@code FEWER_HOLDERS}, or the application has been unhealthy during the hand-over.
     *   <li>The election is stopping, or an {@link Election.Condition} is not met.
     *   <li>For a shard: the pod has not renewed its roster entry in Redis for a whole lease.
     * </ul>
     */
    Duration extendValidity();

    /** How long the hand-over has lasted; zero if none has begun. */
    Duration handOverDuration();

    /**
     * Keeps a hand-over from releasing the lock for one lease duration from now, so that the worker (the process that
     * does this term's work) has time to stop. The granted validity is not enough for that, because one step of the
     * work may block for longer. The reservation is saved with the lease, but does not outlast the hand-over timeout.
     * It has no effect in the cases in which {@link #extendValidity} does not extend the validity.
     */
    void reserveForWorker();

    /**
     * Cancels {@link #reserveForWorker}, so that a hand-over no longer waits for the worker. Call it when the worker
     * has stopped.
     */
    void cancelWorkerReservation();

    /**
     * How much longer a hand-over would wait for the worker because of {@link #reserveForWorker}; zero if there is no
     * reservation.
     */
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

    /**
     * Ends the term because its worker has exited without resigning, so that its replacement gets a greater fencing
     * token. The release does not wait for the worker's validity, but it does wait for any validity that {@link
     * Election#promise} has granted. This process is the successor, unless a hand-over is already in progress. The next
     * term begins after {@code lockDelay}.
     */
    void restartAfterCrash();
}
