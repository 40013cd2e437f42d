package dev.holdfast.e2e;

import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The application that a trial deploys. Its Deployment and its lock share its name, and its pods log the lines from
 * which a {@link Timeline} is parsed.
 */
sealed interface TrialApp permits ScriptApp, ElectorApp {

    String LABEL = "trial";
    String RELEASE_LABEL = "release";

    /** How an application differs from one that ends on SIGTERM and has no limits. */
    enum Trait {
        /** Ignores SIGTERM. */
        IGNORES_SIGTERM,
        /** Has a preStop hook that takes longer than the grace period. */
        SLOW_PRE_STOP,
        /** Has a grace period of 3 s instead of 12 s. */
        SHORT_GRACE,
        GRACE_1,
        GRACE_2,
        GRACE_5,
        GRACE_30,
        /** Its lock checks its health once a second. */
        HEALTH_CHECK,
        /** Has limits for memory and disk, which protect this computer. */
        RESOURCE_LIMITS,
        /** Requests 100m of CPU. Otherwise its pod has only the 10m of its sidecar. */
        CPU_REQUEST,
        /** Has a readiness probe, and serves a caller through its lock's Service. Its gap is that of the responses. */
        SERVES_TRAFFIC,
        /** Requests 800m, and has {@link BusyLoops}. */
        BUSY,
        /** Its sidecar requests 10m, as in an installation that began with an early version. */
        SMALL_SIDECAR_CPU_REQUEST,
        /** Its Mutex lock allows leases of a minute, so its namespace keeps the whole quarantine. */
        FULL_QUARANTINE,
        /** Its lock has a {@code lockDelay} that the bounds do not allow for, so they must catch its slow failover. */
        INJECTED_LOCK_DELAY
    }

    enum Revision {
        FIRST,
        NEXT,
        WITHOUT_IMAGE,
        CRASHING,
        /** Its container runs, but hangs before it campaigns. Only for {@link ElectorApp}. */
        HANGING;

        boolean canStart() {
            return this == FIRST || this == NEXT;
        }
    }

    String name();

    Set<Trait> traits();

    int replicas();

    default String lockDelay() {
        return (traits().contains(Trait.INJECTED_LOCK_DELAY) ? Workers.LEASE.toSeconds() : 0) + "s";
    }

    /** The manifests of its locks, or of its rights for a Lease. */
    String prerequisites();

    /** The victim is a machine that will break. The first pod runs there, and no pod that cannot start does. */
    String deployment(Revision revision, int replicas, Optional<String> victim);

    /** The whole lines that its pods have logged, in any order. */
    List<String> lines(Site site);
}
