package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.internal.election.ActiveTerm;

/**
 * The state of one term with respect to its worker. Only {@link WorkerCoordinator} and its {@link AssignmentPolicy} change it.
 * All times are nanoseconds on the clock of {@link WorkerHost#now}. The phase changes as follows:
 *
 * <pre>
 * from                   event                                                to
 * (none)                 a term begins                                        UNASSIGNED
 * (none)                 a term is resumed with a saved worker                ASSIGNED
 * (none)                 a term is resumed without a saved worker             WORKER_UNKNOWN
 * UNASSIGNED             a worker that wants a term polls                     ASSIGNED
 * WORKER_UNKNOWN         a worker polls with the term's token                 ASSIGNED
 * WORKER_UNKNOWN         the validity ends, and the pod has had a worker      EXPIRED
 * WORKER_UNKNOWN         the validity ends, and the pod has had no worker     UNASSIGNED
 * ASSIGNED               the validity ends                                    UNRESPONSIVE
 * UNRESPONSIVE           a lease has passed since the last poll, or work ends EXPIRED
 * ASSIGNED, EXPIRED      a worker that appeared after a first crash polls     ENDED; with WhenHeld, ASSIGNED
 * UNRESPONSIVE, EXPIRED  WhenHeld: the worker polls, or later another one     ASSIGNED
 * EXPIRED                another worker or pod waits; for a shard, at once    ENDED
 * UNASSIGNED             all workers have gone, and another pod waits         ENDED
 * any                    the worker resigns                                   ENDED
 * </pre>
 */
final class TermAssignment {

    /** Marks a time or a sequence number as not set. It is greater than every real value. */
    static final long NEVER = Long.MAX_VALUE;

    /**
     * The value of {@link #highestWorkerSequenceNumberAtDisconnect} while workers keep crashing. Only a worker with a
     * higher sequence number may replace the crashed one, so this value excludes all new workers.
     */
    static final long SEQUENCE_THAT_BLOCKS_REPLACEMENT_WORKERS = NEVER - 1;

    enum Phase {
        /** The term has not been assigned to any worker yet. */
        UNASSIGNED,
        /**
         * The term was resumed from a previous sidecar process, which may have granted validity but saved no worker id.
         */
        WORKER_UNKNOWN,
        /** A worker has the term, and its validity has not ended. */
        ASSIGNED,
        /**
         * The worker has not polled before its validity ended. No other worker gets the term yet, because the worker
         * may just be busy with a long blocking call.
         */
        UNRESPONSIVE,
        /**
         * The worker has exited, or has not polled for too long, so the term is no longer reserved for it. The pod
         * still holds the lock. For a Leader lock, it normally keeps it until another worker or pod wants it.
         */
        EXPIRED,
        /** The term is being handed over or released, and no worker can get it. */
        ENDED
    }

    final ActiveTerm term;
    Phase phase = Phase.UNASSIGNED;
    long validUntilNanos;

    /**
     * Until when the term is reserved for its worker, even if the worker stops polling. That is one lease duration
     * after the worker's last poll, or earlier if its work is known to have stopped.
     */
    long reservedForWorkerUntilNanos;

    long assignedAtNanos;

    /** When the worker's next poll is due. After that, the worker is overdue. */
    long pollDueAtNanos = NEVER;

    /**
     * Identifies the workers that may replace this term's worker after it has disconnected; {@link #NEVER} while that
     * worker has not disconnected. Workers are numbered in order of appearance, and this is the newest worker's number
     * at the time of the disconnect. Only a worker with a higher number, such as the restarted process, counts as a
     * replacement.
     */
    long highestWorkerSequenceNumberAtDisconnect = NEVER;

    /**
     * The deadline of the hand-over when it began, without any extra time that the worker gets to stop its work;
     * {@link #NEVER} if no hand-over has begun.
     */
    long originalHandOverDeadlineNanos = NEVER;

    long nextCheckForStandbyPodAtNanos;

    /** Whether the term has no worker, and the last check found no other pod that could take over. */
    boolean foundNoStandbyPod;

    TermAssignment(ActiveTerm term) {
        this.term = term;
    }

    boolean belongsTo(String worker) {
        return term.worker().equals(worker);
    }

    /** Whether the term has a worker that has not disconnected, and no hand-over has begun. */
    boolean hasActiveWorker() {
        return hasWorker() && highestWorkerSequenceNumberAtDisconnect == NEVER && !term.isHandingOver();
    }

    boolean hasWorker() {
        return mayHaveUnexpiredValidity() || phase == Phase.UNRESPONSIVE;
    }

    long expiresAtNanos() {
        return Math.max(validUntilNanos, reservedForWorkerUntilNanos);
    }

    void endWorkerReservation(long now) {
        reservedForWorkerUntilNanos = Math.min(reservedForWorkerUntilNanos, now);
        term.cancelWorkerReservation();
    }

    /** Whether a worker may still have validity for this term. */
    boolean mayHaveUnexpiredValidity() {
        return phase == Phase.ASSIGNED || phase == Phase.WORKER_UNKNOWN;
    }
}
