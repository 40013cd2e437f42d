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
import dev.holdfast.operator.nodeset.external.ExternalCredentialsSecret;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap;
import dev.holdfast.operator.nodeset.managed.NodeBootstrap.Progress;
import dev.holdfast.operator.nodeset.managed.NodeCertificates;
import dev.holdfast.operator.nodeset.managed.NodeDependentResources;
import dev.holdfast.operator.nodeset.managed.NodeReplacement;
import dev.holdfast.operator.nodeset.managed.NodeReplacement.ReplacementPlan;
import dev.holdfast.operator.nodeset.managed.NodeSetResources;
import dev.holdfast.operator.nodeset.managed.NodeVolumes;
import dev.holdfast.operator.nodeset.managed.PendingPodDiagnosis;
import dev.holdfast.operator.nodeset.managed.PodCreationFailures;
import dev.holdfast.operator.nodeset.placement.NodeSpreader;
import dev.holdfast.operator.nodeset.placement.NodeSpreader.PlacementAnalysis;
import dev.holdfast.operator.nodeset.placement.SpreadCondition;
import dev.holdfast.operator.nodeset.redis.KeptKeysProgress;
import dev.holdfast.operator.nodeset.redis.NodeClient;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.operator.nodeset.redis.NodeClient.InspectionResult;
import dev.holdfast.operator.nodeset.redis.NodeFiles;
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
 *   <li>StatefulSets and pods are read before the Redis nodes are inspected. Otherwise, if a pod is replaced in
 *       between, the new pod would appear to count toward the quorum because the old one did.
 *   <li>Keys that stay locked after their release ({@code keepFor}) are copied to a restarted node first, for one time
 *       slice. Until that copy is complete, no other node is evicted, and the restarted pod does not become Ready.
 *   <li>Quarantine monitoring starts before any pod is changed, because a quarantine is timed from when it is first
 *       observed. The quarantine is the time for which a restarted node stays out of the quorum.
 * </ul>
 */
final class NodeSetReconciliation {

    private static final Duration HEALTHY_POLL_INTERVAL = Duration.ofSeconds(30);
    private static final Duration POLL_INTERVAL_WHILE_PODS_COLOCATED = Duration.ofSeconds(10);
    private static final Duration DEGRADED_POLL_INTERVAL = Duration.ofSeconds(3);
    /**
     * The poll interval during the bootstrap, and while the cluster-wide node set has no quorum. No event signals that
     * a new Redis node is running, because its pod becomes Ready only once the node counts toward the quorum.
     */
    private static final Duration STARTUP_POLL_INTERVAL = Duration.ofSeconds(1);
    /** The pause between two time slices of a copy of kept keys. */
    private static final Duration COPY_PAUSE = Duration.ofSeconds(1);

    /** The collaborators that all node set reconciliations share. */
    record Dependencies(
            KubernetesClient client,
            Clock wallClock,
            NodeSetSettings settings,
            NodeClient nodeClient,
            NodeDependentResources dependentResources,
            NodeBootstrap bootstrap,
            NodeReplacement nodeReplacement,
            NodeSpreader spreader,
            LocalNodes localNodes,
            SharedSets sharedSets,
            StandbyQuarantineWatch standbyQuarantineWatch,
            Function<RedisNodeSet, Optional<ConfiguredCondition>> configuredCondition) {}

    private final Dependencies dependencies;
    private final RedisNodeSet set;
    private final Tenants tenants;
    private final Context<RedisNodeSet> context;
    private final ApplyErrors errors = new ApplyErrors();

    NodeSetReconciliation(Dependencies dependencies, RedisNodeSet set, Tenants tenants, Context<RedisNodeSet> context) {
        this.dependencies = dependencies;
        this.set = set;
        this.tenants = tenants;
        this.context = context;
    }

    /** Reconciles the node set, and returns the delay until the next reconciliation. */
    Duration run(SecretStore secrets) {
        NodeSetStatusBuilder status =
                set.getSpec().external() == null ? reconcileManagedNodes() : reconcileExternalNodes(secrets);
        writeStatus(status);
        new NodeVolumes(dependencies.client)
                .excludeFromBackups(
                        context.getSecondaryResourcesAsStream(StatefulSet.class).toList(),
                        context.getSecondaryResources(Pod.class));
        return pollInterval(status);
    }

    /** Reconciles a set whose Redis nodes the operator runs, that is, one without {@code spec.external}. */
    private NodeSetStatusBuilder reconcileManagedNodes() {
        Optional<NodeFiles> updated = errors.applyOrThrowIfTransient("Secret", () -> tenants.updateUsers(errors));
        if (updated.isEmpty()) {
            // Without the nodes' Secret, the operator cannot log in to them.
            return new NodeSetStatusBuilder(
                    set,
                    Progress.fromStatus(set).orElseGet(() -> Progress.objectRejected(describeApplyErrors())),
                    List.of());
        }
        NodeFiles files = updated.get();
        PlacementAnalysis placement = analyzePlacement();
        applyObjects(files, placement);
        List<StatefulSet> statefulSets = NodeDependentResources.statefulSetsOf(set, context);
        new PodCreationFailures(dependencies.client).addTo(errors, statefulSets);
        PendingPodDiagnosis pending = new PendingPodDiagnosis(context.getSecondaryResources(Pod.class));
        Progress bootstrap = dependencies.bootstrap.bootstrapIfNeeded(set, files.credentials(), pending, errors);
        // Until the new set is bootstrapped, report no Redis node as counting toward the quorum, so that a pod that
        // fails to start can be replaced.
        Supplier<InspectionResult> inspect = () ->
                bootstrap.isComplete() ? inspectNodes(files, statefulSets) : new InspectionResult(List.of(), Map.of());
        Supplier<List<Node>> reinspectNodes = () -> inspect.get().nodes();
        InspectionResult found = inspect.get();
        List<Node> nodes =
                found.nodes().stream().map(pending::withReasonWhyPodIsPending).toList();
        NodeSetStatusBuilder status = new NodeSetStatusBuilder(set, bootstrap, withClusterIps(nodes));
        status.failureCausesByNode = found.failureCausesByNode();
        status.keptKeys = KeptKeysProgress.advance(dependencies.nodeClient, set, files.credentials(), nodes);
        if (tenants.spansAllNamespaces()) {
            adoptQuarantineTimersStartedAsStandbyReplica(!nodes.isEmpty()
                    && nodes.stream().noneMatch(node -> node.state() == State.Unreachable)
                    && status.keptKeys.awaitedNodes().isEmpty());
        }
        status.quorumExpectedAt = watchQuarantinesAndEstimateQuorumTime(nodes, files.credentials());
        errors.runOrThrowIfTransient(
                "Pod", () -> dependencies.nodeReplacement.syncReadinessGates(statefulSets, nodes, status.keptKeys));
        boolean isUpToDate = replaceOutdatedPod(files, statefulSets, reinspectNodes, status);
        status.spreadCondition = spreadPods(placement, statefulSets, isUpToDate && status.isHealthy(), reinspectNodes);
        status.isRotatingPassword = tenants.isRotatingPassword(files);
        status.capacityCondition = bootstrap.isComplete() ? tenants.capacityCondition() : Optional.empty();
        return status;
    }

    /**
     * Reconciles a set with {@code spec.external}: inspects its Redis nodes and, in a multi-cluster set, runs this
     * cluster's node.
     */
    private NodeSetStatusBuilder reconcileExternalNodes(SecretStore secrets) {
        ExternalCredentialsSecret credentialsSecret = ExternalCredentialsSecret.of(set, secrets);
        Credentials credentials = credentialsSecret.credentials();
        Optional<LocalNodes.LocalNodeSnapshot> local =
                dependencies.localNodes.apply(set, credentialsSecret, secrets, context, errors);
        dependencies.sharedSets.watch(set, credentials);
        InspectionResult found = dependencies.nodeClient.inspect(set, credentials);
        List<Node> nodes = credentialsSecret.explainLoginFailures(found);
        NodeSetStatusBuilder status = new NodeSetStatusBuilder(set, NodeBootstrap.progressOfExternalSet(set), nodes);
        status.failureCausesByNode = found.failureCausesByNode();
        if (!NodeSetNames.isDurable(set)) {
            status.keptKeys = KeptKeysProgress.advance(dependencies.nodeClient, set, credentials, nodes);
        }
        if (NodeSetNames.sharingClusterNames(set).isEmpty()) {
            watchQuarantinesAndEstimateQuorumTime(nodes, credentials);
        }
        status.rollingUpdatePlan = local.map(it -> dependencies.localNodes.updatePodReadinessAndEvictIfOutdated(
                it, credentials, nodes, status.keptKeys, errors));
        status.localNodeCondition = local.map(it -> LocalNodeCondition.of(it, nodes));
        status.credentialsSecretError = credentialsSecret.validationError();
        return status;
    }

    /** Determines where the Redis pods run. Each StatefulSet's scheduling rule depends on that. */
    private PlacementAnalysis analyzePlacement() {
        List<StatefulSet> present = NodeDependentResources.statefulSetsOf(set, context);
        boolean areAllPodsReady =
                present.stream().filter(NodeReplacement::isReady).count()
                        == set.getSpec().nodes();
        return dependencies.spreader.analyzePlacement(
                set,
                present,
                context.getSecondaryResources(Pod.class),
                NodeBootstrap.isBootstrapped(set),
                areAllPodsReady);
    }

    private void applyObjects(NodeFiles files, PlacementAnalysis placement) {
        NodeDependentResources objects = dependencies.dependentResources;
        NodeSetResources wanted = new NodeSetResources(set, files);
        NetworkPolicy policy = wanted.networkPolicy(
                dependencies.settings.operatorNamespace(),
                tenants.spansAllNamespaces(),
                dependencies.settings.operatorHostNetworkCidrs());
        errors.applyAndRecordFailure("Service", () -> objects.services.apply(set, wanted.services(), context));
        // The nodes work without the ClusterIP Services, so do not report it in the status if a quota rejects them.
        new ApplyErrors()
                .applyAndRecordFailure(
                        "Service", () -> objects.services.apply(set, wanted.clusterIpServices(), context));
        errors.applyAndRecordFailure(
                "NetworkPolicy", () -> objects.networkPolicies.apply(set, List.of(policy), context));
        errors.applyAndRecordFailure(
                "PodDisruptionBudget", () -> objects.disruptionBudgets.apply(set, wanted.disruptionBudgets(), context));
        errors.applyAndRecordFailure(
                "StatefulSet",
                () -> objects.statefulSets.apply(
                        set,
                        wanted.statefulSets(
                                objects.platformAssignsUserIds, placement.statefulSets(), placement::spreadRuleFor),
                        context));
    }

    /**
     * Inspects the Redis nodes. A node is reported as voting only if it counts toward the quorum of the node set
     * itself, and of every namespace's logical set on it.
     */
    private InspectionResult inspectNodes(NodeFiles files, List<StatefulSet> statefulSets) {
        Set<String> ready = statefulSets.stream()
                .filter(NodeReplacement::isReady)
                .map(node -> node.getMetadata().getName())
                .collect(Collectors.toSet());
        InspectionResult own = dependencies.nodeClient.inspect(set, files.credentials());
        return new InspectionResult(
                tenants.requireNodesToVoteInAllNamespaces(own.nodes(), ready), own.failureCausesByNode());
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
     * Takes over the timers that this replica started as a standby to measure how long restarted Redis nodes have been
     * in quarantine. The timers restart from zero instead if some node still lacks the keys that stay locked after
     * their release ({@code keepFor}). That leaves time to retry copying those keys before the node rejoins the quorum.
     */
    private void adoptQuarantineTimersStartedAsStandbyReplica(boolean areKeepForKeysOnAllNodes) {
        if (areKeepForKeysOnAllNodes) {
            dependencies.standbyQuarantineWatch.handOverToReconciler(tenants.earlyQuarantineEndPolicies());
        } else {
            dependencies.standbyQuarantineWatch.stop();
        }
    }

    /**
     * Starts or continues the background monitoring of quarantined Redis nodes. Returns the time at which the node set
     * and all namespaces on it are expected to have a quorum again, or empty if none is waiting.
     */
    private Optional<Instant> watchQuarantinesAndEstimateQuorumTime(List<Node> nodes, Credentials credentials) {
        Set<String> uids = new HashSet<>(tenants.logicalSetUidsWithNonVotingNodes());
        if (nodes.stream().anyMatch(node -> node.state() == State.Quarantined)) {
            uids.add(set.getMetadata().getUid());
        }
        Map<String, Instant> expected =
                dependencies.nodeClient.watchQuarantine(set, uids, tenants.earlyQuarantineEndPolicies(), credentials);
        tenants.recordExpectedQuorumTimes(expected);
        return expected.values().stream().max(Comparator.naturalOrder());
    }

    /**
     * Evicts one Redis pod with an outdated template, if the quorum can spare it now. Returns true if all pods are up
     * to date, and restarts are not on hold while a new CA certificate propagates to the sidecars.
     */
    private boolean replaceOutdatedPod(
            NodeFiles files,
            List<StatefulSet> statefulSets,
            Supplier<List<Node>> reinspectNodes,
            NodeSetStatusBuilder status) {
        Optional<Instant> heldUntil = NodeCertificates.restartsBlockedUntil(
                files, dependencies.settings.secretPropagationTimeout(), dependencies.wallClock.instant());
        ReplacementPlan plan = dependencies.nodeReplacement.replaceNextIfSafe(
                set, statefulSets, status.nodes, status.keptKeys, heldUntil, reinspectNodes, errors);
        status.rollingUpdatePlan = status.bootstrapProgress.isComplete() ? Optional.of(plan) : Optional.empty();
        return plan.isComplete() && heldUntil.isEmpty();
    }

    /**
     * Evicts one Redis pod that shares its Kubernetes node with another, provided that all Redis nodes are up to date,
     * have the kept keys and count toward the quorum, and that this reconciliation has had no errors. The PodDisruptionBudget is checked
     * first, because the number of such evictions is limited and even a rejected one would count.
     */
    private Optional<SpreadCondition> spreadPods(
            PlacementAnalysis placement,
            List<StatefulSet> statefulSets,
            boolean isSettled,
            Supplier<List<Node>> reinspectNodes) {
        return dependencies.spreader.moveNextIfSafe(
                placement,
                statefulSets,
                () -> isSettled
                        && errors.isEmpty()
                        && NodeDependentResources.allowsEviction(set, context)
                        && reinspectNodes.get().stream()
                                        .filter(node -> node.state() == State.Voting)
                                        .count()
                                == set.getSpec().nodes(),
                errors);
    }

    private String describeApplyErrors() {
        return errors.joinedMessages(
                () -> AdoptionPermission.requiredFor(set, dependencies.settings.operatorNamespace()));
    }

    private void writeStatus(NodeSetStatusBuilder status) {
        status.inUseConditionMessage = tenants.inUseConditionMessage();
        status.applyErrorMessage = describeApplyErrors();
        status.configuredCondition = dependencies.configuredCondition.apply(set);
        status.clusterAgreementCondition = dependencies.sharedSets.agreement(set);
        RedisNodeSetStatus wanted = status.build(dependencies.wallClock);
        if (wanted.equals(set.getStatus())) {
            return;
        }
        if (status.bootstrapProgress.isComplete()) {
            StatusPatch.write(dependencies.client, set, wanted);
        } else {
            // Use optimistic locking, because another replica may have recorded bootstrap progress that is not in the
            // cache yet.
            StatusPatch.writeIfUnchanged(dependencies.client, set, wanted);
        }
    }

    private Duration pollInterval(NodeSetStatusBuilder status) {
        if (status.keptKeys.isCopying()) {
            return COPY_PAUSE;
        }
        if (status.isHealthy() && tenants.isNamespaceCleanupComplete()) {
            return status.spreadCondition
                            .filter(SpreadCondition::needsAnotherKubernetesNode)
                            .isPresent()
                    ? POLL_INTERVAL_WHILE_PODS_COLOCATED
                    : HEALTHY_POLL_INTERVAL;
        }
        boolean stopsAllLocks = tenants.spansAllNamespaces() && !status.hasQuorum();
        return status.bootstrapProgress.isComplete() && !stopsAllLocks ? DEGRADED_POLL_INTERVAL : STARTUP_POLL_INTERVAL;
    }
}
