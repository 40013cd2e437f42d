package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.OwnerAwareEventSource;
import dev.holdfast.operator.lock.clusters.ClusterLockReporter;
import dev.holdfast.operator.lock.handover.CordonedNodeEventSource;
import dev.holdfast.operator.lock.migration.NodeSetSelector;
import dev.holdfast.operator.lock.pods.PodReports;
import dev.holdfast.operator.lock.pods.TerminatedPodLeases;
import dev.holdfast.operator.lock.status.LockStatusWriter;
import dev.holdfast.operator.nodeset.NodeSetSettings;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.redis.LockAdmin;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.config.informer.InformerEventSourceConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.api.reconciler.ResourceCache;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.EventSource;
import io.javaoperatorsdk.operator.processing.event.source.inbound.SimpleInboundEventSource;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import java.time.Clock;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The event sources that trigger a lock's reconciliation, and their caches: pods, Kubernetes nodes, node sets, Redis
 * and other clusters. Thread-safe.
 */
final class LockEventSources {

    final CordonedNodeEventSource cordonedNodes;
    final ClaimVerifier claimVerifier;
    final TerminatedPodLeases terminatedPodLeases = new TerminatedPodLeases();
    private final NodeSetSettings nodeSetSettings;
    private final NodeSetSelector nodeSetSelector;
    private final SharedSets sharedSets;

    /** The informer for pods with an injected sidecar. Null before {@link #prepare}. */
    private volatile @Nullable InformerEventSource<Pod, DistributedLock> podInformer;

    private volatile @Nullable InformerEventSource<RedisNodeSet, DistributedLock> nodeSetInformer;
    private volatile @Nullable EventSourceContext<DistributedLock> preparedContext;

    LockEventSources(
            KubernetesClient client,
            Clock wallClock,
            LongSupplier nanoClock,
            NodeSetSettings nodeSets,
            NodeSetSelector nodeSetSelector,
            SharedSets sharedSets,
            LockAdmin lockAdmin) {
        this.claimVerifier = new ClaimVerifier(
                lockAdmin,
                nanoClock,
                lock -> Objects.requireNonNull(preparedContext)
                        .getPrimaryCache()
                        .get(lock)
                        .isPresent(),
                set -> nodeSetCache().get(set));
        this.cordonedNodes = new CordonedNodeEventSource(client, wallClock, nanoClock, this::locksOnKubernetesNode);
        this.nodeSetSettings = nodeSets;
        this.nodeSetSelector = nodeSetSelector;
        this.sharedSets = sharedSets;
    }

    List<EventSource<?, DistributedLock>> prepare(EventSourceContext<DistributedLock> context) {
        InformerEventSource<Pod, DistributedLock> pods = new OwnerAwareEventSource<>(
                InformerEventSourceConfiguration.from(Pod.class, DistributedLock.class)
                        .withLabelSelector(PodContract.INJECT_LABEL + "=true")
                        .withInformerListLimit(ManagedResources.LIST_PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(LockEventSources::locksOf)
                        // Record the leases of terminating pods in this filter, which sees every update. The pods may
                        // be deleted before a reconciliation could see them.
                        .withOnUpdateFilter((updated, before) -> {
                            terminatedPodLeases.onUpdate(before, updated);
                            return true;
                        })
                        .build(),
                context);
        podInformer = pods;
        var informer = context.getControllerConfiguration().getInformerConfig();
        Set<String> namespaces = informer.watchAllNamespaces()
                ? informer.getNamespaces()
                : nodeSetSettings.watchedNamespaces(informer.getNamespaces());
        InformerEventSource<RedisNodeSet, DistributedLock> sets = new OwnerAwareEventSource<>(
                InformerEventSourceConfiguration.from(RedisNodeSet.class, DistributedLock.class)
                        .withNamespaces(namespaces)
                        .withInformerListLimit(ManagedResources.LIST_PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(set -> locksAffectedByNodeSet(set, context))
                        .withPrimaryToSecondaryMapper(
                                (DistributedLock lock) -> Set.of(nodeSetSelector.nodeSetIdOf(lock)))
                        .build(),
                context);
        nodeSetInformer = sets;
        preparedContext = context;
        SimpleInboundEventSource<DistributedLock> otherClusters = new SimpleInboundEventSource<>("other-clusters");
        sharedSets.setLocalLocks(new ClusterLockReporter(
                namespace -> context.getPrimaryCache().list(namespace, _ -> true),
                namespace -> pods.list(namespace, _ -> true),
                otherClusters::propagateEvent));

        return List.of(pods, cordonedNodes, sets, otherClusters, claimVerifier);
    }

    /** The cache of node sets. Call it only after {@link #prepare}. */
    ResourceCache<RedisNodeSet> nodeSetCache() {
        return Objects.requireNonNull(nodeSetInformer);
    }

    Stream<Pod> cachedPods() {
        InformerEventSource<Pod, DistributedLock> cache = podInformer;
        return cache == null || !cache.isRunning() ? Stream.empty() : cache.list();
    }

    /** The cached pods that name this lock; none until the cache has synced. */
    List<Pod> podsOf(String namespace, String lock) {
        InformerEventSource<Pod, DistributedLock> cache = podInformer;
        return cache == null || !cache.isRunning()
                ? List.of()
                : cache.list(namespace, pod -> PodReports.locksOf(pod).contains(lock))
                        .toList();
    }

    /**
     * Whether any holder of the lock reports that all workers of its application have exited or stopped polling the
     * sidecar. Reads the cached pods, because the lock's {@code Degraded} condition shows only one problem at a time.
     */
    boolean hasHolderWithoutLiveWorker(DistributedLock lock) {
        InformerEventSource<Pod, DistributedLock> cache = podInformer;
        if (cache == null || !cache.isRunning() || lock.getStatus() == null) {
            return false;
        }
        return LockStatusWriter.holders(lock.getStatus()).stream()
                .flatMap(holder -> cache
                        .get(new ResourceID(holder.pod(), lock.getMetadata().getNamespace()))
                        .stream())
                .anyMatch(
                        pod -> PodReports.reportsNoLiveWorker(lock.getMetadata().getName(), pod));
    }

    private Stream<ResourceID> locksOnKubernetesNode(String kubernetesNode) {
        return cachedPods()
                .filter(pod -> kubernetesNode.equals(pod.getSpec().getNodeName()))
                .flatMap(pod -> locksOf(pod).stream());
    }

    private static Set<ResourceID> locksOf(Pod pod) {
        return PodReports.locksOf(pod).stream()
                .map(lock -> new ResourceID(lock, pod.getMetadata().getNamespace()))
                .collect(Collectors.toSet());
    }

    private Set<ResourceID> locksAffectedByNodeSet(RedisNodeSet set, EventSourceContext<DistributedLock> context) {
        boolean isShared = !NodeSetNames.sharingClusterNames(set).isEmpty();
        return context.getPrimaryCache()
                .list(lock -> nodeSetSelector.nodeSetIdOf(lock).equals(ResourceID.fromResource(set))
                        || (isShared
                                && lock.getMetadata()
                                        .getNamespace()
                                        .equals(set.getMetadata().getNamespace())))
                .map(ResourceID::fromResource)
                .collect(Collectors.toSet());
    }
}
