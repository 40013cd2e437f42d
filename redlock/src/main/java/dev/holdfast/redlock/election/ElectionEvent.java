package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Acquisition.Holder;
import java.time.Duration;
import java.util.Optional;

/** An event of an election, as one process sees it. */
public sealed interface ElectionEvent {

    /** This process has acquired the lock, and leads now. */
    record Acquired(long fencingToken) implements ElectionEvent {}

    /**
     * A renewal has failed, and less than half of the lease is left. Unless a renewal succeeds, the lease expires after
     * {@code validFor}.
     */
    record AtRisk(long fencingToken, Duration validFor) implements ElectionEvent {}

    /** Renewals succeed again after {@link AtRisk}. */
    record Recovered(long fencingToken, Duration validFor) implements ElectionEvent {}

    /**
     * This process has begun a hand-over. It leads until the granted validity has expired, and then {@link Lost}
     * follows.
     *
     * @param promised the remaining validity that has been granted to the application
     */
    record HandingOver(long fencingToken, Reason reason, Duration promised) implements ElectionEvent {}

    /**
     * This process no longer leads. The event is delivered before another process takes over, unless this process or a
     * listener was frozen or too slow.
     */
    record Lost(long fencingToken, Reason reason) implements ElectionEvent {}

    /** The lock's holder has changed: another process leads now, or none does if {@code holder} is empty. */
    record HolderChanged(Optional<Holder> holder) implements ElectionEvent {}

    /**
     * The quorum is lost: too few Redis nodes can vote. {@code refusal} lists the nodes that cannot, such as
     * unreachable or quarantined ones, each with its reason.
     */
    record NoQuorum(Acquisition.NoQuorum refusal) implements ElectionEvent {}

    /** Enough Redis nodes can vote again after {@link NoQuorum}. */
    record QuorumRegained() implements ElectionEvent {}

    /** Why leadership ended. */
    enum Reason {
        /** A caller resigned, or requested a hand-over without naming a successor. */
        RESIGNED,
        /** A caller requested a hand-over to a named successor, or a shard was moved. */
        HANDED_OVER,
        /** The term has lasted for {@code maxHold}. */
        MAX_HOLD,
        /** The lock's number of holders was reduced, which removed this process's slot. */
        FEWER_HOLDERS,
        /** The application is unhealthy or is not running. */
        UNHEALTHY,
        /**
         * This process has lost a prerequisite lock. A process with several locks acquires them in a fixed order, and
         * may hold each one only while it holds all earlier ones.
         */
        OUT_OF_ORDER,
        /** The election was stopped or closed. */
        STOPPED,
        /** The lease ended before its release, usually because no quorum renewed it in time. */
        LOST
    }
}
