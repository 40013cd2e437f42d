package dev.holdfast.operator;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.Faults.Subject;
import dev.holdfast.operator.access.NamespaceNodeSets;
import dev.holdfast.operator.access.Quarantines;
import dev.holdfast.operator.access.TenantDirectory;
import dev.holdfast.operator.api.Poller;
import dev.holdfast.operator.lock.HolderSweep;
import dev.holdfast.operator.lock.LockReconciler;
import dev.holdfast.operator.lock.pods.LockHolders;
import dev.holdfast.operator.nodeset.NodeSetReconciler;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.OwnNodeSet;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.redis.NodeBars;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.YieldingClient;
import dev.holdfast.operator.trimming.TrimmingFactory;
import dev.holdfast.operator.watches.Watches;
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
 * The controllers for DistributedLockAdapter and RedisNodeSets, with their informer caches and periodic tasks. Each campaign
 * for leadership creates a new instance. A standby fills the caches, but does not reconcile.
 */
final class Reconciliation implements AutoCloseable {

    private static final Logger log = LoggerFactory.getLogger(Reconciliation.class);

    private static final int FORBIDDEN = 403;
    private static final int AT_A_TIME = 32;
    private static final Duration LAST_WORDS = Duration.ofSeconds(4);
    private static final Duration CACHE_POLL = Duration.ofMillis(100);

    final ReconcileThreads threads = new ReconcileThreads(AT_A_TIME, this::awaitRouting);
    final Watches watches = new Watches(System::nanoTime);
    final NamespaceNodeSets namespaces;
    final LockReconciler lockReconciler;
    final NodeSetReconciler setReconciler;

    /** Completes with the cause when an informer has stopped permanently. The loops must then be recreated. */
    final CompletableFuture<Throwable> failure = new CompletableFuture<>();

    private final KubernetesClient client;
    private final Set<String> leftOut;
    private final NodeSetSettings settings;
    private final Operator operator;
    private final SharedSets sharedSets;
    private final Poller rollbackGuard;
    private final RefusedWorkloads refusedWorkloads;
    private final Poller refusalPoller;
    private final Controller<DistributedLock> locks;
    private final Controller<RedisNodeSet> nodeSets;
    private final AtomicBoolean isClosed = new AtomicBoolean();
    private volatile boolean areCachesFilled;

    /**
     * Creates the loops without starting them. Calls the API server to find the namespaces whose locks the operator may
     * not read, and skips those. Otherwise one deleted namespace would stop the operator for all others.
     *
     * @param clients builds a separate client for these loops, so that only their watches are tracked
     * @param watched the namespaces of locks; empty for all
     * @param ownNodeSet the spec of the node set for a namespace that requests its own Redis nodes
     */
    Reconciliation(
            KubernetesClientBuilder clients,
            NodeClient nodes,
            Set<String> watched,
            NodeSetSettings settings,
            Map<String, Object> ownNodeSet,
            Metrics metrics) {
        this.client = clients.withHttpClientFactory(TrimmingFactory.reportingTo(watches))
                .build();
        this.leftOut = watched.stream().filter(it -> !mayRead(it)).collect(Collectors.toSet());
        Set<String> served = served(watched);
        this.settings = settings;
        Clock wallClock = Clock.systemUTC();
        NodeClient patient = new YieldingClient(nodes, threads);
        this.namespaces = new NamespaceNodeSets(
                patient, threads, new Quarantines(client, settings, new LivingPods(), wallClock), System::nanoTime);
        this.operator = new Operator(overrides -> overrides
                .withKubernetesClient(client)
                .withCloseClientOnStop(false)
                .withUseSSAToPatchPrimaryResource(true)
                .withExecutorService(threads.executor)
                .withReconciliationTerminationTimeout(LAST_WORDS)
                // The default handler exits the process, which would take the webhook down too.
                .withInformerStoppedHandler(
                        (_, cause) -> Optional.ofNullable(cause).ifPresent(failure::complete))
                .withMetrics(metrics));
        this.sharedSets = new SharedSets(client, nodes, settings.clusterName());
        this.setReconciler = new NodeSetReconciler(
                client,
                patient,
                sharedSets,
                sources -> new TenantDirectory(sources, patient, namespaces, wallClock, settings),
                wallClock,
                watches::areCurrent,
                settings);
        this.lockReconciler = new LockReconciler(
                client,
                wallClock,
                System::nanoTime,
                watches,
                settings,
                namespaces::provide,
                namespaces::cover,
                new OwnNodeSet(client, ownNodeSet),
                new NodeBars(patient, setReconciler::credentials),
                sharedSets);
        this.locks = register(lockReconciler, served);
        this.nodeSets = register(setReconciler, served.isEmpty() ? served : settings.watched(served));
        this.rollbackGuard = new Poller(
                "rollback-guard",
                Duration.ofSeconds(1),
                new RollbackGuard(client, settings.operatorNamespace(), this::cachedLocks, this::cachedSets));
        this.refusedWorkloads = new RefusedWorkloads(client, served, lockReconciler::cachedPods, System::nanoTime);
        this.refusalPoller = new Poller("refused-pods", RefusedWorkloads.POLL_INTERVAL, refusedWorkloads::poll);
    }

    private Stream<DistributedLock> cachedLocks() {
        return locks.getEventSourceManager().getControllerEventSource().list();
    }

    private Stream<RedisNodeSet> cachedSets() {
        return nodeSets.getEventSourceManager().getControllerEventSource().list();
    }

    private final class LivingPods implements Quarantines.LivingPods {
        @Override
        public Stream<Pod> cached() {
            return lockReconciler.cachedPods().filter(pod -> !LockHolders.isOver(pod));
        }

        @Override
        public long cacheOutages() {
            return watches.outages();
        }

        @Override
        public Stream<Pod> list(String namespace) {
            return client
                    .pods()
                    .inNamespace(namespace)
                    .withLabel(PodContract.INJECT_LABEL, "true")
                    .list()
                    .getItems()
                    .stream()
                    .filter(pod -> !LockHolders.isOver(pod));
        }
    }

    private boolean mayRead(String namespace) {
        try {
            client.resources(DistributedLock.class)
                    .inNamespace(namespace)
                    .list(new ListOptionsBuilder().withLimit(1L).build());
            return true;
        } catch (KubernetesClientException e) {
            if (e.getCode() == FORBIDDEN) {
                return false;
            }
            throw e;
        }
    }

    private Set<String> served(Set<String> watched) {
        leftOut.forEach(namespace -> log.atWarn()
                .addKeyValue("namespace", namespace)
                .log("the operator has no right to read the locks of this namespace and skips it until it has;"
                        + " if the namespace was deleted, create it and upgrade the chart's release, or remove it"
                        + " from watchNamespaces"));
        Set<String> served =
                watched.stream().filter(it -> !leftOut.contains(it)).collect(Collectors.toSet());
        if (served.isEmpty() && !watched.isEmpty()) {
            throw new IllegalStateException(
                    "the operator has no right to read the locks of any namespace in watchNamespaces");
        }
        return served;
    }

    /** Whether a skipped namespace has become readable, so that the loops should be recreated to include it. */
    boolean isOutdated() {
        try {
            return leftOut.stream().anyMatch(this::mayRead);
        } catch (KubernetesClientException _) {
            return false; // Unknown until the API server responds.
        }
    }

    private <T extends HasMetadata> Controller<T> register(Reconciler<T> reconciler, Set<String> namespaces) {
        return (Controller<T>) operator.register(reconciler, overrides -> {
            if (!namespaces.isEmpty()) {
                overrides.settingNamespaces(namespaces);
            }
        });
    }

    /** Starts the informers, and blocks until their caches are filled. Throws if the API server rejects a request. */
    void fillCaches() {
        locks.start(false);
        nodeSets.start(false);
        areCachesFilled = true;
    }

    /**
     * Whether all informer caches are filled and up to date. If not, the replica at most routes traffic to the holders,
     * and draws no conclusions about pods from its caches.
     */
    boolean hasCurrentCaches() {
        return canRoute() && watches.areCurrent();
    }

    /** Whether the caches needed to route traffic to the holders are up to date. If not, the replica writes nothing. */
    boolean canRoute() {
        return areCachesFilled && !isClosed.get() && watches.canRoute();
    }

    private boolean awaitRouting() {
        try {
            while (!isClosed.get() && !canRoute()) {
                Thread.sleep(CACHE_POLL);
            }
            return !isClosed.get();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    /** Starts reconciling, beginning with all events since {@link #fillCaches}. */
    void reconcile() {
        nodeSets.startEventProcessing();
        locks.startEventProcessing();
    }

    /** Fills the caches and starts reconciling at once, without a leader election. */
    void start() {
        fillCaches();
        reconcile();
    }

    /**
     * Whether the lock has live pods, and all of them use the cluster's Redis for it. Reads the pod
     * cache, so it works on a standby too.
     */
    boolean hasPodsOnClusterRedis(String namespace, String lock) {
        return lockReconciler.hasPodsOnClusterRedis(namespace, lock);
    }

    /** See {@link PreviousInstallation#conflict}. Call it after {@link #fillCaches}. */
    Optional<String> conflictWithPreviousInstallation() {
        return PreviousInstallation.conflict(
                settings.operatorNamespace(),
                nodeSets.getEventSourceManager().getControllerEventSource().list(),
                new LivingPods().cached());
    }

    /** Creates the task that updates the holders' Services and labels while no loops run. Requires filled caches. */
    HolderSweep newSweep() {
        return new HolderSweep(locks, lockReconciler);
    }

    /**
     * Tracks quarantines on the cluster's Redis while the leader may be lost, and pauses that tracking otherwise.
     * Call it periodically on a standby. It needs no caches, and blocks on network calls.
     */
    void standBy(boolean mayLeaderBeLost) {
        RedisNodeSet cluster = mayLeaderBeLost && settings.clusterNodeSet().isPresent()
                ? client.resources(RedisNodeSet.class)
                        .inNamespace(settings.operatorNamespace())
                        .withName(PodContract.CLUSTER_NODE_SET)
                        .get()
                : null;
        Optional.ofNullable(cluster)
                .filter(Reconciliation::hasAdmittedNodes)
                .ifPresentOrElse(setReconciler::watchAsStandby, setReconciler::pauseWatch);
    }

    /** Whether the status of the cluster's Redis reports no quorum. Call it after {@link #fillCaches}. */
    boolean lacksQuorum() {
        return clusterSetWithoutQuorum().isPresent();
    }

    /**
     * Whether this replica cannot reach the Ready pods of the cluster's Redis; see {@link RedisIsolation}. Call it
     * after {@link #fillCaches}.
     */
    boolean isIsolatedFromRedis() {
        return clusterSetWithoutQuorum()
                .filter(set -> RedisIsolation.isShownBy(
                        set.getStatus(),
                        nodeSets.getEventSourceManager()
                                .getEventSourceFor(Pod.class)
                                .getSecondaryResources(set)))
                .isPresent();
    }

    private Optional<RedisNodeSet> clusterSetWithoutQuorum() {
        return nodeSets.getEventSourceManager()
                .getControllerEventSource()
                .get(new ResourceID(PodContract.CLUSTER_NODE_SET, settings.operatorNamespace()))
                .filter(Reconciliation::hasAdmittedNodes)
                .filter(set -> set.getStatus().voting() < set.getStatus().quorum());
    }

    private static boolean hasAdmittedNodes(RedisNodeSet set) {
        return set.getSpec().external() == null && NodeBootstrap.isAdmitted(set);
    }

    /** Starts the periodic tasks of the leader. Later calls do nothing. */
    void startPollers() {
        rollbackGuard.start();
        refusalPoller.start();
    }

    Stream<Subject> locksNotReady() {
        return Faults.locksNotReady(cachedLocks(), cachedSets(), settings.operatorNamespace());
    }

    Stream<Subject> locksWithOnlyPendingPods() {
        return Faults.locksWithOnlyPendingPods(cachedLocks(), lockReconciler.cachedPods());
    }

    Stream<Subject> setsNotReady() {
        return Faults.setsNotReady(cachedSets(), Instant.now());
    }

    Stream<Subject> setsWithRefusedConfiguration() {
        return Faults.setsWithRefusedConfiguration(cachedSets());
    }

    Stream<Subject> refusedWorkloads() {
        return refusedWorkloads.list();
    }

    /** Creates or updates the RedisNodeSet of the cluster's Redis. Only the leader calls this. */
    void applyClusterNodeSet() {
        setReconciler.applyClusterNodeSet();
    }

    @Override
    public void close() {
        if (isClosed.getAndSet(true)) {
            return; // The SDK's threads have already stopped.
        }
        rollbackGuard.close();
        refusalPoller.close();
        locks.stop();
        nodeSets.stop();
        operator.stop(); // Waits for the running reconciliations.
        setReconciler.endWatch();
        sharedSets.close();
        namespaces.stop();
        // The client stays open, because a lock engine may outlive these loops and still use it to read a lease bound.
        // Its idle connections and threads shut down by themselves.
    }
}
