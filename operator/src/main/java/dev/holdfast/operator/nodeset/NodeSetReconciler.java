package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.ManagedResources;
import dev.holdfast.operator.api.MatchingResources;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.SpecChanged;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.api.TidyEventSource;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.operator.nodeset.NodeBootstrap.Progress;
import dev.holdfast.operator.nodeset.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.placement.NodeSpread;
import dev.holdfast.operator.nodeset.placement.NodeSpread.Survey;
import dev.holdfast.operator.nodeset.placement.Placement;
import dev.holdfast.operator.nodeset.placement.SpreadCondition;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.redis.KeptKeys;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.config.informer.Informer;
import io.javaoperatorsdk.operator.api.config.informer.InformerEventSourceConfiguration;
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
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs the Redis nodes of a node set, and shows which of them vote. */
@ControllerConfiguration(
        name = NodeSetReconciler.NAME,
        generationAwareEventProcessing = false,
        informer = @Informer(onUpdateFilter = SpecChanged.class, informerListLimit = NodeSetReconciler.PAGE_SIZE))
@GradualRetry(maxAttempts = -1, initialInterval = 500, maxInterval = 30_000)
public final class NodeSetReconciler implements Reconciler<RedisNodeSet> {

    static final String NAME = "redisnodeset";
    /** How many objects a list request returns. */
    public static final long PAGE_SIZE = ManagedResources.PAGE_SIZE;

    /** The API group that only OpenShift has. Every account may look for it. */
    private static final String SECURITY_CONTEXT_CONSTRAINTS = "security.openshift.io";

    private static final Duration LOOK_WHEN_WELL = Duration.ofSeconds(30);
    private static final Duration LOOK_WHEN_CROWDED = Duration.ofSeconds(10);
    private static final Duration LOOK_WHEN_WEAK = Duration.ofSeconds(3);
    /** No event shows that a new node runs, because its pod is not Ready before the node votes. */
    private static final Duration LOOK_WHEN_STARTING = Duration.ofSeconds(1);

    private final KubernetesClient client;
    private final NodeClient nodes;
    private final SharedSets sharedSets;
    private final Function<Tenants.Sources, Tenants.Directory> openDirectory;
    private final Clock wallClock;
    private final Settings settings;
    private final EventRecorder events;
    private final NodeReplacement replacement;
    private final NodeSpread spread;
    private final MatchingResources<RedisNodeSet> crowded =
            new MatchingResources<>(SpreadCondition::showsMajorityOnOneMachine);
    private final MatchingResources<RedisNodeSet> exhausted = new MatchingResources<>(Capacity::isExhaustedIn);
    private final NodeBootstrap bootstrap;
    private final boolean assignsUsers;
    private final LocalNodes localNodes;

    private final ManagedResources<Service, RedisNodeSet> services = new ManagedResources<>(Service.class);
    private final ManagedResources<StatefulSet, RedisNodeSet> statefulSets = new ManagedResources<>(StatefulSet.class);
    private final ManagedResources<PodDisruptionBudget, RedisNodeSet> budgets =
            new ManagedResources<>(PodDisruptionBudget.class);
    private final ManagedResources<NetworkPolicy, RedisNodeSet> networkPolicies =
            new ManagedResources<>(NetworkPolicy.class);

    /** Null before event sources are prepared, which is before the first reconciliation. */
    private volatile @Nullable SecretStore store;

    private volatile Tenants.@Nullable Directory directory;

    /**
     * Reconciles all node sets, on many threads.
     *
     * @param openDirectory is called once, when the caches exist
     * @param wallClock for times in a status, and for how long a changed Secret takes to reach pods
     */
    public NodeSetReconciler(
            KubernetesClient client,
            NodeClient nodes,
            SharedSets sharedSets,
            Function<Tenants.Sources, Tenants.Directory> openDirectory,
            Clock wallClock,
            Settings settings) {
        this.client = client;
        this.nodes = nodes;
        this.sharedSets = sharedSets;
        this.openDirectory = openDirectory;
        this.wallClock = wallClock;
        this.settings = settings;
        this.events = new EventRecorder(client, wallClock);
        this.replacement = new NodeReplacement(client, events);
        this.spread = new NodeSpread(client, replacement, events, wallClock);
        this.bootstrap = new NodeBootstrap(client, nodes, wallClock, events);
        this.assignsUsers = client.hasApiGroup(SECURITY_CONTEXT_CONSTRAINTS, true);
        this.localNodes = new LocalNodes(
                settings.clusterName(),
                assignsUsers,
                wallClock,
                new LocalNodes.Owned(services, statefulSets, budgets, networkPolicies),
                new LocalNodeRestart(nodes, replacement));
    }

    /**
     * The settings of all node sets.
     *
     * @param operatorNamespace the namespace of the operator and of the cluster's node set
     * @param secretPropagationTimeout how long kubelets may take to bring a changed Secret to pods
     * @param clusterNodeSet the spec of the cluster's node set; empty if there is none
     * @param clusterName for sets that clusters share; empty if the cluster has no name
     * @param trustsWallClocks whether the cluster's Redis votes again early after the loss of a majority
     * @param sidecarImage what new pods get
     */
    public record Settings(
            String operatorNamespace,
            Duration secretPropagationTimeout,
            Optional<Map<String, Object>> clusterNodeSet,
            String clusterName,
            boolean trustsWallClocks,
            String sidecarImage) {

        /**
         * The namespaces that can have node sets. These are the given ones and the namespace of the cluster's node set.
         */
        public Set<String> watched(Set<String> namespaces) {
            return clusterNodeSet.isEmpty()
                    ? namespaces
                    : Stream.concat(namespaces.stream(), Stream.of(operatorNamespace))
                            .collect(Collectors.toSet());
        }

        /** Whether the set is the cluster's Redis. */
        public boolean isForAll(RedisNodeSet set) {
            return set.getMetadata().getName().equals(PodContract.CLUSTER_NODE_SET)
                    && set.getMetadata().getNamespace().equals(operatorNamespace);
        }
    }

    @Override
    public List<EventSource<?, RedisNodeSet>> prepareEventSources(EventSourceContext<RedisNodeSet> context) {
        InformerEventSource<Secret, RedisNodeSet> secrets = new TidyEventSource<>(
                InformerEventSourceConfiguration.from(Secret.class, RedisNodeSet.class)
                        .withLabelSelector(Labels.SELECTOR)
                        .withInformerListLimit(PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(this::nodeSetOf)
                        .build(),
                context);
        List<EventSource<?, RedisNodeSet>> sources = new ArrayList<>(
                EventSourceUtils.dependentEventSources(context, services, statefulSets, budgets, networkPolicies));
        sources.add(secrets);
        InformerEventSource<DistributedLock, RedisNodeSet> locks = new TidyEventSource<>(
                InformerEventSourceConfiguration.from(DistributedLock.class, RedisNodeSet.class)
                        .withInformerListLimit(PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(lock -> Optional.ofNullable(
                                        lock.getSpec().nodeSet())
                                .map(set -> Set.of(
                                        new ResourceID(set, lock.getMetadata().getNamespace())))
                                .orElse(Set.of()))
                        // Updates do not matter here, because a lock never changes its node set.
                        .withOnUpdateFilter((_, _) -> false)
                        .build(),
                context);
        sources.add(locks);
        SimpleInboundEventSource<RedisNodeSet> watches = new SimpleInboundEventSource<>("other-clusters");
        sources.add(watches);
        sharedSets.follow(context.getPrimaryCache()::get, watches::propagateEvent);
        SecretStore opened = new SecretStore(client, secrets, settings.operatorNamespace());
        store = opened;
        directory = openDirectory.apply(
                new Tenants.Sources(context.getPrimaryCache()::list, locks, opened, events, watches::propagateEvent));
        sources.add(new TidyEventSource<>(
                InformerEventSourceConfiguration.from(Pod.class, RedisNodeSet.class)
                        .withLabelSelector(Labels.SELECTOR + ',' + Labels.NODE_SET)
                        .withInformerListLimit(PAGE_SIZE)
                        .withSecondaryToPrimaryMapper(pod -> Stream.ofNullable(
                                        pod.getMetadata().getLabels().get(Labels.NODE_SET))
                                .map(set ->
                                        new ResourceID(set, pod.getMetadata().getNamespace()))
                                .collect(Collectors.toSet()))
                        // Only the machine matters here. The StatefulSet shows whether a pod is Ready.
                        .withOnUpdateFilter(
                                (now, before) -> !Placement.machineOf(now).equals(Placement.machineOf(before)))
                        .build(),
                context));
        return sources;
    }

    /**
     * Finds the node set of a Secret. The credentials of namespaces on the cluster's Redis belong to the cluster's set.
     */
    private Set<ResourceID> nodeSetOf(Secret secret) {
        String set = secret.getMetadata().getLabels().get(Labels.NODE_SET);
        boolean isShared = secret.getMetadata().getName().equals(PodContract.CLUSTER_CREDENTIALS);
        return set == null
                ? Set.of()
                : Set.of(new ResourceID(
                        set,
                        isShared
                                ? settings.operatorNamespace()
                                : secret.getMetadata().getNamespace()));
    }

    public boolean isOpenShift() {
        return assignsUsers;
    }

    /** How many sets have a majority on one Kubernetes node. 0 on a standby. */
    public int crowdedSets() {
        return crowded.count();
    }

    /** How many sets lack memory or connections. 0 on a standby. */
    public int exhaustedSets() {
        return exhausted.count();
    }

    @Override
    public UpdateControl<RedisNodeSet> reconcile(RedisNodeSet set, Context<RedisNodeSet> context) {
        // Only here, because the cache cannot be read before it has started.
        crowded.follow(context.getPrimaryCache()::list);
        exhausted.follow(context.getPrimaryCache()::list);
        Optional<String> unknown = UnknownValues.in(set);
        if (unknown.isPresent()) {
            events.warning(set, "UnknownValue", "", unknown.get() + "; until then, it leaves this node set as it is");
            return UpdateControl.noUpdate();
        }
        Tenants tenants = Objects.requireNonNull(directory).of(set);
        return show(
                set.getSpec().external() == null ? keep(set, tenants, context) : watch(set, tenants, context), tenants);
    }

    /** What the operator logs in with on the nodes of a set. May block for a call to the API server. Thread-safe. */
    public NodeClient.Credentials credentials(RedisNodeSet set) {
        SecretStore secrets = Objects.requireNonNull(store);
        if (set.getSpec().external() != null) {
            return ExternalLogin.of(set, secrets).credentials();
        }
        NodeSetNames names = NodeSetNames.of(set);
        return Optional.of(secrets.cache())
                .filter(InformerEventSource::isRunning)
                .flatMap(cache -> cache.get(new ResourceID(names.nodeFiles(), names.namespace())))
                .or(() -> secrets.read(names.namespace(), names.nodeFiles()))
                .map(NodeFiles::credentials)
                .orElse(NodeClient.Credentials.NONE);
    }

    /** Inspects external nodes, and runs the one of this cluster, if the set has one. */
    private NodeSetStatus watch(RedisNodeSet set, Tenants tenants, Context<RedisNodeSet> context) {
        SecretStore secrets = Objects.requireNonNull(store);
        ExternalLogin login = ExternalLogin.of(set, secrets);
        ApplyErrors errors = new ApplyErrors();
        Optional<LocalNodes.Applied> local = localNodes.apply(set, login, secrets, context, errors);
        NodeClient.Credentials credentials = login.credentials();
        sharedSets.watch(set, credentials);
        Progress admitted = NodeBootstrap.external(set);
        List<Node> seen =
                nodes.inspect(set, credentials).stream().map(login::explain).toList();
        if (!NodeSetNames.isDurable(set)) {
            copyKeptKeys(set, credentials, seen);
        }
        if (NodeSetNames.clusters(set).isEmpty()) {
            watchQuarantine(set, tenants, seen, credentials);
        }
        Optional<ReplacementPlan> plan = local.map(it -> localNodes.advance(it, credentials, seen, errors));
        return new NodeSetStatus(
                set,
                admitted,
                seen,
                plan,
                tenants.usage(),
                false,
                errors.text(),
                Optional.empty(),
                Optional.empty(),
                login.defect(),
                local.map(it -> LocalNodeCondition.of(it, seen)),
                Optional.empty());
    }

    private NodeSetStatus keep(RedisNodeSet set, Tenants tenants, Context<RedisNodeSet> context) {
        ApplyErrors errors = new ApplyErrors();
        Optional<NodeFiles> kept = errors.attempt("Secret", () -> tenants.updateUsers(errors));
        if (kept.isEmpty()) {
            return NodeSetStatus.refused(set, tenants.usage(), errors);
        }
        NodeFiles files = kept.get();
        Survey survey = survey(set, context);
        apply(set, tenants, new NodeSetResources(set, files), survey, context, errors);
        // Read the StatefulSets before the nodes are inspected. Otherwise a pod that is replaced in between would seem
        // to vote.
        List<StatefulSet> before = nodesOf(set, context);
        Progress admitted = bootstrap.admit(set, files.credentials(), errors);
        // Before the bootstrap, no node votes. So the operator can replace a node that does not start.
        Supplier<List<Node>> inspection = () -> admitted.isOver() ? inspect(set, tenants, files, before) : List.of();
        List<Node> seen = inspection.get();
        // Before a short quarantine ends, and before a pod is Ready, because the next node may be evicted then.
        copyKeptKeys(set, files.credentials(), seen);
        // Before the other steps, because a quarantine counts from the time at which it is first seen.
        Optional<Instant> quorumExpectedAt = watchQuarantine(set, tenants, seen, files.credentials());
        errors.applyOrThrow("Pod", () -> replacement.showVotes(before, seen));
        Optional<Instant> heldUntil =
                NodeCertificates.heldUntil(files, settings.secretPropagationTimeout(), wallClock.instant());
        ReplacementPlan plan = replacement.advance(set, before, seen, heldUntil, inspection, errors);
        Optional<SpreadCondition> placed = spread.advance(
                survey,
                before,
                () -> plan.isOver()
                        && heldUntil.isEmpty()
                        && errors.isEmpty()
                        && allowsEviction(set, context)
                        && allVote(set, inspection.get()),
                errors);
        return new NodeSetStatus(
                set,
                admitted,
                seen,
                admitted.isOver() ? Optional.of(plan) : Optional.empty(),
                tenants.usage(),
                tenants.isPasswordChanging(files),
                errors.text(),
                admitted.isOver() ? tenants.fit() : Optional.empty(),
                placed,
                Optional.empty(),
                Optional.empty(),
                quorumExpectedAt);
    }

    private void copyKeptKeys(RedisNodeSet set, NodeClient.Credentials credentials, List<Node> seen) {
        if (seen.stream().filter(node -> node.state() != State.Unreachable).count() > 1) {
            List<NodeStatus.State> states = seen.stream()
                    .map(node -> NodeStatus.State.valueOf(node.state().name().toUpperCase(Locale.ROOT)))
                    .toList();
            nodes.shared(set, credentials, it -> KeptKeys.copy(it.set(NodeSetNames.uid(set)), states));
        }
    }

    private Survey survey(RedisNodeSet set, Context<RedisNodeSet> context) {
        List<StatefulSet> present = nodesOf(set, context);
        boolean areReady = present.stream().filter(NodeReplacement::isReady).count()
                == set.getSpec().nodes();
        return spread.survey(
                set, present, context.getSecondaryResources(Pod.class), NodeBootstrap.isAdmitted(set), areReady);
    }

    /** The StatefulSets of a set's nodes, in order. */
    private static List<StatefulSet> nodesOf(RedisNodeSet set, Context<RedisNodeSet> context) {
        return context.getSecondaryResourcesAsStream(StatefulSet.class)
                .filter(node -> NodeSetNames.isNode(set, node.getMetadata().getName()))
                .sorted(Comparator.comparing(node -> node.getMetadata().getName()))
                .toList();
    }

    private static boolean allVote(RedisNodeSet set, List<Node> seen) {
        return seen.stream().filter(node -> node.state() == State.Voting).count()
                == set.getSpec().nodes();
    }

    /** A refused eviction would count as a move. */
    private static boolean allowsEviction(RedisNodeSet set, Context<RedisNodeSet> context) {
        return context.getSecondaryResourcesAsStream(PodDisruptionBudget.class)
                .filter(budget -> budget.getMetadata()
                        .getName()
                        .equals(NodeSetNames.of(set).all()))
                .anyMatch(budget -> budget.getStatus() != null
                        && Objects.requireNonNullElse(budget.getStatus().getDisruptionsAllowed(), 0) > 0);
    }

    private void apply(
            RedisNodeSet set,
            Tenants tenants,
            NodeSetResources resources,
            Survey survey,
            Context<RedisNodeSet> context,
            ApplyErrors errors) {
        NetworkPolicy policy = resources.networkPolicy(settings.operatorNamespace(), tenants.areInAllNamespaces());
        errors.collect("Service", () -> services.apply(set, resources.services(), context));
        if (settings.isForAll(set)) {
            // They only save time, so a quota that refuses them must not show as a fault.
            new ApplyErrors().collect("Service", () -> services.apply(set, resources.clusterIpServices(), context));
        }
        errors.collect("NetworkPolicy", () -> networkPolicies.apply(set, List.of(policy), context));
        errors.collect("PodDisruptionBudget", () -> budgets.apply(set, List.of(resources.budget()), context));
        errors.collect(
                "StatefulSet",
                () -> statefulSets.apply(
                        set, resources.statefulSets(assignsUsers, survey.present(), survey::ruleOf), context));
    }

    private List<Node> inspect(RedisNodeSet set, Tenants tenants, NodeFiles files, List<StatefulSet> before) {
        List<Node> seen = nodes.inspect(set, files.credentials());
        Set<String> ready = before.stream()
                .filter(NodeReplacement::isReady)
                .map(node -> node.getMetadata().getName())
                .collect(Collectors.toSet());
        return tenants.addVotes(seen, ready);
    }

    /** Returns when the last of the set and its logical sets will probably have a quorum again. */
    private Optional<Instant> watchQuarantine(
            RedisNodeSet set, Tenants tenants, List<Node> seen, NodeClient.Credentials credentials) {
        Set<String> uids = new HashSet<>(tenants.withoutAllVotes());
        if (seen.stream().anyMatch(node -> node.state() == State.Quarantined)) {
            uids.add(set.getMetadata().getUid());
        }
        Map<String, Instant> expected = nodes.watchQuarantine(set, uids, tenants.earlyAdmissions(), credentials);
        tenants.expectQuorums(expected);
        return expected.values().stream().max(Comparator.naturalOrder());
    }

    private UpdateControl<RedisNodeSet> show(NodeSetStatus view, Tenants tenants) {
        boolean isSettled = view.isWell() && tenants.isSettled();
        boolean stopsAllLocks = tenants.areInAllNamespaces() && !view.hasQuorum();
        Duration weak = view.bootstrap().isOver() && !stopsAllLocks ? LOOK_WHEN_WEAK : LOOK_WHEN_STARTING;
        Duration well =
                view.spread().filter(SpreadCondition::awaitsMachine).isPresent() ? LOOK_WHEN_CROWDED : LOOK_WHEN_WELL;
        Duration next = isSettled ? well : weak;
        RedisNodeSetStatus status = view.status(wallClock, sharedSets.agreement(view.set()));
        if (!status.equals(view.set().getStatus())) {
            if (view.bootstrap().isOver()) {
                StatusPatch.write(client, view.set(), status);
            } else {
                // Another replica may have recorded progress that the cache does not show yet.
                StatusPatch.writeIfUnchanged(client, view.set(), status);
            }
        }
        return UpdateControl.<RedisNodeSet>noUpdate().rescheduleAfter(next);
    }
}
