package dev.holdfast.operator.lock;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.ResignRequest;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.SpecChanged;
import dev.holdfast.operator.api.TidyEventSource;
import dev.holdfast.operator.lock.ShardMigration.Division;
import dev.holdfast.operator.nodeset.LockNodes;
import dev.holdfast.operator.nodeset.NodeBars;
import dev.holdfast.operator.nodeset.NodeBars.Finding;
import dev.holdfast.operator.nodeset.NodeSetNames;
import dev.holdfast.operator.nodeset.NodeSetReconciler;
import dev.holdfast.operator.nodeset.OwnNodeSet;
import dev.holdfast.operator.nodeset.SharedLock;
import dev.holdfast.operator.nodeset.SharedSets;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.discovery.v1.EndpointSlice;
import io.fabric8.kubernetes.api.model.rbac.RoleBinding;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.config.informer.Informer;
import io.javaoperatorsdk.operator.api.config.informer.InformerEventSourceConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import io.javaoperatorsdk.operator.api.reconciler.ControllerConfiguration;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceContext;
import io.javaoperatorsdk.operator.api.reconciler.EventSourceUtils;
import io.javaoperatorsdk.operator.api.reconciler.MaxReconciliationInterval;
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
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Creates what a lock needs in its namespace, and shows which pods hold it. Sidecars acquire and release locks without
 * the operator.
 */
@ControllerConfiguration(
        name = "distributedlock",
        // The cache may show the wanted status while the API server has another, and no event follows.
        maxReconciliationInterval = @MaxReconciliationInterval(interval = 2, timeUnit = TimeUnit.MINUTES),
        generationAwareEventProcessing = false,
        informer = @Informer(onUpdateFilter = SpecChanged.class, informerListLimit = NodeSetReconciler.PAGE_SIZE))
@GradualRetry(maxAttempts = -1, initialInterval = 500, maxInterval = 30_000)
public final class LockReconciler implements Reconciler<DistributedLock> {

    /**
     * Reconcile again after this time if no event will follow. Examples are a refused object, a lock that waits to
     * move, and nodes that start.
     */
    private static final Duration LOOK_AGAIN = Duration.ofSeconds(10);

    /** The cache usually shows a new status within this time. A new status starts no reconciliation by itself. */
    static final Duration CACHE_DELAY = Duration.ofMillis(200);

    private final Clock wallClock;
    private final NodeSetReconciler.Settings nodeSets;
    private final OwnNodeSet ownNodeSet;
    private final LockStatus status;
    private final ShardStatus shardStatus;
    private final ShardMigration shardMigration;
    private final PodPatches patches;
    private final NodeSetChoice choice;
    private final CordonedMachines cordoned;
    private final Handover handover;
    private final WaitingPods waiting;
    private final Suspension suspension;
    private final PodNudges nudges;
    private final SharedSets sharedSets;
    private final ManagedResources<Secret, DistributedLock> secrets = new ManagedResources<>(Secret.class);
    private final ManagedResources<Service, DistributedLock> services =
            new ManagedResources<>(Service.class, (_, service) -> LockResources.isHolderService(service));
    private final ManagedResources<EndpointSlice, DistributedLock> endpoints =
            new ManagedResources<>(EndpointSlice.class, (_, slice) -> LockResources.isHolderSlice(slice));
    private final ManagedResources<RoleBinding, DistributedLock> roleBindings =
            new ManagedResources<>(RoleBinding.class, LockResources::isSidecarBinding);

    /** Null before event sources are prepared. */
    private volatile @Nullable InformerEventSource<Pod, DistributedLock> injectedPods;

    private volatile @Nullable InformerEventSource<RedisNodeSet, DistributedLock> knownSets;

    /**
     * Reconciles all locks, on many threads.
     *
     * @param wallClock for times in a status
     * @param nanoClock monotonic, in nanoseconds
     * @param nodeSets the settings of the node sets
     * @param clusterNodes returns a namespace's nodes on the cluster's Redis; may block
     * @param ownNodeSet creates the set of a namespace that asks for its own nodes
     * @param bars makes the nodes refuse suspended locks
     * @param sharedSets knows what other clusters do with a lock
     */
    public LockReconciler(
            KubernetesClient client,
            Clock wallClock,
            LongSupplier nanoClock,
            NodeSetReconciler.Settings nodeSets,
            Function<String, LockNodes> clusterNodes,
            OwnNodeSet ownNodeSet,
            NodeBars bars,
            SharedSets sharedSets) {
        this.sharedSets = sharedSets;
        this.wallClock = wallClock;
        this.nodeSets = nodeSets;
        this.ownNodeSet = ownNodeSet;
        EventRecorder events = new EventRecorder(client, wallClock);
        this.status = new LockStatus(client, events, wallClock);
        this.shardStatus = new ShardStatus(client, events, wallClock, status);
        this.shardMigration = new ShardMigration(nanoClock);
        this.patches = new PodPatches(client, wallClock);
        this.choice = new NodeSetChoice(client, nodeSets, clusterNodes, sharedSets, nanoClock);
        this.cordoned = new CordonedMachines(client, wallClock, nanoClock, this::locksOnMachine);
        this.handover = new Handover(client, patches, events, cordoned::of, wallClock);
        this.suspension = new Suspension(bars, patches, nanoClock);
        this.nudges = new PodNudges(patches, wallClock);
        this.waiting = new WaitingPods(
                (pod, message) -> events.normal(pod, WaitingPods.REASON, Long.toString(wallClock.millis()), message),
                nanoClock);
    }

    @Override
    public UpdateControl<DistributedLock> reconcile(DistributedLock lock, Context<DistributedLock> context) {
        Optional<RedisNodeSet> set = context.getSecondaryResource(RedisNodeSet.class);
        LockHolders earlier = LockHolders.of(lock.getMetadata().getName(), context.getSecondaryResources(Pod.class));
        Optional<SharedLock> seen = set.flatMap(it -> sharedSets.find(it, earlier.lock()));
        Optional<String> configuration = configuration(earlier.lock(), context);
        Optional<LockNodes.Waiting> notNamed =
                choice.notNamed(lock, configuration.isEmpty(), Objects.requireNonNull(knownSets));
        LockNodes found =
                SharingRules.checkNamed(choice.nodes(lock, set, earlier, configuration), notNamed, configuration);
        Division division = shardMigration.check(
                lock,
                configuration,
                secret(earlier.lock(), context).flatMap(LockResources::longestLease),
                SharingRules.check(lock, found, seen, configuration),
                earlier);
        if (lock.getSpec().mode() == Mode.Shards) {
            return reconcileShards(lock, division, notNamed, context);
        }
        LockNodes nodes = division.nodes();
        Optional<Finding> finding = suspension.bar(lock, set, nodes, earlier);
        // Read after the nodes, which may take seconds. An older holder would undo the work of a sweep.
        Set<Pod> pods = context.getSecondaryResources(Pod.class);
        LockHolders holders = LockHolders.of(earlier.lock(), pods).supersededBy(AcrossClusters.tokenElsewhere(seen));
        AcrossClusters across = AcrossClusters.of(lock, choice.clusterIn(set), seen, holders, notNamed);
        boolean isPausedElsewhere = !across.pausing().isEmpty();
        ApplyErrors errors = apply(lock, division, holders, isPausedElsewhere, context);
        boolean isChangingHands = across.elsewhere().isEmpty() && holders.isChangingHands(lock, wallClock.instant());
        showHolders(lock, pods, holders, isChangingHands, errors, context);
        Succession succession = handover.plan(lock, holders, errors);
        errors.applyOrThrow("Pod", () -> requestHandover(lock, succession, seen));
        finding.ifPresent(it -> errors.applyOrThrow("Pod", () -> suspension.askHolders(lock, it, holders)));
        List<Duration> next = new ArrayList<>();
        handover.untilNextStep(succession).ifPresent(next::add);
        if (nodes instanceof LockNodes.Ready) {
            errors.applyOrThrow(
                    "Pod", () -> nudges.send(lock, holders, isPausedElsewhere).ifPresent(next::add));
        }
        LockNodes shown = errors.isEmpty() ? nodes : refused(nodes, errors);
        boolean isShown = status.show(
                lock,
                shown,
                holders,
                suspension.shown(lock, nodes, finding, holders),
                across,
                PreferredCondition.of(succession));
        boolean areAllTold = waiting.tell(lock, holders);
        if (lock.getSpec().suspends()) {
            next.add(Suspension.untilNextStep(nodes, finding, holders));
        } else if (isShown) {
            suspension.lift(lock, set, nodes, holders, seen).ifPresent(next::add);
        }
        // A request is carried out only when the status has recorded it.
        if (!isShown || across.handover().filter(it -> it.isNewFor(lock)).isPresent()) {
            next.add(CACHE_DELAY);
        }
        if (isChangingHands) {
            next.add(LockHolders.HANDOVER);
        }
        if (!isWell(shown, holders) || !areAllTold) {
            next.add(LOOK_AGAIN);
        }
        return again(next, division);
    }

    /** The sidecars move shards by themselves. Such a lock has no Service, no label, no pause and no other cluster. */
    private UpdateControl<DistributedLock> reconcileShards(
            DistributedLock lock,
            Division division,
            Optional<LockNodes.Waiting> notNamed,
            Context<DistributedLock> context) {
        Set<Pod> pods = context.getSecondaryResources(Pod.class);
        LockHolders owners = ShardClaims.of(lock, division.shards(), pods);
        ApplyErrors errors = apply(lock, division, owners, false, context);
        owners.claims().forEach(pod -> errors.applyOrThrow("Pod", () -> patches.withdraw(owners.lock(), pod)));
        LockNodes shown = errors.isEmpty() ? division.nodes() : refused(division.nodes(), errors);
        AcrossClusters across = AcrossClusters.of(lock, Optional.empty(), Optional.empty(), owners, notNamed);
        List<Duration> next = new ArrayList<>();
        if (!shardStatus.show(lock, shown, division, owners, across)) {
            next.add(CACHE_DELAY);
        }
        if (!isWell(shown, owners)) {
            next.add(LOOK_AGAIN);
        }
        return again(next, division);
    }

    private static boolean isWell(LockNodes nodes, LockHolders holders) {
        return nodes instanceof LockNodes.Ready ready
                && ready.quorum()
                && holders.withoutQuorumSince().isEmpty();
    }

    private static UpdateControl<DistributedLock> again(List<Duration> next, Division division) {
        division.again().ifPresent(next::add);
        UpdateControl<DistributedLock> done = UpdateControl.noUpdate();
        return next.isEmpty() ? done : done.rescheduleAfter(Collections.min(next));
    }

    /** What people ask for comes before what the operator would choose. */
    private void requestHandover(DistributedLock lock, Succession succession, Optional<SharedLock> seen) {
        LockHolders holders = succession.pods();
        Optional<ResignRequest> asked =
                seen.filter(_ -> !lock.getSpec().suspends()).flatMap(it -> ClusterHandover.toHolder(lock, it));
        if (asked.isEmpty()) {
            handover.request(lock, succession);
            return;
        }
        holders.holds().stream()
                .filter(hold -> hold.token() == asked.get().token())
                .forEach(hold -> suspension.ask(holders.lock(), hold.pod(), asked.get()));
    }

    /**
     * Does only that part of a reconciliation which leads traffic to the holders. A lock without a holder keeps the last
     * one, because only the status says for how long it has had none.
     */
    void showHolders(DistributedLock lock, Context<DistributedLock> context) {
        Set<Pod> pods = context.getSecondaryResources(Pod.class);
        LockHolders holders = LockHolders.of(lock.getMetadata().getName(), pods);
        showHolders(lock, pods, holders, holders.holds().isEmpty(), new ApplyErrors(), context);
    }

    private void showHolders(
            DistributedLock lock,
            Set<Pod> pods,
            LockHolders holders,
            boolean isChangingHands,
            ApplyErrors errors,
            Context<DistributedLock> context) {
        holders.claims().forEach(pod -> errors.applyOrThrow("Pod", () -> patches.withdraw(holders.lock(), pod)));
        if (!isChangingHands) {
            errors.applyOrThrow(
                    "EndpointSlice", () -> endpoints.apply(lock, endpoints(lock, holders, context), context));
            List<Pod> leaders = holders.pods();
            pods.forEach(
                    pod -> errors.applyOrThrow("Pod", () -> patches.label(holders.lock(), pod, leaders.contains(pod))));
        }
    }

    private static LockNodes refused(LockNodes nodes, ApplyErrors errors) {
        return nodes instanceof LockNodes.Waiting(var reason, var message)
                        && (reason.equals(NodeSetMigration.REPLACED) || reason.equals(ShardMigration.MODE_CHANGING))
                ? new LockNodes.Waiting(reason, message + "; " + errors.text())
                : new LockNodes.Waiting("ObjectRefused", errors.text());
    }

    /** The configuration that the lock's sidecars read last. */
    private static Optional<String> configuration(String lock, Context<DistributedLock> context) {
        return secret(lock, context)
                .map(secret -> SecretStore.value(secret, LockFile.name(lock)))
                .filter(text -> !text.isEmpty());
    }

    private static Optional<Secret> secret(String lock, Context<DistributedLock> context) {
        return context.getSecondaryResourcesAsStream(Secret.class)
                .filter(secret -> secret.getMetadata().getName().equals(PodContract.lockObject(lock)))
                .findAny();
    }

    private ApplyErrors apply(
            DistributedLock lock,
            Division division,
            LockHolders holders,
            boolean isPausedElsewhere,
            Context<DistributedLock> context) {
        LockResources wanted = new LockResources(lock);
        ApplyErrors errors = new ApplyErrors();
        if (OwnNodeSet.isWantedBy(lock)
                && context.getSecondaryResource(RedisNodeSet.class).isEmpty()) {
            errors.applyOrThrow(
                    "RedisNodeSet", () -> ownNodeSet.create(lock.getMetadata().getNamespace()));
        }
        if (division.nodes() instanceof LockNodes.Ready ready) {
            // Without nodes, the sidecars keep their old configuration.
            errors.collect(
                    "Secret",
                    () -> secrets.apply(
                            lock, List.of(wanted.configuration(ready.nodes(), division, isPausedElsewhere)), context));
        }
        errors.collect(
                "RoleBinding", () -> roleBindings.apply(lock, wanted.roleBindings(holders.serviceAccounts()), context));
        errors.collect("Service", () -> services.apply(lock, wanted.services(), context));
        return errors;
    }

    /** Empty if the lock does not own the Service of that name. The holders would get traffic that is not for them. */
    private static List<EndpointSlice> endpoints(
            DistributedLock lock, LockHolders holders, Context<DistributedLock> context) {
        LockResources wanted = new LockResources(lock);
        boolean hasService = wanted.services().stream()
                .flatMap(service -> context.getSecondaryResourcesAsStream(Service.class)
                        .filter(found -> ResourceID.fromResource(found).equals(ResourceID.fromResource(service))))
                .anyMatch(found -> found.hasOwnerReferenceFor(lock));
        return hasService ? wanted.endpoints(holders.pods()) : List.of();
    }

    @Override
    public List<EventSource<?, DistributedLock>> prepareEventSources(EventSourceContext<DistributedLock> context) {
        List<EventSource<?, DistributedLock>> sources = new ArrayList<>(
                EventSourceUtils.dependentEventSources(context, secrets, services, endpoints, roleBindings));
        InformerEventSource<Pod, DistributedLock> pods = new TidyEventSource<>(
                InformerEventSourceConfiguration.from(Pod.class, DistributedLock.class)
                        .withLabelSelector(PodContract.INJECT_LABEL + "=true")
                        .withInformerListLimit(NodeSetReconciler.PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(LockReconciler::locksOf)
                        .build(),
                context);
        sources.add(pods);
        injectedPods = pods;
        sources.add(cordoned);
        var informer = context.getControllerConfiguration().getInformerConfig();
        Set<String> namespaces =
                informer.watchAllNamespaces() ? informer.getNamespaces() : nodeSets.watched(informer.getNamespaces());
        InformerEventSource<RedisNodeSet, DistributedLock> sets = new TidyEventSource<>(
                InformerEventSourceConfiguration.from(RedisNodeSet.class, DistributedLock.class)
                        .withNamespaces(namespaces)
                        .withInformerListLimit(NodeSetReconciler.PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(set -> locksOn(set, context))
                        .withPrimaryToSecondaryMapper((DistributedLock lock) -> Set.of(choice.nodeSetOf(lock)))
                        .build(),
                context);
        sources.add(sets);
        knownSets = sets;
        SimpleInboundEventSource<DistributedLock> otherClusters = new SimpleInboundEventSource<>("other-clusters");
        sources.add(otherClusters);
        sharedSets.serve(new LockNotes(
                namespace -> context.getPrimaryCache().list(namespace, _ -> true),
                namespace -> pods.list(namespace, _ -> true),
                otherClusters::propagateEvent));
        return sources;
    }

    /**
     * Whether a lock of this name has pods, and the webhook gave all of them the cluster's Redis. The lock need not
     * exist. Reads only the cache, so it is false while the cache is not filled. Thread-safe.
     */
    public boolean hasPodsOnClusterRedis(String namespace, String lock) {
        InformerEventSource<Pod, DistributedLock> cache = injectedPods;
        if (cache == null || !cache.isRunning()) {
            return false;
        }
        List<Pod> named = cache.list(namespace, pod -> LockHolders.locksOf(pod).contains(lock))
                .toList();
        List<Pod> living = LockHolders.of(lock, named).living();
        String note = lock + '=' + PodContract.CLUSTER_NODE_SET;
        return !living.isEmpty()
                && living.stream()
                        .map(pod ->
                                pod.getMetadata().getAnnotations().getOrDefault(PodContract.NODE_SETS_ANNOTATION, ""))
                        .allMatch(notes -> List.of(notes.split(",", -1)).contains(note));
    }

    private Stream<ResourceID> locksOnMachine(String machine) {
        InformerEventSource<Pod, DistributedLock> cache = injectedPods;
        return cache == null || !cache.isRunning()
                ? Stream.empty()
                : cache.list(pod -> machine.equals(pod.getSpec().getNodeName())).flatMap(pod -> locksOf(pod).stream());
    }

    private static Set<ResourceID> locksOf(Pod pod) {
        return LockHolders.locksOf(pod).stream()
                .map(lock -> new ResourceID(lock, pod.getMetadata().getNamespace()))
                .collect(Collectors.toSet());
    }

    private Set<ResourceID> locksOn(RedisNodeSet set, EventSourceContext<DistributedLock> context) {
        boolean isShared = !NodeSetNames.clusters(set).isEmpty();
        return context.getPrimaryCache()
                .list(lock -> choice.nodeSetOf(lock).equals(ResourceID.fromResource(set))
                        || (isShared
                                && lock.getMetadata()
                                        .getNamespace()
                                        .equals(set.getMetadata().getNamespace())))
                .map(ResourceID::fromResource)
                .collect(Collectors.toSet());
    }
}
