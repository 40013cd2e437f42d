package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.election.ActiveTerm;

/**
 * Who works under one term. Only {@link Workers} changes it, and all times are readings of its clock.
 *
 * <pre>
 * from               event                                                       to
 * (none)             a term begins                                               VACANT
 * (none)             a term is resumed with its worker, or without one           ASSIGNED, or UNKNOWN
 * VACANT             a worker that wants a term polls                            ASSIGNED
 * UNKNOWN            a worker polls with the term's token                        ASSIGNED
 * UNKNOWN            the validity ends, and the pod has had a worker, or none    EXPIRED, or VACANT
 * ASSIGNED           the validity ends                                           SILENT
 * SILENT             a lease has passed since the last poll, or the work ends    EXPIRED
 * ASSIGNED, EXPIRED  the first worker that appears after a first crash polls     ASSIGNED
 * SILENT, EXPIRED    with WhenHeld: the worker polls, or later another one       ASSIGNED
 * EXPIRED            another worker or pod waits; for a shard, at once           ENDED
 * VACANT             all workers have gone, and another pod waits                ENDED
 * any                the worker resigns                                          ENDED
 * </pre>
 */
final class Assignment {

    static final long NEVER = Long.MAX_VALUE;

    /** For {@link #closedAfter}: no later worker continues the term. */
    static final long ALL = NEVER - 1;

    enum Phase {
        /** No worker has had the term. */
        VACANT,
        /** An earlier sidecar has given out validity, and has saved no worker. */
        UNKNOWN,
        ASSIGNED,
        /** The worker's validity has ended, but a step that blocks it may still run. */
        SILENT,
        /** The worker has lost the term, which lasts until another worker or pod wants the lock. */
        EXPIRED,
        /** The release is under way. */
        ENDED
    }

    final ActiveTerm term;
    Phase phase = Phase.VACANT;
    long validUntil;

    /** A lease after the worker's last poll, or when it has stopped. */
    long keptUntil;

    long assignedAt;

    /** From then on, the worker is overdue. */
    long dueAt = NEVER;

    /** How many workers had appeared when this one closed its connection. */
    long closedAfter = NEVER;

    /** When the hand-over would end if it did not wait for the worker. */
    long handOverEnd = NEVER;

    long nextStandbyCheck;

    /** Whether nobody works, and no other pod could take over at the last check. */
    boolean hasNoStandby;

    Assignment(ActiveTerm term) {
        this.term = term;
    }

    boolean belongsTo(String worker) {
        return term.worker().equals(worker);
    }

    /** Whether a worker that may be alive has the term, and need not give it up. */
    boolean isKept() {
        return hasWorker() && closedAfter == NEVER && !term.isHandingOver();
    }

    boolean hasWorker() {
        return isValid() || phase == Phase.SILENT;
    }

    long expiresAt() {
        return Math.max(validUntil, keptUntil);
    }

    void stopKeeping(long now) {
        keptUntil = Math.min(keptUntil, now);
        term.stopKeeping();
    }

    /** Whether a worker may rely on it. */
    boolean isValid() {
        return phase == Phase.ASSIGNED || phase == Phase.UNKNOWN;
    }
}
