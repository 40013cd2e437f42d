package dev.holdfast.operator.lock;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.lock.FaultSchedule.Kind;
import dev.holdfast.operator.watches.OfflineWatch;
import dev.holdfast.operator.watches.WatchTracker;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Map;

/**
 * The simulated informer caches of one operator replica, from their initial list on. The real {@link WatchTracker} decides
 * whether they are up to date.
 */
final class SimulatedCaches {

    /** In seconds. A watch is renewed after a random time between the two. */
    private static final int MIN_WATCH_TIMEOUT = 30;

    private static final int MAX_WATCH_TIMEOUT = 40;

    final WatchTracker watchTracker;
    DistributedLock lock;
    List<Pod> pods;
    long podsVersion;

    /** Whether the watch of pods has delivered its events in the last second. */
    boolean isPodWatchCurrent = true;

    /** The Operator SDK also puts the replica's own writes into this cache. */
    Map<String, Boolean> endpoints;

    private final SimulatedWorld world;
    private final String replica;
    private final List<Informer> informers;

    private final class Informer {
        private final String resource;
        private final OfflineWatch watch;
        private int renewAt;
        private boolean isOnBadServer = true;

        Informer(String resource) {
            this.resource = resource;
            this.watch = new OfflineWatch(watchTracker, resource);
        }

        /** The fault hits the server that the watch is on. Each renewal then picks one of two servers. */
        boolean delivers() {
            boolean hasBadServer = world.faults().has(replica, Kind.STALE_WATCH, resource);
            if (world.now() >= renewAt) {
                renewAt = world.now() + world.random().nextInt(MIN_WATCH_TIMEOUT, MAX_WATCH_TIMEOUT + 1);
                isOnBadServer = world.random().nextBoolean();
                if (hasBadServer && resource.equals("pods")) {
                    world.logEvent(replica + " watches pods on the " + (isOnBadServer ? "bad" : "good") + " server");
                }
            }
            isOnBadServer |= !hasBadServer;
            if (world.faults().has(replica, Kind.BROKEN_WATCH, resource)) {
                return false;
            }
            watch.pong();
            return !(hasBadServer && isOnBadServer);
        }
    }

    SimulatedCaches(SimulatedWorld world, String replica) {
        this.world = world;
        this.replica = replica;
        this.watchTracker = new WatchTracker(world.time()::nanos);
        this.informers =
                FaultSchedule.WATCHED_RESOURCES.stream().map(Informer::new).toList();
        this.lock = world.api().lock();
        this.pods = world.api().pods();
        this.podsVersion = world.api().podsVersion();
        this.endpoints = world.api().endpoints();
    }

    boolean canRoute() {
        return world.bug() == PlantedBug.WAITS_FOR_ALL_WATCHES
                ? watchTracker.areCurrent()
                : watchTracker.areWatchesForRoutingCurrent();
    }

    /** Delivers the events of the watches that work. Returns whether one starts a reconciliation, which a new status does not. */
    boolean deliverEvents() {
        SimulatedApi api = world.api();
        boolean hasEvent = false;
        isPodWatchCurrent = false;
        for (Informer informer : informers) {
            switch (informer.delivers() ? informer.resource : "") {
                case "distributedlocks" -> lock = api.lock();
                case "pods" -> {
                    hasEvent |= podsVersion != api.podsVersion();
                    podsVersion = api.podsVersion();
                    pods = api.pods();
                    isPodWatchCurrent = true;
                }
                case "endpointslices" -> {
                    hasEvent |= !endpoints.equals(api.endpoints());
                    endpoints = api.endpoints();
                }
                default -> {}
            }
        }
        return hasEvent;
    }
}
