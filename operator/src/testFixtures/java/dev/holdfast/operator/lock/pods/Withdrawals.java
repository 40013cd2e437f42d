package dev.holdfast.operator.lock.pods;

/** What {@link PodPatches} writes into a withdrawn claim, for simulations in other packages. */
public final class Withdrawals {

    public static final String CONTRADICTED = LockHolders.CONTRADICTED;

    private Withdrawals() {}
}
