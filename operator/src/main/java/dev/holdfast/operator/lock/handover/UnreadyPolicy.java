package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.HandoverCause.UNREADY;

import dev.holdfast.contract.LockFile.IdleUntil;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodStates;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The rules of {@link HandoverCause#UNREADY}: moves a lock with {@code exposure} from a holder whose containers are not ready to
 * a pod whose containers are.
 */
final class UnreadyPolicy implements HandoverPolicy {

    /**
     * How long a holder may be unready before it must hand over, so that a quick restart of its application does not
     * end its term. The successor must have been ready for just as long, so that the lock does not move when all pods
     * start or recover together.
     */
    private static final Duration UNREADY_GRACE_PERIOD = Duration.ofSeconds(15);

    /** A holder that turns unready within this time of the start of its term may be warming up, unless it is crash-looping. */
    private static final Duration MAX_TERM_AGE_TO_TREAT_UNREADY_AS_WARM_UP = Duration.ofMinutes(1);

    /** How long a holder that may be warming up keeps the lock after it has turned unready. */
    private static final Duration UNREADY_WARM_UP_GRACE_PERIOD = Duration.ofMinutes(10);

    @Override
    public boolean isBetterThanHolder(Succession succession, RankedPod pod, RankedPod holder) {
        return holder.unreadySince().isPresent()
                && whyReadinessIsIgnored(succession, holder).isEmpty()
                && !pod.doesProgramRunOnlyWhileHolding(succession.pods().lockName());
    }

    /**
     * Why the holder keeps the lock regardless of its readiness, as a clause for a status message. Empty if readiness
     * counts.
     */
    private static Optional<String> whyReadinessIsIgnored(Succession succession, RankedPod holder) {
        Optional<IdleUntil> idleUntil = succession.spec().idleUntil();
        if (!idleUntil.equals(Optional.of(IdleUntil.Ready))) {
            return Optional.of(idleUntil.isEmpty() ? "the lock has spec.keepIdleHolder" : "the lock has no exposure");
        }
        return holder.doesProgramRunOnlyWhileHolding(succession.pods().lockName())
                ? Optional.of("readiness moves no lock of a pod with WhenHeld or holdfast-run")
                : holder.whyLosingLockWouldBeHarmful();
    }

    @Override
    public Stream<Instant> handoverDelayEndTimes(Succession succession, HeldLease heldLease, RankedPod pod) {
        // Delay a hand-over to a recent former holder. If its readiness probe passes only while it holds the lock, it
        // still looks ready for a while after its term.
        Optional<Instant> staleReadinessEnd = succession
                .recentTerms()
                .lastTermEndIfTurnedReadyAsHolder(pod)
                .map(end -> end.plus(Succession.STABILIZATION_PERIOD));
        return Stream.of(
                        Optional.of(gracePeriodEnd(succession, heldLease, pod)),
                        warmUpEnd(succession, heldLease),
                        staleReadinessEnd)
                .flatMap(Optional::stream);
    }

    /**
     * Returns the time at which the holder will have been unready, and the successor ready, for {@link
     * #UNREADY_GRACE_PERIOD}.
     *
     * <p>The holder's unready time includes the time before its term. A sidecar does not know that its pod is unready,
     * so it may acquire a free lock long after the pod has turned unready. For a holder that has never been ready, the
     * time counts only from the start of its term, because the pod may need the lock to become ready.
     */
    private static Instant gracePeriodEnd(Succession succession, HeldLease heldLease, RankedPod successor) {
        Instant unreadySince = succession
                .holder(heldLease)
                .unreadySince()
                .filter(_ -> !PodStates.wasNeverReady(heldLease.pod()))
                .or(() -> turnedUnreadyInTermAt(succession, heldLease))
                .orElseGet(() -> termStart(succession, heldLease));
        return Collections.max(List.of(unreadySince, successor.readySince())).plus(UNREADY_GRACE_PERIOD);
    }

    /** Until when an unready holder may be warming up. Empty if it did not turn unready early in its term, or is crash-looping. */
    private static Optional<Instant> warmUpEnd(Succession succession, HeldLease heldLease) {
        return turnedUnreadyInTermAt(succession, heldLease)
                .filter(termStart(succession, heldLease).plus(MAX_TERM_AGE_TO_TREAT_UNREADY_AS_WARM_UP)::isAfter)
                .filter(_ -> !succession.holder(heldLease).isCrashLooping())
                .map(since -> since.plus(UNREADY_WARM_UP_GRACE_PERIOD));
    }

    /** When the holder turned unready. Empty if it is ready, or has been unready since before its term. */
    private static Optional<Instant> turnedUnreadyInTermAt(Succession succession, HeldLease heldLease) {
        return succession
                .holder(heldLease)
                .unreadySince()
                .filter(since -> !since.isBefore(termStart(succession, heldLease)));
    }

    /** When the term started. That is earlier than {@link Succession#heldSince} if a restarted sidecar has resumed the lease. */
    private static Instant termStart(Succession succession, HeldLease heldLease) {
        Instant reported = succession.heldSince(heldLease);
        return succession
                .recentTerms()
                .termStart(heldLease)
                .filter(reported::isAfter)
                .orElse(reported);
    }

    @Override
    public boolean needsWorkloadRevisions(Succession succession, RankedPod holder) {
        return false;
    }

    /**
     * Counts the hand-over as a failure of the holder, which gives that pod a backoff, only if it turned unready during
     * its term. A pod that was already unready before its term did not fail because of the lock.
     */
    @Override
    public boolean countsAsHolderFailure(Succession succession, HeldLease heldLease) {
        return turnedUnreadyInTermAt(succession, heldLease).isPresent();
    }

    /**
     * Explains why the lock stays with a holder whose containers are not ready, as a clause for a status message. Empty
     * if the holder is ready or terminating, or if the lock is about to move.
     */
    static Optional<String> whyHolderStays(Succession succession, HeldLease heldLease) {
        RankedPod holder = succession.holder(heldLease);
        if (holder.unreadySince().isEmpty()
                || !succession.leasesToConsiderForHandover().contains(heldLease)) {
            return Optional.empty();
        }
        Optional<String> exemption = whyReadinessIsIgnored(succession, holder);
        if (exemption.isPresent()
                || succession.pendingHandoverRequest(heldLease).isPresent()) {
            return exemption;
        }
        Optional<RankedPod> next = succession
                .successorCandidates(heldLease, UNREADY)
                .min(Comparator.comparing(pod -> succession.earliestHandoverTime(heldLease, pod, UNREADY)));
        if (next.isEmpty()) {
            return Optional.of("no other pod is ready to take over");
        }
        Instant due = succession.earliestHandoverTime(heldLease, next.get(), UNREADY);
        if (!due.isAfter(succession.now()) || due.equals(gracePeriodEnd(succession, heldLease, next.get()))) {
            return Optional.empty();
        }
        if (warmUpEnd(succession, heldLease).equals(Optional.of(due))) {
            return Optional.of("it may be warming up, so it keeps the lock until " + due);
        }
        return Optional.of(next.get().name()
                + " is ready, but has held the lock or failed to take it lately, so the lock stays until " + due);
    }
}
