package dev.holdfast.operator.lock.pods;

/**
 * Exposes the text that {@link PodPatches} writes into a pod's condition when it withdraws the pod's claim to a lock,
 * for simulations in other packages.
 */
public final class WithdrawalMessages {

    public static final String CONTRADICTED = LockHolders.CONTRADICTED_BY_REDIS_MESSAGE;

    private WithdrawalMessages() {}
}
