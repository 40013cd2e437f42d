package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.DeletionErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.LeaseExpiryWait;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.ResourceCounter;
import dev.holdfast.operator.api.SpecChangeFilter;
import dev.holdfast.operator.lock.handover.HandoverRequester;
import dev.holdfast.operator.lock.migration.NodeSetMigration;
import dev.holdfast.operator.lock.migration.NodeSetSelector;
import dev.holdfast.operator.lock.migration.ShardMigration;
import dev.holdfast.operator.lock.pause.PauseController;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.lock.routing.Routing;
import dev.holdfast.operator.lock.routing.TrafficRouter;
import dev.holdfast.operator.lock.status.LockStatusWriter;
import dev.holdfast.operator.lock.status.OutageTimers;
import dev.holdfast.operator.nodeset.DedicatedNodeSetCreator;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.redis.LockAdmin;
import dev.holdfast.operator.watches.WatchTracker;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.config.informer.Informer;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.ControllerConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.api.reconciler.MaxReconciliationInterval;
import io.javaoperatorsdk.operator.api.reconciler.Reconciler;
import io.javaoperatorsdk.operator.api.reconciler.UpdateControl;
import io.javaoperatorsdk.operator.processing.event.source.EventSource;
import io.javaoperatorsdk.operator.processing.retry.GradualRetry;
import java.time.Clock;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * Reconciles DistributedLocks: creates the objects that a lock needs in its namespace, and reports which pods hold it.
 * Sidecars acquire and release locks without the operator. {@link LockReconciliation} has the steps.
 */
@ControllerConfiguration(
        name = "distributedlock",
        // Resync periodically: the cache may show the desired status while the API server has a different one, and no
        // event would correct that.
        maxReconciliationInterval = @MaxReconciliationInterval(interval = 2, timeUnit = TimeUnit.MINUTES),
        generationAwareEventProcessing = false,
        informer =
                @Informer(onUpdateFilter = SpecChangeFilter.class, informerListLimit = ManagedResources.LIST_PAGE_SIZE))
@GradualRetry(maxAttempts = -1, initialInterval = 500, maxInterval = 30_000)
public final class LockReconciler implements Reconciler<DistributedLock> {

    private final LockEventSources eventSources;
    private final ResourceCounter<DistributedLock> locksWhoseHolderHasNoLiveWorker;
    private final LockReconciliation.Dependencies dependencies;
    private final WatchTracker watchTracker;

    /**
     * Creates the reconciler, which serves all locks and is called from many threads.
     *
     * @param wallClock for the timestamps in a status
     * @param nanoClock monotonic, in nanoseconds
     * @param watchTracker tracks which caches are current
     * @param nodeSetSettings the settings of the node sets
     * @param clusterRedisNodesLookup returns the Redis nodes that a namespace uses in the cluster-wide node set; may block
     * @param extendQuarantine makes the quarantine of restarted Redis nodes long enough for the leases of both the old
     *     and the new Secret of a lock. It is called before the Secret changes, with the uid of the namespace's logical
     *     set in the cluster-wide node set; may block
     * @param dedicatedNodeSetCreator creates the node set of a namespace that requests its own Redis nodes
     * @param lockAdmin sets pause markers on the Redis nodes, and reads the holders from them
     * @param sharedSets provides the state of a lock in other clusters
     */
    public LockReconciler(
            KubernetesClient client,
            Clock wallClock,
            LongSupplier nanoClock,
            WatchTracker watchTracker,
            NodeSetSettings nodeSetSettings,
            Function<String, NodeSetResolution> clusterRedisNodesLookup,
            BiConsumer<String, List<Secret>> extendQuarantine,
            DedicatedNodeSetCreator dedicatedNodeSetCreator,
            LockAdmin lockAdmin,
            SharedSets sharedSets) {
        this.watchTracker = watchTracker;
        LiveReads reads = new LiveReads(client);
        EventRecorder events = new EventRecorder(client, wallClock);
        PodPatches patches = new PodPatches(client, wallClock);
        NodeSetSelector choice = new NodeSetSelector(
                client,
                nodeSetSettings,
                clusterRedisNodesLookup,
                sharedSets,
                new NodeSetMigration(new LeaseExpiryWait(nanoClock, watchTracker::recoveredOutageCount)));
        this.eventSources =
                new LockEventSources(client, wallClock, nanoClock, nodeSetSettings, choice, sharedSets, lockAdmin);
        this.locksWhoseHolderHasNoLiveWorker = new ResourceCounter<>(eventSources::hasHolderWithoutLiveWorker);
        this.dependencies = new LockReconciliation.Dependencies(
                wallClock,
                choice,
                sharedSets,
                new ShardMigration(new LeaseExpiryWait(nanoClock, watchTracker::recoveredOutageCount)),
                new PauseController(lockAdmin, patches, nanoClock),
                lockAdmin,
                nodeSetSettings,
                eventSources.claimVerifier,
                eventSources.terminatedPodLeases,
                new LockResourceApplier(dedicatedNodeSetCreator, patches, extendQuarantine),
                new HandoverRequester(
                        client, reads, patches, events, eventSources.cordonedNodes::cordonStateOf, wallClock),
                new TrafficRouter(reads, nanoClock),
                new VolumeRefresher(patches, wallClock),
                new OutageTimers(nanoClock),
                new LockStatusWriter(client, events, wallClock),
                new WaitingPodNotifier(
                        (pod, message) -> events.normal(
                                pod, WaitingPodNotifier.EVENT_REASON, Long.toString(wallClock.millis()), message),
                        nanoClock));
    }

    /** Whether the lock's status says that a change of its Redis nodes, mode or shard count is pending. */
    public static boolean isChangingNodeSetModeOrShardCount(DistributedLock lock) {
        return lock.getStatus() != null
                && lock.getStatus().conditions().stream()
                        .anyMatch(it -> ShardMigration.MIGRATION_REASONS.contains(it.getReason()));
    }

    /**
     * The number of locks with a holder whose workers have all exited or stopped polling. It is 0 on a standby replica
     * of the operator.
     */
    public int countLocksWhoseHolderHasNoLiveWorker() {
        return locksWhoseHolderHasNoLiveWorker.count();
    }

    /** The number of pods that name a lock but run without their sidecar. */
    public int countPodsWithoutSidecar() {
        return Math.toIntExact(eventSources
                .cachedPods()
                .filter(pod -> !PodReports.locksOf(pod).isEmpty() && PodStates.isRunningWithoutLiveSidecar(pod))
                .count());
    }

    @Override
    public UpdateControl<DistributedLock> reconcile(DistributedLock lock, Context<DistributedLock> context) {
        // The gauge gets the cache here instead of in the constructor, because it cannot be read before it has started.
        locksWhoseHolderHasNoLiveWorker.setSource(context.getPrimaryCache()::list);
        UpdateControl<DistributedLock> done = UpdateControl.noUpdate();
        LockReconciliation steps = new LockReconciliation(dependencies, lock, context);
        return DeletionErrors.runIgnoringDeletion(
                context.getClient(),
                lock,
                () -> watchTracker.areCurrent()
                        ? steps.run(eventSources.nodeSetCache())
                                .map(done::rescheduleAfter)
                                .orElse(done)
                        : done.rescheduleAfter(steps.runWithStaleCaches(eventSources.nodeSetCache())));
    }

    /**
     * Runs only the part of a reconciliation that points the lock's Service and holder label at the holders. It differs
     * from a full reconciliation in two ways:
     *
     * <ul>
     *   <li>A lock without a holder keeps its last endpoint. A full reconciliation removes that endpoint after a short
     *       wait for the next holder. That wait is timed by the lock's status, which this method does not write.
     *   <li>It does not read Redis. A pod that gets traffic only because Redis once showed it as the holder therefore
     *       keeps that traffic.
     * </ul>
     */
    void syncEndpoints(DistributedLock lock, Context<DistributedLock> context) {
        LockHolders holders = ClaimVerifier.applyRedisCheckResultsFromStatus(
                lock, LockHolders.of(lock.getMetadata().getName(), context.getSecondaryResources(Pod.class)));
        ApplyErrors errors = new ApplyErrors();
        dependencies.resourceApplier().markStaleClaimantsAsNotHolding(holders, errors);
        if (!holders.leases().isEmpty()) {
            Routing routing = Routing.decide(
                    lock.getSpec(), holders, Set.of(), dependencies.wallClock().instant());
            dependencies
                    .resourceApplier()
                    .updateEndpointsAndLabels(lock, holders, routing.trafficTargets(), errors, context);
        }
    }

    @Override
    public List<EventSource<?, DistributedLock>> prepareEventSources(EventSourceContext<DistributedLock> context) {
        return Stream.concat(
                        dependencies.resourceApplier().eventSources(context).stream(),
                        eventSources.prepare(context).stream())
                .toList();
    }

    /** The cached pods that have a sidecar injected; none until the cache has synced. Thread-safe. */
    public Stream<Pod> cachedPods() {
        return eventSources.cachedPods();
    }

    /**
     * Whether a lock of this name has pods, and the webhook assigned the cluster's Redis to all of them. The lock need
     * not exist. Reads only the cache, so it returns false until the cache has synced. Thread-safe.
     */
    public boolean hasPodsAndAllUseClusterNodeSet(String namespace, String lock) {
        List<Pod> living =
                LockHolders.of(lock, eventSources.podsOf(namespace, lock)).livePods();
        String note = lock + '=' + PodContract.CLUSTER_NODE_SET;
        return !living.isEmpty()
                && living.stream()
                        .map(pod ->
                                pod.getMetadata().getAnnotations().getOrDefault(PodContract.NODE_SETS_ANNOTATION, ""))
                        .allMatch(notes -> List.of(notes.split(",", -1)).contains(note));
    }
}
