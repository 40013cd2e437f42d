package dev.holdfast.operator.leader;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.access.NamespaceNodeSets;
import dev.holdfast.operator.access.Quarantines;
import dev.holdfast.operator.access.TenantDirectory;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.Poller;
import dev.holdfast.operator.leader.Faults.FaultyResource;
import dev.holdfast.operator.lock.EndpointSync;
import dev.holdfast.operator.lock.LockReconciler;
import dev.holdfast.operator.lock.pods.PodStates;
import dev.holdfast.operator.nodeset.DedicatedNodeSetCreator;
import dev.holdfast.operator.nodeset.NodeSetReconciler;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.redis.LockAdmin;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.PermitReleasingClient;
import dev.holdfast.operator.trimming.TrimmingFactory;
import dev.holdfast.operator.watches.WatchTracker;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.ListOptionsBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.Operator;
import io.javaoperatorsdk.operator.api.monitoring.Metrics;
import io.javaoperatorsdk.operator.api.reconciler.Reconciler;
import io.javaoperatorsdk.operator.processing.Controller;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The controllers for DistributedLocks and RedisNodeSets, with their informer caches and periodic tasks. Each campaign
 * for leadership creates a new instance. A standby fills the caches, but does not reconcile.
 */
public final class ReconcileLoops implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(ReconcileLoops.class);

    private static final int HTTP_FORBIDDEN = 403;
    private static final int MAX_CONCURRENT_RECONCILIATIONS = 32;
    private static final Duration TERMINATION_TIMEOUT = Duration.ofSeconds(4);
    private static final Duration CACHE_POLL_INTERVAL = Duration.ofMillis(100);

    /** How long all pages of one kind may take together. The SDK's two minutes allow only a few slow pages. */
    private static final Duration CACHE_SYNC_TIMEOUT = Duration.ofMinutes(15);

    public final ReconcileThreads reconcileThreads =
            new ReconcileThreads(MAX_CONCURRENT_RECONCILIATIONS, this::awaitCachesForRouting);
    final WatchTracker watchTracker = new WatchTracker(System::nanoTime);
    public final NamespaceNodeSets namespaceNodeSets;
    public final LockReconciler lockReconciler;
    public final NodeSetReconciler nodeSetReconciler;

    /** Completes with the cause when an informer has stopped permanently. The loops must then be recreated. */
    public final CompletableFuture<Throwable> informerFailure = new CompletableFuture<>();

    private final KubernetesClient client;
    private final Set<String> forbiddenNamespaces;
    private final NodeSetSettings settings;
    private final Operator sdkOperator;
    private final SharedSets sharedSets;
    private final RefusedWorkloads refusedWorkloads;
    private final Poller refusedWorkloadsPoller;
    private final Controller<DistributedLock> lockController;
    private final Controller<RedisNodeSet> nodeSetController;
    private final AtomicBoolean isClosed = new AtomicBoolean();
    private volatile boolean areCachesFilled;

    /**
     * Creates the loops without starting them. Calls the API server to find the namespaces whose locks the operator may
     * not read, and skips those. Otherwise one deleted namespace would stop the operator for all others.
     *
     * @param clientBuilder builds a separate client for these loops, so that only their watches are tracked
     * @param watchedNamespaces the namespaces of locks; empty for all
     * @param dedicatedNodeSetSpec the spec of the node set for a namespace that requests its own Redis nodes
     */
    public ReconcileLoops(
            KubernetesClientBuilder clientBuilder,
            NodeClient nodes,
            Set<String> watchedNamespaces,
            NodeSetSettings settings,
            Map<String, Object> dedicatedNodeSetSpec,
            Metrics metrics) {
        this.client = clientBuilder
                .withHttpClientFactory(TrimmingFactory.reportingTo(watchTracker))
                .build();
        this.forbiddenNamespaces =
                watchedNamespaces.stream().filter(it -> !canListLocks(it)).collect(Collectors.toSet());
        Set<String> served = readableNamespaces(watchedNamespaces);
        this.settings = settings;
        Clock wallClock = Clock.systemUTC();
        NodeClient permitReleasingClient = new PermitReleasingClient(nodes, reconcileThreads);
        this.namespaceNodeSets = new NamespaceNodeSets(
                permitReleasingClient,
                reconcileThreads,
                new Quarantines(client, settings, new InjectedPodSource(), wallClock),
                System::nanoTime);
        this.sdkOperator = new Operator(overrides -> overrides
                .withKubernetesClient(client)
                .withCloseClientOnStop(false)
                .withUseSSAToPatchPrimaryResource(true)
                .withExecutorService(reconcileThreads.executor)
                .withCacheSyncTimeout(CACHE_SYNC_TIMEOUT)
                .withReconciliationTerminationTimeout(TERMINATION_TIMEOUT)
                // The default handler exits the process, which would take the webhook down too.
                .withInformerStoppedHandler(
                        (_, cause) -> Optional.ofNullable(cause).ifPresent(informerFailure::complete))
                .withMetrics(metrics));
        this.sharedSets = new SharedSets(client, nodes, settings.clusterName());
        this.nodeSetReconciler = new NodeSetReconciler(
                client,
                permitReleasingClient,
                sharedSets,
                directoryContext -> new TenantDirectory(
                        directoryContext, permitReleasingClient, namespaceNodeSets, wallClock, settings),
                wallClock,
                watchTracker::areCurrent,
                settings);
        this.lockReconciler = new LockReconciler(
                client,
                wallClock,
                System::nanoTime,
                watchTracker,
                settings,
                namespaceNodeSets::getOrCreateLogicalSet,
                namespaceNodeSets::ensureLeaseBoundCovers,
                new DedicatedNodeSetCreator(client, dedicatedNodeSetSpec),
                new LockAdmin(permitReleasingClient, nodeSetReconciler::credentials),
                sharedSets);
        this.lockController = register(lockReconciler, served);
        this.nodeSetController =
                register(nodeSetReconciler, served.isEmpty() ? served : settings.watchedNamespaces(served));
        this.refusedWorkloads = new RefusedWorkloads(client, served, lockReconciler::cachedPods, System::nanoTime);
        this.refusedWorkloadsPoller =
                new Poller("refused-pods", RefusedWorkloads.POLL_INTERVAL, refusedWorkloads::poll);
    }

    private Stream<DistributedLock> cachedLocks() {
        return lockController.getEventSourceManager().getControllerEventSource().list();
    }

    private Stream<RedisNodeSet> cachedNodeSets() {
        return nodeSetController
                .getEventSourceManager()
                .getControllerEventSource()
                .list();
    }

    private final class InjectedPodSource implements Quarantines.ActivePods {
        @Override
        public Stream<Pod> listCached() {
            return lockReconciler.cachedPods().filter(pod -> !PodStates.isTerminated(pod));
        }

        @Override
        public long cacheOutageCount() {
            return watchTracker.recoveredOutageCount();
        }

        @Override
        public Stream<Pod> listFromApiServer(String namespace) {
            return client
                    .pods()
                    .inNamespace(namespace)
                    .withLabel(PodContract.INJECT_LABEL, "true")
                    .list()
                    .getItems()
                    .stream()
                    .filter(pod -> !PodStates.isTerminated(pod));
        }
    }

    private boolean canListLocks(String namespace) {
        try {
            client.resources(DistributedLock.class)
                    .inNamespace(namespace)
                    .list(new ListOptionsBuilder().withLimit(1L).build());
            return true;
        } catch (KubernetesClientException e) {
            if (e.getCode() == HTTP_FORBIDDEN) {
                return false;
            }
            throw e;
        }
    }

    private Set<String> readableNamespaces(Set<String> watchedNamespaces) {
        forbiddenNamespaces.forEach(namespace -> log.atWarn()
                .addKeyValue("namespace", namespace)
                .log("the operator has no right to read the locks of this namespace and skips it until it has;"
                        + " if the namespace was deleted, create it and upgrade the chart's release, or remove it"
                        + " from watchNamespaces"));
        Set<String> served = watchedNamespaces.stream()
                .filter(it -> !forbiddenNamespaces.contains(it))
                .collect(Collectors.toSet());
        if (served.isEmpty() && !watchedNamespaces.isEmpty()) {
            throw new IllegalStateException(
                    "the operator has no right to read the locks of any namespace in watchNamespaces");
        }
        return served;
    }

    /** Whether a skipped namespace has become readable, so that the loops should be recreated to include it. */
    boolean hasNewlyReadableNamespace() {
        try {
            return forbiddenNamespaces.stream().anyMatch(this::canListLocks);
        } catch (KubernetesClientException _) {
            return false; // Unknown until the API server responds.
        }
    }

    private <T extends HasMetadata> Controller<T> register(Reconciler<T> reconciler, Set<String> namespaces) {
        return (Controller<T>) sdkOperator.register(reconciler, overrides -> {
            if (!namespaces.isEmpty()) {
                overrides.settingNamespaces(namespaces);
            }
        });
    }

    /** Starts the informers, and blocks until their caches are filled. Throws if the API server rejects a request. */
    public void fillCaches() {
        lockController.start(false);
        nodeSetController.start(false);
        areCachesFilled = true;
    }

    /**
     * Whether all informer caches are filled and up to date. While this is false, the replica does not act on the
     * cached state of pods. It still points Services and labels at the lock holders if
     * {@link #areCachesForRoutingCurrent} is true.
     */
    public boolean areAllCachesCurrent() {
        return areCachesForRoutingCurrent() && watchTracker.areCurrent();
    }

    /**
     * Whether the caches that are needed to point Services at the lock holders are up to date. If not, the replica
     * writes nothing.
     */
    public boolean areCachesForRoutingCurrent() {
        return areCachesFilled && !isClosed.get() && watchTracker.areWatchesForRoutingCurrent();
    }

    private boolean awaitCachesForRouting() {
        try {
            while (!isClosed.get() && !areCachesForRoutingCurrent()) {
                Thread.sleep(CACHE_POLL_INTERVAL);
            }
            return !isClosed.get();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** Starts reconciling. The events that have been queued since {@link #fillCaches} are processed first. */
    public void startReconciling() {
        nodeSetController.startEventProcessing();
        lockController.startEventProcessing();
    }

    /** Fills the caches and starts reconciling at once, without a leader election. */
    public void start() {
        fillCaches();
        startReconciling();
    }

    /**
     * Whether the lock has live pods, and all of them use the default node set (the cluster's Redis) for this lock.
     * Reads the pod cache, so it works on a standby too.
     */
    public boolean hasPodsOnClusterNodeSet(String namespace, String lock) {
        return lockReconciler.hasPodsAndAllUseClusterNodeSet(namespace, lock);
    }

    /**
     * Returns an error message if pods still use the cluster's Redis of a Holdfast installation in another namespace.
     * Call it after {@link #fillCaches}.
     */
    public Optional<String> conflictWithPreviousInstallation() {
        return PreviousInstallation.findConflict(
                settings.operatorNamespace(),
                nodeSetController
                        .getEventSourceManager()
                        .getControllerEventSource()
                        .list(),
                new InjectedPodSource().listCached());
    }

    /**
     * Returns any live pod with a sidecar, unless a node set has the condition {@code Configured}. Operators before
     * format 7 remove that condition, so it tells a deleted {@code InstallationRecord} from one that never existed. Call
     * it after {@link #fillCaches}.
     */
    public Optional<Pod> findPodUnlessRecentOperatorHasRun() {
        boolean hasRun = cachedNodeSets()
                .filter(set -> set.getStatus() != null)
                .anyMatch(set -> Conditions.find(set.getStatus().conditions(), "Configured")
                        .isPresent());
        return hasRun ? Optional.empty() : new InjectedPodSource().listCached().findAny();
    }

    /**
     * Creates the task that updates the holders' Services and labels while the operator has no active leader. Requires
     * filled caches.
     */
    public EndpointSync newEndpointSync() {
        return new EndpointSync(lockController, lockReconciler);
    }

    /**
     * Lets this standby replica measure how long restarted Redis nodes have been in quarantine, so that it can end
     * their quarantines sooner if it becomes the leader. If {@code mayLeaderBeDown} is false, it stops measuring
     * instead. Call it periodically on a standby. It needs no informer caches, and blocks on network calls.
     */
    public void timeQuarantinesIfLeaderMayBeDown(boolean mayLeaderBeDown) {
        RedisNodeSet cluster = mayLeaderBeDown && settings.clusterNodeSetSpec().isPresent()
                ? client.resources(RedisNodeSet.class)
                        .inNamespace(settings.operatorNamespace())
                        .withName(PodContract.CLUSTER_NODE_SET)
                        .get()
                : null;
        Optional.ofNullable(cluster)
                .filter(ReconcileLoops::isManagedAndBootstrapped)
                .ifPresentOrElse(
                        nodeSetReconciler::timeQuarantinesAsStandbyReplica,
                        nodeSetReconciler::pauseTimingQuarantinesAsStandbyReplica);
    }

    /** Whether the status of the cluster's Redis reports no quorum. Call it after {@link #fillCaches}. */
    public boolean clusterRedisLacksQuorum() {
        return clusterSetWithoutQuorum().isPresent();
    }

    /**
     * Whether this replica cannot reach the Ready pods of the cluster's Redis; see {@link RedisIsolationDetector}. Call it
     * after {@link #fillCaches}.
     */
    boolean isIsolatedFromRedis() {
        return clusterSetWithoutQuorum()
                .filter(set -> RedisIsolationDetector.indicatesIsolation(
                        set.getStatus(),
                        nodeSetController
                                .getEventSourceManager()
                                .getEventSourceFor(Pod.class)
                                .getSecondaryResources(set)))
                .isPresent();
    }

    private Optional<RedisNodeSet> clusterSetWithoutQuorum() {
        return nodeSetController
                .getEventSourceManager()
                .getControllerEventSource()
                .get(new ResourceID(PodContract.CLUSTER_NODE_SET, settings.operatorNamespace()))
                .filter(ReconcileLoops::isManagedAndBootstrapped)
                .filter(set -> set.getStatus().voting() < set.getStatus().quorum());
    }

    private static boolean isManagedAndBootstrapped(RedisNodeSet set) {
        return set.getSpec().external() == null && NodeBootstrap.isBootstrapped(set);
    }

    /** Starts the periodic tasks of the leader. Later calls do nothing. */
    void startLeaderPollers() {
        refusedWorkloadsPoller.start();
    }

    public Stream<FaultyResource> locksNotReady() {
        return Faults.locksNotReady(cachedLocks(), cachedNodeSets(), settings.operatorNamespace());
    }

    public Stream<FaultyResource> locksWithOnlyPendingPods() {
        return Faults.locksWithOnlyPendingPods(cachedLocks(), lockReconciler.cachedPods());
    }

    public Stream<FaultyResource> setsNotReady() {
        return Faults.setsNotReady(cachedNodeSets(), Instant.now());
    }

    public Stream<FaultyResource> setsWithRefusedConfiguration() {
        return Faults.setsWithRefusedConfiguration(cachedNodeSets());
    }

    public Stream<FaultyResource> refusedWorkloads() {
        return refusedWorkloads.list();
    }

    /** Creates or updates the RedisNodeSet of the cluster's Redis. Only the leader calls this. */
    public void applyClusterNodeSet() {
        nodeSetReconciler.applyClusterNodeSet();
    }

    @Override
    public void close() {
        if (isClosed.getAndSet(true)) {
            return; // The SDK's threads have already stopped.
        }
        refusedWorkloadsPoller.close();
        lockController.stop();
        nodeSetController.stop();
        sdkOperator.stop(); // Waits for the running reconciliations.
        nodeSetReconciler.stopTimingQuarantinesAsStandbyReplica();
        sharedSets.close();
        namespaceNodeSets.stop();
        // The client stays open, because the background monitoring of quarantined Redis nodes may outlive these loops
        // and still use it. Its idle connections and threads shut down by themselves.
    }
}
