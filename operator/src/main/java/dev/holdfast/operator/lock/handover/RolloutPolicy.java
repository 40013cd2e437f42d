package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.HandoverCause.ROLLOUT;
import static dev.holdfast.operator.lock.handover.HandoverCause.UNREADY;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import dev.holdfast.operator.lock.pods.PodReports;
import java.time.Instant;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The rules of {@link HandoverCause#ROLLOUT}: moves a lock from a pod of an old revision to a pod of the newest
 * revision of the same workload.
 */
final class RolloutPolicy implements HandoverPolicy {

    @Override
    public boolean isBetterThanHolder(Succession succession, RankedPod pod, RankedPod holder) {
        return needsHandoverBeforeOldPodStops(succession, pod)
                && !shouldWaitForNewPodToRequestLock(succession, pod, holder)
                && holder.hasOutdatedRevision()
                && !pod.hasOutdatedRevision()
                && pod.workloadUid().equals(holder.workloadUid())
                && (holder.isCordoned() || !pod.isCordoned());
    }

    /**
     * Whether a new pod should get the lock before the old holder terminates. This is true in three cases:
     *
     * <ul>
     *   <li>The lock has a readiness gate. The new pod is Ready only as holder, so the rollout could not complete
     *       otherwise.
     *   <li>The lock has a Service. An early hand-over moves the traffic only once, while both pods still run.
     *   <li>The new pod runs its program under holdfast-run. The program starts only when the pod gets the lock, so a
     *       broken revision goes unnoticed until then.
     * </ul>
     */
    private static boolean needsHandoverBeforeOldPodStops(Succession succession, RankedPod pod) {
        Exposure exposure = succession.spec().exposure();
        return PodReports.runsUnderHoldfastRun(succession.pods().lockName(), pod.pod())
                || exposure.readinessGate() != ReadinessGate.Disabled
                || exposure.service() != null;
    }

    /**
     * Whether a rollout should delay its hand-over because the holder's application is requesting the lock, while the
     * new pod's application has never requested it and so may be hanging. Always false for a lock with a readiness
     * gate, because its rollout cannot complete without the hand-over.
     */
    private static boolean shouldWaitForNewPodToRequestLock(Succession succession, RankedPod pod, RankedPod holder) {
        String lock = succession.pods().lockName();
        return succession.spec().exposure().readinessGate() == ReadinessGate.Disabled
                && PodReports.conditionMessage(lock, holder.pod()).has(Flag.ASKING)
                && PodReports.conditionMessage(lock, pod.pod()).has(Flag.NEVER_ASKED);
    }

    @Override
    public Stream<Instant> handoverDelayEndTimes(Succession succession, HeldLease heldLease, RankedPod pod) {
        return Stream.empty();
    }

    @Override
    public boolean needsWorkloadRevisions(Succession succession, RankedPod holder) {
        return succession.rankedPods().stream().anyMatch(pod -> needsHandoverBeforeOldPodStops(succession, pod));
    }

    /**
     * Excludes a pod that the rollout has already named as successor for an earlier term. Otherwise two pods of the old
     * revision could pass the lock back and forth while the new pod fails to take it.
     *
     * <p>A hand-over request stays in an annotation of the former holder, so this method searches all live pods for an
     * earlier request that names the given pod. It skips two kinds of requests:
     *
     * <ul>
     *   <li>A request with a recorded cause other than a rollout. It may be old, and refer to an earlier StatefulSet
     *       pod of the same name.
     *   <li>A request after which the given pod did hold the lock, until it was asked to hand over for being unready.
     *       Such a pod may be named again after {@link Succession#podFailureBackoffEnd}, so that the rollout can
     *       finish.
     * </ul>
     */
    @Override
    public boolean isExcludedAsSuccessor(Succession succession, long token, RankedPod pod) {
        String lock = succession.pods().lockName();
        long unreadyTermToken = HandoverCause.lastResignRequest(lock, pod.pod())
                .map(ResignRequest::token)
                .filter(earlier ->
                        HandoverCause.recordedCause(lock, pod.pod(), earlier).equals(Optional.of(UNREADY)))
                .orElse(0L);
        return succession.pods().livePods().stream()
                .anyMatch(other -> HandoverCause.lastResignRequest(lock, other)
                        .filter(request -> request.successor().equals(pod.name()) && request.token() != token)
                        .filter(request -> request.token() >= unreadyTermToken)
                        .filter(request -> HandoverCause.recordedCause(lock, other, request.token())
                                        .orElse(ROLLOUT)
                                == ROLLOUT)
                        .isPresent());
    }

    /** Returns true, because a rollout could not finish if a user's request gave the lock to another old pod. */
    @Override
    public boolean handsOverDespiteUserRequest() {
        return true;
    }

    /**
     * A rollout gives a failed successor no backoff, because {@link #isExcludedAsSuccessor} already keeps it from being named
     * again.
     */
    @Override
    public boolean backsOffFailedSuccessors() {
        return false;
    }
}
