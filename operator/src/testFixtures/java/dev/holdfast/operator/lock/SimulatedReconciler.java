package dev.holdfast.operator.lock;

import static dev.holdfast.operator.lock.SimulatedApi.LOCK;

import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.lock.FaultSchedule.Exposure;
import dev.holdfast.operator.lock.FaultSchedule.Kind;
import dev.holdfast.operator.lock.clusters.CrossClusterStatus;
import dev.holdfast.operator.lock.handover.OfflineHandoverRequester;
import dev.holdfast.operator.lock.handover.Succession;
import dev.holdfast.operator.lock.migration.NodeSetInUse;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.routing.Routing;
import dev.holdfast.operator.lock.routing.TrafficRouter;
import dev.holdfast.operator.lock.status.DegradedCondition;
import dev.holdfast.operator.lock.status.Outage;
import dev.holdfast.operator.lock.status.OutageTimers;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Calls the operator's real decisions in the order of {@link LockReconciliation}, {@link ClaimVerifier} and
 * {@link LockReconciler#syncEndpoints}, and only when the operator would. Change it when their order changes.
 */
final class SimulatedReconciler {

    private static final NodeSetInUse NODES = new NodeSetInUse(new ResourceID("nodes"), "nodes", Optional.empty());
    private static final Duration RESYNC_PERIOD = Duration.ofMinutes(2);
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(10);
    private static final Duration STALE_CACHE_RETRY = Duration.ofSeconds(5);
    private static final Duration ERROR_RETRY = Duration.ofSeconds(1);

    private final SimulatedWorld world;
    private final String replica;
    private final SimulatedCaches caches;
    private final SimulatedWrites writes;
    private final TrafficRouter trafficRouter;
    private final OfflineHandoverRequester handover;
    private final OutageTimers outages;
    private @Nullable ClaimTracker claims;

    /** When the next reconciliation is due, in nanoseconds. */
    private long dueAt;

    /** What the status of the node set says. */
    private boolean hasQuorum = true;

    private long syncedVersion = -1;

    SimulatedReconciler(SimulatedWorld world, String replica, SimulatedCaches caches, TrafficInvariants invariants) {
        this.world = world;
        this.replica = replica;
        this.caches = caches;
        this.writes = new SimulatedWrites(world, replica, caches, invariants);
        SimulatedReads reads = new SimulatedReads(world, replica);
        this.trafficRouter = new TrafficRouter(reads, world.time()::nanos);
        this.handover = new OfflineHandoverRequester(reads, world.time());
        this.outages = new OutageTimers(world.time()::nanos);
    }

    void onEvent() {
        dueAt = 0;
    }

    boolean hasQuorum() {
        return hasQuorum;
    }

    /** One second of the leader's work. */
    void stepAsLeader() {
        if (caches.watchTracker.areCurrent() && hasQuorum != reachesRedis()) {
            hasQuorum = reachesRedis();
            onEvent();
        }
        readRedis();
        if (dueAt > world.time().nanos() || !caches.canRoute()) {
            return;
        }
        dueAt = world.time().nanos() + RESYNC_PERIOD.toNanos();
        try {
            if (caches.watchTracker.areCurrent()) {
                run(caches.lock);
            } else {
                routeOnly(caches.lock);
            }
        } catch (KubernetesClientException _) {
            requeue(ERROR_RETRY);
        }
    }

    private boolean reachesRedis() {
        return !world.faults().has(replica, Kind.REPLICA_WITHOUT_REDIS);
    }

    private void requeue(Duration delay) {
        dueAt = Math.min(dueAt, world.time().nanos() + delay.toNanos());
    }

    private void readRedis() {
        ClaimTracker watch = claims;
        long now = world.time().nanos();
        if (watch != null && watch.expireUnreportedLeasesWithoutRecentRenewal(now)) {
            onEvent();
        }
        if (watch != null && watch.isRedisReadDue(now)) {
            ClaimTracker.ReportSnapshot reportSnapshot = watch.beginRedisRead(now);
            if (reachesRedis() && watch.completeRedisRead(reportSnapshot, world.redis(), now)) {
                onEvent();
            }
        }
    }

    private void run(DistributedLock lock) {
        LockHolders holders = readHolders(lock);
        writes.withdrawClaims(holders);
        TrafficRouter.UnreachableMarker marker = this::mark;
        route(
                lock,
                holders,
                Optional.of(marker).filter(_ -> hasQuorum),
                holders.isHandoverInProgress(lock, world.time().instant()));
        handOverAndWriteStatus(lock, holders);
    }

    private void handOverAndWriteStatus(DistributedLock lock, LockHolders holders) {
        Succession succession = handover.plan(lock, holders);
        handover.request(lock, succession, writes::annotate);
        handover.untilNextStep(succession).ifPresent(this::requeue);

        CrossClusterStatus alone =
                CrossClusterStatus.of(lock, Optional.empty(), Optional.empty(), holders, Optional.empty());
        Optional<Outage> outage = Outage.of(lock.getSpec(), holders, alone, succession::whyUnreadyHolderStays);
        Optional<Duration> grace = outages.remainingGracePeriod(lock, outage);
        grace.ifPresent(this::requeue);
        var degraded = DegradedCondition.of(lock.getSpec(), holders, outage.filter(_ -> grace.isEmpty()));
        if (!writes.writeStatus(lock, holders, hasQuorum, degraded)) {
            requeue(StatusPatch.CACHE_SYNC_DELAY);
        }
        if (!hasQuorum) {
            requeue(POLL_INTERVAL);
        }
    }

    private void routeOnly(DistributedLock lock) {
        LockHolders holders = readHolders(lock);
        writes.withdrawClaims(holders);
        route(lock, holders, Optional.empty(), false);
        handOverAndWriteStatus(lock, holders);
        requeue(STALE_CACHE_RETRY);
    }

    private LockHolders readHolders(DistributedLock lock) {
        LockHolders rest = ClaimVerifier.applyRedisCheckResultsFromStatus(lock, LockHolders.of(LOCK, caches.pods));
        if (claims == null) {
            claims = new ClaimTracker(
                    NODES,
                    DegradedCondition.podsThatStatusListsAsNotReporting(lock),
                    rest.renewingUnreportedHolders(),
                    DegradedCondition.podsThatStatusListsAsNotRenewing(lock),
                    world.time().nanos());
        }
        LockHolders checked = claims.storeReportsAndDropStaleClaims(
                rest, lock.getSpec().leaseDuration(), lock.getSpec().holders());
        return world.bug() == PlantedBug.NO_ROUTE_BY_REDIS
                ? checked.withRedisCheckResults(_ -> false, checked.unreportedHolders(), Set.of())
                : checked;
    }

    private void route(
            DistributedLock lock,
            LockHolders holders,
            Optional<TrafficRouter.UnreachableMarker> marker,
            boolean isHandingOver) {
        trafficRouter
                .routeTrafficAndMarkUnreachablePods(lock, holders, world.time().instant(), marker, (pods, targets) -> {
                    if (isHandingOver && targets.isEmpty()) {
                        requeue(LockHolders.TRAFFIC_RETENTION_DURING_HANDOVER);
                    } else {
                        writes.expose(pods, targets);
                    }
                })
                .ifPresent(this::requeue);
        if (world.bug() == PlantedBug.MARKS_SILENT_HOLDER && world.schedule().exposed() != Exposure.NONE) {
            holders.renewingUnreportedHolders().stream().sorted().forEach(pod -> mark(pod, POLL_INTERVAL));
        }
    }

    private void mark(String pod, Duration ttl) {
        if (reachesRedis()) {
            world.redis().mark(pod, ttl);
        }
    }

    /** One second of a stand-in's work. Like {@link EndpointSync}, it acts only if a pod has changed. */
    void syncEndpoints() {
        if (syncedVersion == caches.podsVersion || !caches.canRoute()) {
            return;
        }
        syncedVersion = caches.podsVersion;
        LockHolders holders =
                ClaimVerifier.applyRedisCheckResultsFromStatus(caches.lock, LockHolders.of(LOCK, caches.pods));
        writes.withdrawClaims(holders);
        if (!holders.leases().isEmpty()) {
            Routing routing = Routing.decide(
                    caches.lock.getSpec(), holders, Set.of(), world.time().instant());
            writes.expose(holders, routing.trafficTargets());
        }
    }
}
