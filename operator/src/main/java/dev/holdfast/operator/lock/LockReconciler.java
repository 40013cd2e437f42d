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
import dev.holdfast.operator.lock.handover.Handover;
import dev.holdfast.operator.lock.pods.LiveReads;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.lock.pods.PodPatches;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.OwnNodeSet;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.redis.NodeBars;
import dev.holdfast.operator.watches.Watches;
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
 * Reconciles DistributedLockAdapter: creates the objects that a lock needs in its namespace, and reports which pods hold it.
 * Sidecars acquire and release locks without the operator. {@link LockReconciliation} has the steps.
 */
@ControllerConfiguration(
        name = "distributedlock",
        // Resync periodically: the cache may show the desired status while the API server has a different one, and no
        // event would correct that.
        maxReconciliationInterval = @MaxReconciliationInterval(interval = 2, timeUnit = TimeUnit.MINUTES),
        generationAwareEventProcessing = false,
        informer = @Informer(onUpdateFilter = SpecChangeFilter.class, informerListLimit = ManagedResources.PAGE_SIZE))
@GradualRetry(maxAttempts = -1, initialInterval = 500, maxInterval = 30_000)
public final class LockReconciler implements Reconciler<DistributedLock> {

    private final LockEventSources sources;
    private final ResourceCounter<DistributedLock> withoutWorker;
    private final ResourceCounter<DistributedLock> runWithoutLock =
            new ResourceCounter<>(DegradedCondition::showsPodsWithoutLock);
    private final LockReconciliation.Tools tools;
    private final Watches watches;

    /**
     * Creates the reconciler, which serves all locks and is called from many threads.
     *
     * @param wallClock for the timestamps in a status
     * @param nanoClock monotonic, in nanoseconds
     * @param watches tracks which caches are current
     * @param nodeSets the settings of the node sets
     * @param clusterNodes returns a namespace's nodes on the cluster's Redis; may block
     * @param cover called before a lock's Secret changes, with the uid of its logical set on the cluster's Redis and
     *     the old and new Secret, to make the set's quarantine long enough for both; may block
     * @param ownNodeSet creates the node set of a namespace that requests its own Redis nodes
     * @param bars sets pause markers on the Redis nodes, and reads the holders from them
     * @param sharedSets provides the state of a lock in other clusters
     */
    public LockReconciler(
            KubernetesClient client,
            Clock wallClock,
            LongSupplier nanoClock,
            Watches watches,
            NodeSetSettings nodeSets,
            Function<String, LockNodes> clusterNodes,
            BiConsumer<String, List<Secret>> cover,
            OwnNodeSet ownNodeSet,
            NodeBars bars,
            SharedSets sharedSets) {
        this.watches = watches;
        LiveReads reads = new LiveReads(client);
        EventRecorder events = new EventRecorder(client, wallClock);
        PodPatches patches = new PodPatches(client, wallClock);
        NodeSetChoice choice = new NodeSetChoice(
                client,
                nodeSets,
                clusterNodes,
                sharedSets,
                new NodeSetMigration(new LeaseExpiryWait(nanoClock, watches::outages)));
        this.sources = new LockEventSources(client, wallClock, nanoClock, nodeSets, choice, sharedSets, bars);
        this.withoutWorker = new ResourceCounter<>(sources::hasHolderWithoutWorker);
        this.tools = new LockReconciliation.Tools(
                wallClock,
                choice,
                sharedSets,
                new ShardMigration(new LeaseExpiryWait(nanoClock, watches::outages)),
                new Suspension(bars, patches, nanoClock),
                bars,
                nodeSets,
                sources.claims,
                sources.ended,
                new LockObjects(ownNodeSet, patches, cover, nodeSets.sidecarImage()),
                new Handover(client, reads, patches, events, sources.cordoned::of, wallClock),
                new Traffic(reads, nanoClock),
                new PodNudges(patches, wallClock),
                new OutageTimers(nanoClock),
                new LockStatus(client, events, wallClock),
                new WaitingPods(
                        (pod, message) ->
                                events.normal(pod, WaitingPods.REASON, Long.toString(wallClock.millis()), message),
                        nanoClock));
    }

    /** Whether the lock's status says that it waits for old leases to expire, before it changes its nodes, mode or shards. */
    public static boolean isMigrating(DistributedLock lock) {
        return lock.getStatus() != null
                && lock.getStatus().conditions().stream()
                        .anyMatch(it -> ShardMigration.MIGRATING.contains(it.getReason()));
    }

    /**
     * The number of locks with a holder whose workers have all exited or stopped polling. It is 0 on a standby replica
     * of the operator.
     */
    public int locksWithoutWorker() {
        return withoutWorker.count();
    }

    /**
     * The number of locks with a {@code WhenHeld} pod that runs without holding the lock. It is 0 on a standby replica
     * of the operator.
     */
    public int locksWithUnguardedPods() {
        return runWithoutLock.count();
    }

    /** The number of pods that name a lock but run without their sidecar. */
    public int podsWithoutSidecar() {
        return Math.toIntExact(sources.pods()
                .filter(pod -> !LockHolders.locksOf(pod).isEmpty() && LockHolders.lacksSidecar(pod))
                .count());
    }

    @Override
    public UpdateControl<DistributedLock> reconcile(DistributedLock lock, Context<DistributedLock> context) {
        // The gauges get the cache here instead of in the constructor, because it cannot be read before it has started.
        withoutWorker.setSource(context.getPrimaryCache()::list);
        runWithoutLock.setSource(context.getPrimaryCache()::list);
        UpdateControl<DistributedLock> done = UpdateControl.noUpdate();
        LockReconciliation steps = new LockReconciliation(tools, lock, context);
        return DeletionErrors.runIgnoringDeletion(
                context.getClient(),
                lock,
                () -> watches.areCurrent()
                        ? steps.run(sources.nodeSets())
                                .map(done::rescheduleAfter)
                                .orElse(done)
                        : done.rescheduleAfter(steps.routeOnly(sources.nodeSets())));
    }

    /**
     * Runs only the part of a reconciliation that points the Service and the labels at the holders. A lock without a
     * holder keeps its last endpoint, because only the status records how long it has had none. This method does not
     * read Redis, so it preserves the routes that the leader derived from Redis.
     */
    void showHolders(DistributedLock lock, Context<DistributedLock> context) {
        LockHolders holders = ClaimCheck.asRecorded(
                lock, LockHolders.of(lock.getMetadata().getName(), context.getSecondaryResources(Pod.class)));
        ApplyErrors errors = new ApplyErrors();
        tools.objects().withdrawClaims(holders, errors);
        if (!holders.holds().isEmpty()) {
            Routing routing = Routing.decide(
                    lock.getSpec(), holders, Set.of(), tools.wallClock().instant());
            tools.objects().expose(lock, holders, routing.targets(), errors, context);
        }
    }

    @Override
    public List<EventSource<?, DistributedLock>> prepareEventSources(EventSourceContext<DistributedLock> context) {
        return Stream.concat(tools.objects().eventSources(context).stream(), sources.prepare(context).stream())
                .toList();
    }

    /** The cached pods that have a sidecar injected; none until the cache has synced. Thread-safe. */
    public Stream<Pod> cachedPods() {
        return sources.pods();
    }

    /**
     * Whether a lock of this name has pods, and the webhook assigned the cluster's Redis to all of them. The lock need
     * not exist. Reads only the cache, so it returns false until the cache has synced. Thread-safe.
     */
    public boolean hasPodsOnClusterRedis(String namespace, String lock) {
        List<Pod> living = LockHolders.of(lock, sources.podsOf(namespace, lock)).living();
        String note = lock + '=' + PodContract.CLUSTER_NODE_SET;
        return !living.isEmpty()
                && living.stream()
                        .map(pod ->
                                pod.getMetadata().getAnnotations().getOrDefault(PodContract.NODE_SETS_ANNOTATION, ""))
                        .allMatch(notes -> List.of(notes.split(",", -1)).contains(note));
    }
}
