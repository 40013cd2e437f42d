package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Acquisition.Holder;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/** This process's state in an election, at one instant. */
public sealed interface Leadership {

    /** This process has just started, and does not know yet whether a quorum of Redis nodes is available. */
    record Starting() implements Leadership {}

    /**
     * This process leads.
     *
     * @param slot the index of the lock's slot that it holds, starting at 0
     * @param validFor the validity: how long it is certain to lead, from the instant of the call
     * @param since the wall-clock time at which the term began, for display
     * @param handingOver whether a hand-over is in progress, so that {@code validFor} is no longer extended
     */
    record Leading(long fencingToken, int slot, Duration validFor, Instant since, boolean handingOver)
            implements Leadership {}

    /** Another process leads, or none does yet. If there are several holders, one of them is shown. */
    record Following(Optional<Holder> holder) implements Leadership {}

    /** Too few Redis nodes can vote, so no process can acquire the lock. */
    record NoQuorum(Optional<Holder> holder) implements Leadership {}

    /** This process has stopped campaigning for good. */
    record Stopping() implements Leadership {}
}
