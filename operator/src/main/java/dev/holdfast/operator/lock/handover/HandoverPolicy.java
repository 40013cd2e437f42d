package dev.holdfast.operator.lock.handover;

import dev.holdfast.operator.lock.pods.LockHolders.HeldLease;
import java.time.Instant;
import java.util.stream.Stream;

/**
 * The rules of one {@link HandoverCause}: which pods are better than the holder, and from when they may take over. {@link
 * Succession} adds the rules that all causes share. Implementations are stateless.
 */
sealed interface HandoverPolicy permits UnreadyPolicy, CordonPolicy, RolloutPolicy, PreferencePolicy {

    static HandoverPolicy of(HandoverCause cause) {
        return switch (cause) {
            case UNREADY -> new UnreadyPolicy();
            case CORDON -> new CordonPolicy();
            case ROLLOUT -> new RolloutPolicy();
            case PREFERENCE -> new PreferencePolicy();
        };
    }

    /** Whether this cause favors the pod over the holder. The caller checks that the pod can work. */
    boolean isBetter(Succession succession, RankedPod pod, RankedPod holder);

    /** The end times of this cause's delays. The pod may be named as successor once all of them have passed. */
    Stream<Instant> delayEnds(Succession succession, HeldLease heldLease, RankedPod pod);

    /**
     * Whether the pods' revisions must be read from the API server, because this cause may move the lock from the holder.
     *
     * @param succession a plan in which no pod is outdated
     */
    boolean needsRevisions(Succession succession, RankedPod holder);

    /** Whether a better pod must not be named as successor, even after all delays have passed. */
    default boolean isExcluded(Succession succession, HeldLease heldLease, RankedPod pod) {
        return false;
    }

    /**
     * Whether this cause also applies to a holder that has a pending hand-over request, or that has a {@link RankedPod#whyHandoverIsHarmful}.
     * No cause replaces a pending request that the operator made for a cause that is not mandatory.
     */
    default boolean isMandatory() {
        return false;
    }

    /** Whether a hand-over records a {@link Nomination} on the successor, and waits for the backoff of an earlier one. */
    default boolean tracksNominations() {
        return true;
    }

    /**
     * Whether this cause waits for the backoff of a pod that has failed. Normally it does, because it would otherwise undo the
     * hand-over that took the lock from that pod.
     */
    default boolean waitsForBackoff(PodFailure failure) {
        return true;
    }

    /** Whether a hand-over for this cause records a {@link PodFailure} on the holder. */
    default boolean countsAsHolderFailure(Succession succession, HeldLease heldLease) {
        return false;
    }
}
