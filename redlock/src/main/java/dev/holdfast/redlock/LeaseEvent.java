package dev.holdfast.redlock;

import java.time.Duration;

/** A change of a lease, reported to its holder. */
public sealed interface LeaseEvent {

    /**
     * A renewal has failed, and less than half of the lease is left. Unless a renewal succeeds, the lease ends after
     * {@code validFor}.
     */
    record AtRisk(Duration validFor) implements LeaseEvent {}

    /** The lease was at risk, and has been renewed again. */
    record Recovered(Duration validFor) implements LeaseEvent {}

    /**
     * {@code maxHold} has passed, so the holder should release the lease. It is no longer renewed, unless a hand-over
     * begins.
     */
    record Overdue(Duration validFor) implements LeaseEvent {}

    /** The lease has ended. This is always the last event. */
    record Ended(Ending ending) implements LeaseEvent {}

    /** Why a lease has ended. */
    enum Ending {
        /** The holder released the lease. */
        RELEASED,
        /** No quorum renewed the lease in time, or the engine was closed. */
        LOST,
        /** The holder did not release the lease after {@code maxHold}, so it expired. */
        OVERDUE
    }
}
