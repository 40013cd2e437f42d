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
     * Whether a pod with this earlier failure must wait for its backoff before it takes over from a holder on a
     * cordoned Kubernetes node. Normally it need not, because the drain must finish. The exception is a pod whose own
     * failure made the operator choose a pod on a cordoned node instead. Without the backoff, the lock would move back
     * and forth between those two pods.
     */
    @Override
    public boolean mustFailedPodWaitForBackoff(PodFailure failure) {
        return failure.wasReplacedByCordonedPod();
    }
}
