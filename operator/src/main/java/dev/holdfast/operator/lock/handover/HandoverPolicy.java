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

    /**
     * Whether this policy would rather have the pod hold the lock than the current holder. The caller separately checks
     * that the pod is able to take over.
     */
    boolean isBetterThanHolder(Succession succession, RankedPod pod, RankedPod holder);

    /** The end times of this cause's delays. The pod may be named as successor once all of them have passed. */
    Stream<Instant> handoverDelayEndTimes(Succession succession, HeldLease heldLease, RankedPod pod);

    /**
     * Whether the pods' Deployment or StatefulSet revisions must be read from the API server. They affect the choice of
     * a successor, so they are needed if this policy may move the lock away from the holder.
     *
     * @param succession a preliminary plan, made without revisions
     */
    boolean needsWorkloadRevisions(Succession succession, RankedPod holder);

    /**
     * Whether a better pod must not be named as successor, even after all delays have passed.
     *
     * @param token the fencing token of the term that would end
     */
    default boolean isExcludedAsSuccessor(Succession succession, long token, RankedPod pod) {
        return false;
    }

    /**
     * Whether this hand-over cause is mandatory. The operator requests a hand-over for a mandatory cause even if a user
     * has already requested one.
     *
     * <p>A mandatory cause still does not replace a pending request that the operator has made for a non-mandatory
     * cause.
     */
    default boolean handsOverDespiteUserRequest() {
        return false;
    }

    /**
     * Whether a pod gets a backoff if it is named as successor for this cause but does not take and keep the lock. Each
     * attempt is then recorded on that pod as a {@link Nomination}.
     */
    default boolean backsOffFailedSuccessors() {
        return true;
    }

    /**
     * Whether a pod that has failed before may be named as successor for this cause only after its backoff. That is the
     * default, because the lock would otherwise return at once to the pod that it was just taken from.
     */
    default boolean mustFailedPodWaitForBackoff(PodFailure failure) {
        return true;
    }

    /** Whether a hand-over for this cause records a {@link PodFailure} on the holder. */
    default boolean countsAsHolderFailure(Succession succession, HeldLease heldLease) {
        return false;
    }
}
