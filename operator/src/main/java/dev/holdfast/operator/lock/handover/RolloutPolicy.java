package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.HandoverCause.ROLLOUT;
import static dev.holdfast.operator.lock.handover.HandoverCause.UNREADY;

import dev.holdfast.contract.ConditionMessage.Flag;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLockSpec.Exposure;
import dev.holdfast.crds.DistributedLockSpec.ReadinessGate;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import java.time.Instant;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The rules of {@link HandoverCause#ROLLOUT}: moves a lock from a pod of an old revision to a pod of the newest
 * revision of the same workload. {@link RolloutHolderEvictor} evicts a holder with the start policy {@code WhenHeld}
 * that ignores the request.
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
     * Whether a new pod should get the lock before the old holder terminates. With a readiness gate, the new pod is
     * Ready only as holder, so the rollout could not complete otherwise. With a Service, an early hand-over moves the
     * traffic only once, while both pods still run. Under holdfast-run, the new program starts only with the lock, so
     * only then does a broken revision show.
     */
    private static boolean needsHandoverBeforeOldPodStops(Succession succession, RankedPod pod) {
        Exposure exposure = succession.spec().exposure();
        return LockHolders.runsUnderHoldfastRun(succession.pods().lockName(), pod.pod())
                || exposure.readinessGate() != ReadinessGate.Off
                || exposure.service() != null;
    }

    /**
     * Whether the hand-over should wait because the holder has a worker and the new pod has none yet, so the new pod may be
     * hanging. A rollout with a readiness gate does not wait, because it needs the hand-over to complete.
     */
    private static boolean shouldWaitForNewPodToRequestLock(Succession succession, RankedPod pod, RankedPod holder) {
        String lock = succession.pods().lockName();
        return succession.spec().exposure().readinessGate() == ReadinessGate.Off
                && LockHolders.conditionMessage(lock, holder.pod()).has(Flag.ASKING)
                && LockHolders.conditionMessage(lock, pod.pod()).has(Flag.NEVER_ASKED);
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
     * revision could pass the lock back and forth while that pod fails to take it.
     *
     * <p>Earlier hand-over requests for other causes do not exclude a pod. They stay on pods that keep running, and may
     * name an earlier StatefulSet pod of the same name. A request is also ignored if the pod has since held the lock
     * and lost it for being unready. Such a pod only waits for its {@link Succession#podFailureBackoffEnd}, so that the rollout
     * can finish.
     */
    @Override
    public boolean isExcludedAsSuccessor(Succession succession, HeldLease heldLease, RankedPod pod) {
        String lock = succession.pods().lockName();
        long unreadyTermToken = HandoverCause.lastResignRequest(lock, pod.pod())
                .map(ResignRequest::token)
                .filter(token ->
                        HandoverCause.recordedCause(lock, pod.pod(), token).equals(Optional.of(UNREADY)))
                .orElse(0L);
        return succession.pods().livePods().stream()
                .anyMatch(other -> HandoverCause.lastResignRequest(lock, other)
                        .filter(request ->
                                request.successor().equals(pod.name()) && request.token() != heldLease.token())
                        .filter(request -> request.token() >= unreadyTermToken)
                        .filter(request -> HandoverCause.recordedCause(lock, other, request.token())
                                        .orElse(ROLLOUT)
                                == ROLLOUT)
                        .isPresent());
    }

    /**
     * A rollout requests its hand-over despite a user's request or harm to the holder, because the rollout could not
     * finish if the holder kept the lock.
     */
    @Override
    public boolean handsOverDespiteUserRequestOrHarmToHolder() {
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
