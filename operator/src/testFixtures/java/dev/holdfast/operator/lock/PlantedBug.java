package dev.holdfast.operator.lock;

/** A bug that a {@link TrafficSimulation} adds to the operator, to show that its schedules and invariants find it. */
enum PlantedBug {
    NONE,
    /** The reads that should confirm a decision return the cached objects. */
    READS_FROM_CACHE,
    /** A broken watch of any resource stops routing, and costs the Lease. */
    WAITS_FOR_ALL_WATCHES,
    /** Only a pod that reports gets traffic. */
    NO_ROUTE_BY_REDIS,
    /** A holder of an exposed lock is marked as unreachable if the cache lacks its report. */
    MARKS_SILENT_HOLDER
}
