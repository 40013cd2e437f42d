package dev.holdfast.operator.lock.handover;

import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import java.time.Instant;
import java.util.stream.Stream;

/** The rules of {@link HandoverCause#CORDON}: moves a lock off a cordoned Kubernetes node, before a drain evicts the holder. */
final class CordonPolicy implements HandoverPolicy {

    @Override
    public boolean isBetterThanHolder(Succession succession, RankedPod pod, RankedPod holder) {
        return holder.isCordoned() && !pod.isCordoned();
    }

    @Override
    public Stream<Instant> handoverDelayEndTimes(Succession succession, HeldLease heldLease, RankedPod pod) {
        return endTimesOfDelayAfterCordonChange(succession);
    }

    /**
     * For each pod of the lock, the end of the short delay before hand-overs that follows the last cordon or uncordon
     * of its Kubernetes node.
     */
    static Stream<Instant> endTimesOfDelayAfterCordonChange(Succession succession) {
        return succession.rankedPods().stream().map(pod -> pod.cordon().handoverAllowedAt());
    }

    @Override
    public boolean needsWorkloadRevisions(Succession succession, RankedPod holder) {
        return holder.isCordoned();
    }

    /**
     * A hand-over off a cordoned node ignores the backoff of a successor that has failed before, because the drain must
     * finish. The backoff applies only if that failure moved the lock to a cordoned node, because the lock would
     * otherwise move back and forth between the two pods.
     */
    @Override
    public boolean mustFailedPodWaitForBackoff(PodFailure failure) {
        return failure.wasReplacedByCordonedPod();
    }
}
