package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.operator.api.DeletionErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.ResourceCounter;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.SpecChangeFilter;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.operator.nodeset.clusters.LocalNodes;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.external.ExternalCredentialsSecret;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap.Progress;
import dev.holdfast.operator.nodeset.managed.NodeDependentResources;
import dev.holdfast.operator.nodeset.managed.NodeReplacement;
import dev.holdfast.operator.nodeset.placement.NodeSpreader;
import dev.holdfast.operator.nodeset.placement.SpreadCondition;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.javaoperatorsdk.operator.api.config.informer.Informer;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.ControllerConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceUtils;
import io.javaoperatorsdk.operator.api.reconciler.Reconciler;
import io.javaoperatorsdk.operator.api.reconciler.UpdateControl;
import io.javaoperatorsdk.operator.processing.event.ResourceID;
import io.javaoperatorsdk.operator.processing.event.source.EventSource;
import io.javaoperatorsdk.operator.processing.event.source.inbound.SimpleInboundEventSource;
import io.javaoperatorsdk.operator.processing.event.source.informer.InformerEventSource;
import io.javaoperatorsdk.operator.processing.retry.GradualRetry;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The controller for RedisNodeSets. It runs the Redis nodes of each set, and reports in the status which of them count
 * toward the quorum. The steps are in {@link NodeSetReconciliation}.
 */
@ControllerConfiguration(
        name = NodeSetReconciler.NAME,
        generationAwareEventProcessing = false,
        informer =
                @Informer(onUpdateFilter = SpecChangeFilter.class, informerListLimit = ManagedResources.LIST_PAGE_SIZE))
@GradualRetry(maxAttempts = -1, initialInterval = 500, maxInterval = 30_000)
public final class NodeSetReconciler implements Reconciler<RedisNodeSet> {

    static final String NAME = "redisnodeset";

    private final NodeSetReconciliation.Dependencies dependencies;
    private final Function<Tenants.DirectoryContext, Tenants.Directory> tenantDirectoryFactory;
    private final EventRecorder events;
    private final BooleanSupplier areCachesCurrent;

    /** Applies the cluster-wide node set's configuration. Empty if the Helm chart disables that set. */
    private final Optional<ClusterNodeSetApplier> clusterNodeSetApplier;

    /** Triggers reconciliations for changes that produce no Kubernetes event, such as another cluster's report. */
    private final SimpleInboundEventSource<RedisNodeSet> reconcileTrigger =
            new SimpleInboundEventSource<>("other-clusters");

    /** The last known credentials of each external node set, used when its Secret cannot be read. */
    private final Map<ResourceID, CachedCredentials> externalCredentialsCache = new ConcurrentHashMap<>();

    /**
     * The cached credentials of an external node set.
     *
     * @param setUidAndGeneration the set's {@code metadata.uid} and {@code metadata.generation}. The credentials are
     *     reused only while both are unchanged, because an edited spec may name servers that must not receive the
     *     password
     */
    private record CachedCredentials(String setUidAndGeneration, NodeClient.Credentials credentials) {}

    private final ResourceCounter<RedisNodeSet> colocatedMajoritySetCounter =
            new ResourceCounter<>(SpreadCondition::statusShowsMajorityOnOneKubernetesNode);
    private final ResourceCounter<RedisNodeSet> capacityExhaustedSetCounter =
            new ResourceCounter<>(CapacityCondition::isExhaustedIn);

    /** Access to Secrets. Null until the event sources are prepared, which happens before the first reconciliation. */
    private volatile @Nullable SecretStore secretStore;

    private volatile Tenants.@Nullable Directory tenantDirectory;

    /**
     * Creates the reconciler, which serves all node sets and is called from many threads.
     *
     * @param tenantDirectoryFactory creates the directory that says which namespaces may use each set; called once, when the
     *     caches exist
     * @param wallClock for status timestamps, and for timing the propagation of changed Secrets to pods
     */
    public NodeSetReconciler(
            KubernetesClient client,
            NodeClient nodes,
            SharedSets sharedSets,
            Function<Tenants.DirectoryContext, Tenants.Directory> tenantDirectoryFactory,
            Clock wallClock,
            BooleanSupplier areCachesCurrent,
            NodeSetSettings settings) {
        this.areCachesCurrent = areCachesCurrent;
        this.tenantDirectoryFactory = tenantDirectoryFactory;
        this.events = new EventRecorder(client, wallClock);
        this.clusterNodeSetApplier = settings.clusterNodeSetSpec()
                .map(spec -> new ClusterNodeSetApplier(client, events, settings.operatorNamespace(), spec));
        NodeDependentResources objects = new NodeDependentResources(client);
        NodeReplacement replacement = new NodeReplacement(client, events);
        this.dependencies = new NodeSetReconciliation.Dependencies(
                client,
                wallClock,
                settings,
                nodes,
                objects,
                new NodeBootstrap(client, nodes, events, this::bootstrapInProgressStatus),
                replacement,
                new NodeSpreader(client, replacement, events, wallClock),
                new LocalNodes(settings.clusterName(), wallClock, objects, nodes, replacement, events),
                sharedSets,
                new StandbyQuarantineWatch(nodes),
                this::configuredCondition);
    }

    private RedisNodeSetStatus bootstrapInProgressStatus(RedisNodeSet set) {
        NodeSetStatusBuilder status = new NodeSetStatusBuilder(set, Progress.inProgress(), List.of());
        status.configuredCondition = configuredCondition(set);
        return status.build(dependencies.wallClock());
    }

    private Optional<ConfiguredCondition> configuredCondition(RedisNodeSet set) {
        return clusterNodeSetApplier
                .filter(_ -> dependencies.settings().isClusterNodeSet(set))
                .flatMap(it -> it.condition(set));
    }

    /**
     * Creates or updates the cluster-wide node set; see {@link ClusterNodeSetApplier#apply}. Only the leader calls it,
     * periodically. Blocks on the API server.
     */
    public void applyClusterNodeSet() {
        if (clusterNodeSetApplier.isPresent() && clusterNodeSetApplier.get().apply()) {
            reconcileTrigger.propagateEvent(new ResourceID(
                    PodContract.CLUSTER_NODE_SET, dependencies.settings().operatorNamespace()));
        }
    }

    @Override
    public List<EventSource<?, RedisNodeSet>> prepareEventSources(EventSourceContext<RedisNodeSet> context) {
        String operatorNamespace = dependencies.settings().operatorNamespace();
        InformerEventSource<Secret, RedisNodeSet> secrets = NodeSetEventSources.secrets(context, operatorNamespace);
        InformerEventSource<DistributedLock, RedisNodeSet> locks = NodeSetEventSources.locks(context);
        dependencies.sharedSets().setNodeSetCache(context.getPrimaryCache()::get, reconcileTrigger::propagateEvent);
        SecretStore opened = new SecretStore(dependencies.client(), secrets, operatorNamespace);
        secretStore = opened;
        tenantDirectory = tenantDirectoryFactory.apply(new Tenants.DirectoryContext(
                context.getPrimaryCache()::list, locks, opened, events, reconcileTrigger::propagateEvent));
        NodeDependentResources objects = dependencies.dependentResources();
        List<EventSource<?, RedisNodeSet>> sources = new ArrayList<>(EventSourceUtils.dependentEventSources(
                context, objects.services, objects.statefulSets, objects.disruptionBudgets, objects.networkPolicies));
        sources.addAll(List.of(secrets, locks, reconcileTrigger, NodeSetEventSources.pods(context)));
        return sources;
    }

    /**
     * Lets a standby replica of the operator time the quarantines of the cluster-wide node set, that is, how long its
     * restarted Redis nodes have been kept out of the quorum. See {@link StandbyQuarantineWatch}. Call it periodically.
     * Blocks on the API server and Redis.
     */
    public void timeQuarantinesAsStandbyReplica(RedisNodeSet cluster) {
        NodeSetNames names = NodeSetNames.of(cluster);
        Objects.requireNonNull(secretStore)
                .readIfManagedByOperator(names.namespace(), names.nodeFilesSecretName())
                .filter(NodeFiles::hasRequiredKeys)
                .ifPresent(secret -> dependencies.standbyQuarantineWatch().watch(cluster, secret));
    }

    /**
     * Stops timing the quarantines of Redis nodes on this standby replica of the operator, because the leader is up and
     * does that itself. {@link #timeQuarantinesAsStandbyReplica} starts it again.
     */
    public void pauseTimingQuarantinesAsStandbyReplica() {
        dependencies.standbyQuarantineWatch().pause();
    }

    /**
     * Permanently stops the timing of Redis quarantines that a standby replica of the operator does, because this
     * reconciler is shutting down and will never lead.
     */
    public void stopTimingQuarantinesAsStandbyReplica() {
        dependencies.standbyQuarantineWatch().stop();
    }

    public boolean isOpenShift() {
        return dependencies.dependentResources().platformAssignsUserIds;
    }

    /**
     * Returns the number of node sets with a majority of their Redis nodes on one Kubernetes node. Always 0 on a
     * standby replica of the operator.
     */
    public int countColocatedMajoritySets() {
        return colocatedMajoritySetCounter.count();
    }

    /**
     * Returns the number of node sets that are out of memory or connections. Always 0 on a standby replica of the
     * operator.
     */
    public int countCapacityExhaustedSets() {
        return capacityExhaustedSetCounter.count();
    }

    @Override
    public UpdateControl<RedisNodeSet> reconcile(RedisNodeSet set, Context<RedisNodeSet> context) {
        // Connect the counters to the cache only now, because it cannot be read before it has started.
        colocatedMajoritySetCounter.setSource(context.getPrimaryCache()::list);
        capacityExhaustedSetCounter.setSource(context.getPrimaryCache()::list);
        if (!areCachesCurrent.getAsBoolean()) {
            return UpdateControl.<RedisNodeSet>noUpdate().rescheduleAfter(Duration.ofSeconds(1));
        }
        externalCredentialsCache
                .keySet()
                .removeIf(id -> !context.getPrimaryCache().contains(id));
        Optional<String> unknown = UnknownValues.describeUnknownValue(set);
        if (unknown.isPresent()) {
            events.warning(set, "UnknownValue", "", unknown.get() + "; until then, it leaves this node set as it is");
            return UpdateControl.noUpdate();
        }
        return DeletionErrors.runIgnoringDeletion(dependencies.client(), set, () -> {
            Tenants tenants = Objects.requireNonNull(tenantDirectory).of(set);
            Duration poll = new NodeSetReconciliation(dependencies, set, tenants, context)
                    .run(Objects.requireNonNull(secretStore));
            return UpdateControl.<RedisNodeSet>noUpdate().rescheduleAfter(poll);
        });
    }

    /** Returns the operator's credentials for a set's Redis nodes. May block on the API server. Thread-safe. */
    public NodeClient.Credentials credentials(RedisNodeSet set) {
        SecretStore secrets = Objects.requireNonNull(secretStore);
        if (set.getSpec().external() != null) {
            ResourceID id = ResourceID.fromResource(set);
            String version =
                    set.getMetadata().getUid() + '/' + set.getMetadata().getGeneration();
            try {
                NodeClient.Credentials read =
                        ExternalCredentialsSecret.of(set, secrets).credentials();
                externalCredentialsCache.put(id, new CachedCredentials(version, read));
                return read;
            } catch (IllegalStateException | KubernetesClientException e) {
                return Optional.ofNullable(externalCredentialsCache.get(id))
                        .filter(known -> known.setUidAndGeneration.equals(version))
                        .orElseThrow(() -> e)
                        .credentials;
            }
        }
        NodeSetNames names = NodeSetNames.of(set);
        return Optional.of(secrets.cache())
                .filter(InformerEventSource::isRunning)
                .flatMap(cache -> cache.get(new ResourceID(names.nodeFilesSecretName(), names.namespace())))
                .or(() -> secrets.readIfManagedByOperator(names.namespace(), names.nodeFilesSecretName()))
                .map(NodeFiles::credentials)
                .orElse(NodeClient.Credentials.NONE);
    }
}
