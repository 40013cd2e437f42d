package dev.holdfast.e2e;

import static dev.holdfast.e2e.Figure.BEYOND;
import static dev.holdfast.e2e.Figure.GAP;
import static dev.holdfast.e2e.Figure.SERVICE;

import dev.holdfast.e2e.Figure.Limit;

/**
 * The upper limits on downtime that the fault campaign enforces. Each is a sum of documented guarantees and timers, so
 * none depends on the processor. Never raise one because a run exceeds it. A limit that only measurements support is an
 * aim, not a bound.
 *
 * <p>All times are in seconds. The locks have the default lease, and no {@code lockDelay}.
 */
final class GapBounds {

    private static final double LEASE_SECONDS = Workers.LEASE.toSeconds();

    /** The longest validity that a holder can have, by docs/how-it-works.md. */
    private static final double MAX_VALIDITY_SECONDS = LEASE_SECONDS * 0.905 - 0.01;

    /** docs/guarantees.md gives a standby a second to take a lock that has become free. */
    private static final double FAILOVER_SECONDS = 1;

    /** The kubelet looks for ended containers once a second. */
    private static final double KUBELET_PERIOD_SECONDS = 1;

    /** docs/guarantees.md lets a Service follow its lock this much later. */
    private static final double SERVICE_DELAY_SECONDS = 5;

    /** The holder is promised to go on working, so no pause may be as long as a failover. */
    static final Limit UNDISTURBED = GAP.atMost(FAILOVER_SECONDS);

    /** A client resigns when its work has ended, so the lock is free at once. */
    static final Limit RESIGNED = GAP.atMost(FAILOVER_SECONDS);

    /** The application exits without resigning, so its sidecar releases the lock when the kubelet has noticed that. */
    static final Limit EXITED = GAP.atMost(KUBELET_PERIOD_SECONDS + FAILOVER_SECONDS);

    /** As {@link #EXITED}, but the standbys may end too, and nothing limits how long a new pod needs to start. */
    static final Limit EXITED_AND_REPLACED = BEYOND.atMost(KUBELET_PERIOD_SECONDS + FAILOVER_SECONDS);

    /** The sidecar gives no validity beyond a long grace period, so the lock is free when the application is killed. */
    static final Limit KILLED = BEYOND.atMost(FAILOVER_SECONDS);

    /** The pod keeps its lock after one crash, so the restarted application must not wait longer than a standby. */
    static final Limit RESTARTED = BEYOND.atMost(FAILOVER_SECONDS);

    /** The holder may fail just after a renewal, and a standby must then watch for a whole lease. */
    static final Limit EXPIRED = GAP.atMost(LEASE_SECONDS + FAILOVER_SECONDS);

    /** The kubelet gives a sidecar two seconds after it has killed the application, and the sidecar renews meanwhile. */
    static final Limit EXPIRED_AFTER_KILL = GAP.atMost(2 + LEASE_SECONDS + FAILOVER_SECONDS);

    /** docs/guarantees.md promises a lease plus two seconds if a process with a client freezes or crashes. */
    static final Limit WORKER_FAILED = GAP.atMost(LEASE_SECONDS + 2);

    /** The check needs its period and three timeouts of a second each. The last validity is shorter than a lease. */
    static final Limit UNHEALTHY = GAP.atMost(1 + 3 + LEASE_SECONDS);

    /** The Service must follow in time, also if the operator's leader was lost with the holder. */
    static final Limit SERVICE_FOLLOWS = SERVICE.atMost(SERVICE_DELAY_SECONDS);

    /** The probe has a period of a second, and docs/who-holds.md gives the holder 15 s. Then its client resigns. */
    static final Limit UNREADY = GAP.atMost(1 + 15 + FAILOVER_SECONDS + SERVICE_DELAY_SECONDS);

    /** docs/guarantees.md promises a correct Service within 20 s if connections to the API server go silent. */
    static final Limit SILENT_SERVICE = GAP.atMost(20);

    private GapBounds() {}

    /**
     * A validity from before the deletion can outlast a short grace period, and docs/rollouts.md lets the next holder
     * wait for its rest. The kubelet's report usually ends that wait, but nothing limits how late it comes.
     */
    static Limit killedAfter(int graceSeconds) {
        return graceSeconds < MAX_VALIDITY_SECONDS
                ? BEYOND.atMost(MAX_VALIDITY_SECONDS - graceSeconds + FAILOVER_SECONDS)
                : KILLED;
    }
}
