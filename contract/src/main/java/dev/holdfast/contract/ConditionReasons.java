package dev.holdfast.contract;

/** The values of the {@code reason} field in a pod's {@linkplain PodContract#conditionType condition for a lock}. */
public final class ConditionReasons {

    /** The pod holds the lock. This is the only reason that goes with the status {@code True}. */
    public static final String HELD = "Held";

    /** The pod is a standby, and would acquire the lock if it were free. */
    public static final String CAMPAIGNING = "Campaigning";

    /** There is no quorum: too many Redis nodes are unreachable, or are quarantined after a possible data loss. */
    public static final String NO_QUORUM = "NoQuorum";

    /** The pod neither holds the lock nor campaigns for it. */
    public static final String NOT_HELD = "NotHeld";

    /** The pod does not campaign, because the lock has {@code spec.suspend}. */
    public static final String SUSPENDED = "Suspended";

    /** The pod no longer holds the lock, but its condition still said {@link #HELD}, so the operator overwrote it. */
    public static final String SUPERSEDED = "Superseded";

    /** The lock has mode Mutex, so the pod acquires its keys on demand. */
    public static final String ON_DEMAND = "OnDemand";

    /** As {@link #ON_DEMAND}, but the pod's calls have long been waiting or timing out on one lease of a key. */
    public static final String KEY_STUCK = "KeyStuck";

    private ConditionReasons() {}
}
