package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.AdoptionPermission;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.nodeset.clusters.LocalNodeCondition;
import dev.holdfast.operator.nodeset.clusters.LocalNodes;
import dev.holdfast.operator.nodeset.clusters.SharedSets;
import dev.holdfast.operator.nodeset.external.ExternalLogin;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap.Progress;
import dev.holdfast.operator.nodeset.managed.NodeCertificates;
import dev.holdfast.operator.nodeset.managed.NodeObjects;
import dev.holdfast.operator.nodeset.managed.NodeReplacement;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.managed.NodeSetResources;
import dev.holdfast.operator.nodeset.managed.NodeVolumes;
import dev.holdfast.operator.nodeset.managed.PendingPods;
import dev.holdfast.operator.nodeset.managed.RefusedPods;
import dev.holdfast.operator.nodeset.placement.NodeSpread;
import dev.holdfast.operator.nodeset.placement.NodeSpread.Survey;
import dev.holdfast.operator.nodeset.placement.SpreadCondition;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.operator.nodeset.redis.NodeClient.Inspection;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.redis.KeptKeys;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.javaoperatorsdk.operator.api.reconciler.Context;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * One reconciliation of one node set. {@link #reconcileManagedNodes} and {@link #reconcileExternalNodes} list the
 * steps, whose order follows three rules:
 *
 * <ul>
 *   <li>StatefulSets and pods are read before the Redis nodes are inspected. Otherwise a pod that is replaced in
 *       between would appear to vote.
 *   <li>Keys that {@code keepFor} retains are copied to a restarted node before its quarantine ends early and before
 *       its pod becomes Ready, because the next node may be evicted from then on.
 *   <li>Quarantine monitoring starts before any pod is changed, because a quarantine is timed from when it is first
 *       observed.
 * </ul>
 */
final class NodeSetReconciliation {

    private static final Duration POLL_WHEN_HEALTHY = Duration.ofSeconds(30);
    private static final Duration POLL_WHEN_CROWDED = Duration.ofSeconds(10);
    private static final Duration POLL_WHEN_DEGRADED = Duration.ofSeconds(3);
    /**
     * The poll interval during the bootstrap, and while the cluster-wide node set has no quorum. No event signals that a new
     * Redis node is running, because its pod becomes Ready only once it votes.
     */
    private static final Duration POLL_WHEN_STARTING = Duration.ofSeconds(1);

    /** The collaborators that all node set reconciliations share. */
    record Tools(
            KubernetesClient client,
            Clock wallClock,
            NodeSetSettings settings,
            NodeClient nodes,
            NodeObjects objects,
            NodeBootstrap bootstrap,
            NodeReplacement replacement,
            NodeSpread spread,
            LocalNodes localNodes,
            SharedSets sharedSets,
            StandbyWatch standbyWatch,
            Function<RedisNodeSet, Optional<ConfiguredCondition>> configured) {}

    private final Tools tools;
    private final RedisNodeSet set;
    private final Tenants tenants;
    private final Context<RedisNodeSet> context;
    private final ApplyErrors errors = new ApplyErrors();

    NodeSetReconciliation(Tools tools, RedisNodeSet set, Tenants tenants, Context<RedisNodeSet> context) {
        this.tools = tools;
        this.set = set;
        this.tenants = tenants;
        this.context = context;
    }

    /** Reconciles the node set, and returns the delay until the next reconciliation. */
    Duration run(SecretStore secrets) {
        NodeSetStatus status =
                set.getSpec().external() == null ? reconcileManagedNodes() : reconcileExternalNodes(secrets);
        writeStatus(status);
        new NodeVolumes(tools.client)
                .excludeFromBackups(
                        context.getSecondaryResourcesAsStream(StatefulSet.class).toList(),
                        context.getSecondaryResources(Pod.class));
        return pollInterval(status);
    }

    /** Reconciles a set whose Redis nodes the operator runs, that is, one without {@code external}. */
    private NodeSetStatus reconcileManagedNodes() {
        Optional<NodeFiles> updated = errors.applyRequired("Secret", () -> tenants.updateUsers(errors));
        if (updated.isEmpty()) {
            // Without the nodes' Secret, the operator cannot log in to them.
            return new NodeSetStatus(
                    set, Progress.recorded(set).orElseGet(() -> Progress.refused(refusals())), List.of());
        }
        NodeFiles files = updated.get();
        Survey placement = surveyPlacement();
        applyObjects(files, placement);
        List<StatefulSet> statefulSets = NodeObjects.statefulSetsOf(set, context);
        new RefusedPods(tools.client).addTo(errors, statefulSets);
        PendingPods pending = new PendingPods(context.getSecondaryResources(Pod.class));
        Progress bootstrap = tools.bootstrap.admit(set, files.credentials(), pending, errors);
        // Before the bootstrap, report no node as voting, so that a pod that fails to start can be replaced.
        Supplier<Inspection> inspect =
                () -> bootstrap.isOver() ? inspectNodes(files, statefulSets) : new Inspection(List.of(), Map.of());
        Supplier<List<Node>> inspection = () -> inspect.get().nodes();
        Inspection found = inspect.get();
        List<Node> nodes = found.nodes().stream().map(pending::explain).toList();
        NodeSetStatus status = new NodeSetStatus(set, bootstrap, withClusterIps(nodes));
        status.causes = found.causes();
        boolean haveKeptKeys = copyKeptKeys(nodes, files.credentials());
        if (tenants.areInAllNamespaces()) {
            takeOverWatch(haveKeptKeys);
        }
        status.quorumExpectedAt = watchQuarantines(nodes, files.credentials());
        errors.runRequired("Pod", () -> tools.replacement.showVotes(statefulSets, nodes));
        boolean isUpToDate = replaceOutdatedPod(files, statefulSets, inspection, status);
        status.spread = spreadPods(placement, statefulSets, isUpToDate, inspection);
        status.isPasswordChanging = tenants.isPasswordChanging(files);
        status.capacity = bootstrap.isOver() ? tenants.fit() : Optional.empty();
        return status;
    }

    /**
     * Reconciles a set with {@code external}: inspects its Redis nodes and, in a multi-cluster set, runs this cluster's
     * node.
     */
    private NodeSetStatus reconcileExternalNodes(SecretStore secrets) {
        ExternalLogin login = ExternalLogin.of(set, secrets);
        Credentials credentials = login.credentials();
        Optional<LocalNodes.Applied> local = tools.localNodes.apply(set, login, secrets, context, errors);
        tools.sharedSets.watch(set, credentials);
        Inspection found = tools.nodes.inspect(set, credentials);
        List<Node> nodes = login.explain(found);
        NodeSetStatus status = new NodeSetStatus(set, NodeBootstrap.external(set), nodes);
        status.causes = found.causes();
        if (!NodeSetNames.isDurable(set)) {
            copyKeptKeys(nodes, credentials);
        }
        if (NodeSetNames.sharingClusters(set).isEmpty()) {
            watchQuarantines(nodes, credentials);
        }
        status.replacement = local.map(it -> tools.localNodes.advance(it, credentials, nodes, errors));
        status.localNode = local.map(it -> LocalNodeCondition.of(it, nodes));
        status.secretDefect = login.defect();
        return status;
    }

    /** Determines where the Redis pods run. Each StatefulSet's scheduling rule depends on that. */
    private Survey surveyPlacement() {
        List<StatefulSet> present = NodeObjects.statefulSetsOf(set, context);
        boolean areReady = present.stream().filter(NodeReplacement::isReady).count()
                == set.getSpec().nodes();
        return tools.spread.survey(
                set, present, context.getSecondaryResources(Pod.class), NodeBootstrap.isAdmitted(set), areReady);
    }

    private void applyObjects(NodeFiles files, Survey placement) {
        NodeObjects objects = tools.objects;
        NodeSetResources wanted = new NodeSetResources(set, files);
        NetworkPolicy policy = wanted.networkPolicy(
                tools.settings.operatorNamespace(), tenants.areInAllNamespaces(), tools.settings.operatorCidrs());
        errors.applyOptional("Service", () -> objects.services.apply(set, wanted.services(), context));
        // The nodes work without the ClusterIP Services, so do not report it in the status if a quota rejects them.
        new ApplyErrors().applyOptional("Service", () -> objects.services.apply(set, wanted.clusterIpServices(), context));
        errors.applyOptional("NetworkPolicy", () -> objects.networkPolicies.apply(set, List.of(policy), context));
        errors.applyOptional("PodDisruptionBudget", () -> objects.budgets.apply(set, wanted.budgets(), context));
        errors.applyOptional(
                "StatefulSet",
                () -> objects.statefulSets.apply(
                        set,
                        wanted.statefulSets(objects.assignsUsers, placement.present(), placement::ruleOf),
                        context));
    }

    /**
     * Inspects the Redis nodes. A node counts as voting only if it votes on the set itself and on every tenant's
     * logical set.
     */
    private Inspection inspectNodes(NodeFiles files, List<StatefulSet> statefulSets) {
        Set<String> ready = statefulSets.stream()
                .filter(NodeReplacement::isReady)
                .map(node -> node.getMetadata().getName())
                .collect(Collectors.toSet());
        Inspection own = tools.nodes.inspect(set, files.credentials());
        return new Inspection(tenants.addVotes(own.nodes(), ready), own.causes());
    }

    /** Adds each node's ClusterIP to its status entry, from which it is copied into the lock files. */
    private List<Node> withClusterIps(List<Node> nodes) {
        Map<String, String> ips = context.getSecondaryResourcesAsStream(Service.class)
                .filter(service ->
                        service.getSpec() != null && service.getSpec().getClusterIP() != null)
                .filter(service -> !service.getSpec().getClusterIP().equals("None") && !service.isMarkedForDeletion())
                .collect(Collectors.toMap(
                        service -> service.getMetadata().getName(),
                        service -> service.getSpec().getClusterIP()));
        return nodes.stream()
                .map(node -> new Node(
                        node.name(),
                        node.address(),
                        node.state(),
                        node.reason(),
                        ips.get(PodContract.clusterIpService(node.name()))))
                .toList();
    }

    /**
     * Copies the keys that {@code keepFor} still blocks to Redis nodes that have restarted. Returns whether all nodes
     * have them.
     */
    private boolean copyKeptKeys(List<Node> nodes, Credentials credentials) {
        if (nodes.stream().filter(node -> node.state() != State.Unreachable).count() <= 1) {
            return nodes.size() == 1;
        }
        List<NodeStatus.State> states = nodes.stream()
                .map(node -> NodeStatus.State.valueOf(node.state().name().toUpperCase(Locale.ROOT)))
                .toList();
        return tools
                .nodes
                .shared(set, credentials, it -> KeptKeys.copy(it.set(NodeSetNames.uid(set)), it.resolver(), states))
                .stream()
                .allMatch(new Outcome.Done<>(true)::equals);
    }

    /**
     * Takes over the quarantine timers that this replica started as a standby. If a node still lacks keys that
     * {@code keepFor} retains, the timers restart instead, which leaves time to retry the copy.
     */
    private void takeOverWatch(boolean haveKeptKeys) {
        if (haveKeptKeys) {
            tools.standbyWatch.handOver(tenants.earlyAdmissions());
        } else {
            tools.standbyWatch.end();
        }
    }

    /**
     * Monitors the quarantines of the set and its logical sets. Returns when the last of them is expected to regain its
     * quorum.
     */
    private Optional<Instant> watchQuarantines(List<Node> nodes, Credentials credentials) {
        Set<String> uids = new HashSet<>(tenants.withoutAllVotes());
        if (nodes.stream().anyMatch(node -> node.state() == State.Quarantined)) {
            uids.add(set.getMetadata().getUid());
        }
        Map<String, Instant> expected = tools.nodes.watchQuarantine(set, uids, tenants.earlyAdmissions(), credentials);
        tenants.expectQuorums(expected);
        return expected.values().stream().max(Comparator.naturalOrder());
    }

    /**
     * Evicts one pod with an outdated template if that is safe. Returns whether all pods are up to date and no CA
     * change is delaying restarts.
     */
    private boolean replaceOutdatedPod(
            NodeFiles files, List<StatefulSet> statefulSets, Supplier<List<Node>> inspection, NodeSetStatus status) {
        Optional<Instant> heldUntil =
                NodeCertificates.heldUntil(files, tools.settings.secretPropagationTimeout(), tools.wallClock.instant());
        ReplacementPlan plan =
                tools.replacement.advance(set, statefulSets, status.nodes, heldUntil, inspection, errors);
        status.replacement = status.bootstrap.isOver() ? Optional.of(plan) : Optional.empty();
        return plan.isOver() && heldUntil.isEmpty();
    }

    /**
     * Evicts one Redis pod that shares its Kubernetes node, if that is safe. The PodDisruptionBudget is checked first,
     * because a rejected eviction would still count as a move.
     */
    private Optional<SpreadCondition> spreadPods(
            Survey placement, List<StatefulSet> statefulSets, boolean isUpToDate, Supplier<List<Node>> inspection) {
        return tools.spread.advance(
                placement,
                statefulSets,
                () -> isUpToDate
                        && errors.isEmpty()
                        && NodeObjects.allowsEviction(set, context)
                        && inspection.get().stream()
                                        .filter(node -> node.state() == State.Voting)
                                        .count()
                                == set.getSpec().nodes(),
                errors);
    }

    private String refusals() {
        return errors.joinedMessages(() -> AdoptionPermission.of(set, tools.settings.operatorNamespace()));
    }

    private void writeStatus(NodeSetStatus status) {
        status.usage = tenants.usage();
        status.refused = refusals();
        status.configured = tools.configured.apply(set);
        status.agreement = tools.sharedSets.agreement(set);
        RedisNodeSetStatus wanted = status.build(tools.wallClock);
        if (wanted.equals(set.getStatus())) {
            return;
        }
        if (status.bootstrap.isOver()) {
            StatusPatch.write(tools.client, set, wanted);
        } else {
            // Use optimistic locking, because another replica may have recorded bootstrap progress that is not in the
            // cache yet.
            StatusPatch.writeIfUnchanged(tools.client, set, wanted);
        }
    }

    private Duration pollInterval(NodeSetStatus status) {
        if (status.isHealthy() && tenants.isSettled()) {
            return status.spread.filter(SpreadCondition::awaitsMachine).isPresent()
                    ? POLL_WHEN_CROWDED
                    : POLL_WHEN_HEALTHY;
        }
        boolean stopsAllLocks = tenants.areInAllNamespaces() && !status.hasQuorum();
        return status.bootstrap.isOver() && !stopsAllLocks ? POLL_WHEN_DEGRADED : POLL_WHEN_STARTING;
    }
}
