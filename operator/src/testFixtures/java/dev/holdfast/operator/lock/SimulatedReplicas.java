package dev.holdfast.operator.lock;

import dev.holdfast.operator.lock.FaultSchedule.Kind;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The operator's two replicas and their Lease, as in {@code LeaderElection}, {@code InterimReconciler} and {@code RedisIsolationDetector}. Times are in seconds. */
final class SimulatedReplicas {

    static final List<String> NAMES = List.of("replica-a", "replica-b");

    private static final int LEASE_DURATION = 15;

    /** A standby sweeps when the Lease has not been renewed for this time, and during its first seconds as the leader. */
    private static final int LEASE_STALE_SECONDS = 3;

    private static final int WARM_UP_SECONDS = 15;

    /** A leader that cannot route gives up the Lease after 30 to 60 s. */
    private static final int CACHE_TIMEOUT = 60;

    private static final int ISOLATION_GRACE = 60;
    private static final int STAND_DOWN_SECONDS = 6;

    /** A replica's loops. It loses them, with all that they remember, when it gives up the Lease. */
    private record ReplicaLoops(SimulatedCaches caches, SimulatedReconciler reconciler) {}

    private final SimulatedWorld world;
    private final TrafficInvariants invariants;
    private final Map<String, ReplicaLoops> running = new HashMap<>();
    private final Map<String, Integer> campaignsAt = new HashMap<>();
    private final Set<String> haveResigned = new HashSet<>();
    private String leader = "";
    private int renewedAt = -LEASE_DURATION;
    private int electedAt;
    private int couldRouteAt;
    private int hadQuorumAt;
    private boolean hasMarker;

    SimulatedReplicas(SimulatedWorld world, TrafficInvariants invariants) {
        this.world = world;
        this.invariants = invariants;
    }

    /** The replica that the Lease names, or named last. */
    String leader() {
        return leader;
    }

    void step() {
        NAMES.forEach(this::step);
    }

    private void step(String replica) {
        if (world.faults().has(replica, Kind.LOST_REPLICA)) {
            running.remove(replica);
            haveResigned.remove(replica);
            return;
        }
        ReplicaLoops loops = running.get(replica);
        if (loops == null) {
            start(replica);
            return;
        }
        if (loops.caches.deliverEvents()) {
            loops.reconciler.onEvent();
        }
        int now = world.now();
        if (now - renewedAt >= LEASE_DURATION) {
            world.logEvent(replica + " leads");
            leader = replica;
            renewedAt = now - 1;
            electedAt = now;
            hasMarker = false;
            couldRouteAt = now;
            hadQuorumAt = now;
        }
        boolean leads = leader.equals(replica) && renewedAt == now - 1;
        if (leads ? now - electedAt < WARM_UP_SECONDS : now - renewedAt >= LEASE_STALE_SECONDS) {
            loops.reconciler.syncEndpoints();
        }
        if (leads) {
            stepAsLeader(replica, loops);
        }
    }

    /** New loops must list every resource. */
    private void start(String replica) {
        if (!world.faults().has(replica, Kind.BROKEN_WATCH) && world.now() >= campaignsAt.getOrDefault(replica, 0)) {
            SimulatedCaches caches = new SimulatedCaches(world, replica);
            running.put(replica, new ReplicaLoops(caches, new SimulatedReconciler(world, replica, caches, invariants)));
        }
    }

    private void stepAsLeader(String replica, ReplicaLoops loops) {
        int now = world.now();
        renewedAt = now;
        loops.reconciler.stepAsLeader();
        if (loops.caches.watchTracker.areCurrent() && loops.reconciler.hasQuorum()) {
            hasMarker = true;
        }
        invariants.onLeader(new TrafficInvariants.LeaderCapabilities(
                loops.caches.isPodWatchCurrent,
                !world.faults().has(replica, Kind.BROKEN_WATCH),
                hasMarker,
                !world.faults().has(replica, Kind.REPLICA_WITHOUT_REDIS)));
        if (loops.caches.canRoute()) {
            couldRouteAt = now;
        }
        if (loops.reconciler.hasQuorum()) {
            hadQuorumAt = now;
            haveResigned.remove(replica);
        }
        if (now - couldRouteAt >= CACHE_TIMEOUT
                || (now - hadQuorumAt >= ISOLATION_GRACE && haveResigned.add(replica))) {
            world.logEvent(replica + " gives up the Lease");
            running.remove(replica);
            campaignsAt.put(replica, now + STAND_DOWN_SECONDS);
            renewedAt = now - LEASE_DURATION + 1;
        }
    }
}
