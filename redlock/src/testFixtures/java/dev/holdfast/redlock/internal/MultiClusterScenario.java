package dev.holdfast.redlock.internal;

/**
 * A simulation scenario for two clusters that share external Redis nodes. Where their settings differ, cluster a is the
 * misconfigured one.
 */
enum MultiClusterScenario {
    /** Both have the same settings, and only the usual faults. */
    ALIKE,
    /** A whole cluster is cut off or lost, with its node, and returns. */
    OUTAGES,
    /** One cluster lists only itself, or one more that never appears. The servers are the same. */
    OTHER_CLUSTERS,
    /** Clusters are removed and added while the processes run, in each process at another time. */
    CLUSTERS_CHANGE,
    /** One cluster has the endpoints in another order. */
    OTHER_ORDER,
    /** One cluster has a maxLeaseDuration that is shorter than the leases of the other. */
    OTHER_MAX_LEASE,
    /** One cluster lists only some of the nodes, or more than the other. */
    OTHER_NUMBER;

    /** Whether the clusters differ in a setting that a running process cannot change. */
    boolean isMisconfiguration() {
        return this == OTHER_ORDER || this == OTHER_MAX_LEASE || this == OTHER_NUMBER;
    }
}
