package dev.holdfast.operator.lock.handover;

import static dev.holdfast.operator.lock.handover.Succession.STABILIZATION_PERIOD;

import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import java.time.Instant;
import java.util.stream.Stream;

/**
 * The rules of {@link HandoverCause#PREFERENCE}: moves a lock to a pod with a better rank in {@code spec.prefer}. {@link
 * PreferredCondition} explains the outcome in the lock's status.
 */
final class PreferencePolicy implements HandoverPolicy {

    /**
     * Whether the pod has a better rank in {@code spec.prefer} than the holder. A pod of an old workload revision or on
     * a cordoned Kubernetes node never qualifies, because a rollout or a drain would move the lock away from it again.
     */
    @Override
    public boolean isBetterThanHolder(Succession succession, RankedPod pod, RankedPod holder) {
        return pod.preferenceRank() < holder.preferenceRank() && !pod.hasOutdatedRevision() && !pod.isCordoned();
    }

    /**
     * Delays the hand-over until the pod has been ready, and the holder has held the lock, for {@link
     * Succession#STABILIZATION_PERIOD}. It also waits briefly after any pod's Kubernetes node was cordoned or
     * uncordoned.
     */
    @Override
    public Stream<Instant> handoverDelayEndTimes(Succession succession, HeldLease heldLease, RankedPod pod) {
        return Stream.concat(
                CordonPolicy.endTimesOfDelayAfterCordonChange(succession),
                Stream.of(
                        pod.readySince().plus(STABILIZATION_PERIOD),
                        succession.heldSince(heldLease).plus(STABILIZATION_PERIOD)));
    }

    @Override
    public boolean needsWorkloadRevisions(Succession succession, RankedPod holder) {
        return succession.rankedPods().stream().anyMatch(pod -> pod.preferenceRank() < holder.preferenceRank());
    }
}
