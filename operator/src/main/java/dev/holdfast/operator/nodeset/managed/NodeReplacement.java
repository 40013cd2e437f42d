package dev.holdfast.operator.nodeset.managed;

import static dev.holdfast.operator.api.Json.object;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.ApplyErrors;
import dev.holdfast.operator.api.EventRecorder;
import dev.holdfast.operator.api.Evictions;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.placement.NodeSpreader;
import dev.holdfast.operator.nodeset.redis.KeptKeysProgress;
import dev.holdfast.redlock.internal.admin.KeptKeys;
import io.fabric8.kubernetes.api.model.ObjectMeta;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.apps.StatefulSetStatus;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import io.fabric8.kubernetes.client.dsl.PodResource;
import io.fabric8.kubernetes.client.dsl.base.PatchContext;
import io.fabric8.kubernetes.client.dsl.base.PatchType;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Performs the rolling update of a set's Redis pods after their template has changed. It uses the Eviction API, so the
 * PodDisruptionBudget applies.
 */
public final class NodeReplacement implements NodeSpreader.Evictor {

    /** The pod label that identifies the StatefulSet revision from which the pod was created. */
    private static final String REVISION_LABEL = "controller-revision-hash";

    private static final int HTTP_NOT_FOUND = 404;

    private final KubernetesClient client;
    private final EventRecorder events;

    /**
     * Creates the rolling update step for all node sets.
     *
     * @param client must not retry a rejected eviction, because another node may be down by then
     */
    public NodeReplacement(KubernetesClient client, EventRecorder events) {
        this.client = client;
        this.events = events;
    }

    /**
     * Evicts the next Redis pod with an outdated template, if {@link ReplacementPlan} finds that the quorum can spare
     * it and no Redis pod is terminating.
     *
     * @param statefulSets the set's StatefulSets, read before the nodes were inspected
     * @param blockedUntil no pod is replaced before this time, because sidecars may not trust its new certificate yet
     * @param reinspect inspects the nodes again, because a pod that responded earlier may have been deleted since
     * @param errors collects a rejected eviction, for example if two disruption budgets select the pod
     */
    public ReplacementPlan replaceNextIfSafe(
            RedisNodeSet set,
            List<StatefulSet> statefulSets,
            List<Node> nodeStates,
            KeptKeysProgress keptKeys,
            Optional<Instant> blockedUntil,
            Supplier<List<Node>> reinspect,
            ApplyErrors errors) {
        int desiredNodeCount = set.getSpec().nodes();
        ReplacementPlan plan = ReplacementPlan.of(desiredNodeCount, statefulSets, nodeStates, keptKeys);
        if (blockedUntil.isPresent()) {
            return plan.postponedUntil(
                    "all sidecars have the new secrets of the Redis nodes, at " + blockedUntil.get());
        }
        plan.nextToReplace()
                .filter(node -> !hasTerminatingPod(statefulSets)
                        && ReplacementPlan.of(desiredNodeCount, statefulSets, reinspect.get(), keptKeys)
                                .nextToReplace()
                                .equals(Optional.of(node)))
                .flatMap(name -> statefulSets.stream()
                        .filter(node -> node.getMetadata().getName().equals(name))
                        .findAny())
                .ifPresent(node -> errors.applyAndRecordFailure("Eviction", () -> evictIfOutdated(set, node)));
        return plan;
    }

    /**
     * Whether any of these Redis node StatefulSets has a terminating pod. Such a pod may still respond, but is about to
     * drop out of the quorum.
     */
    @Override
    public boolean hasTerminatingPod(List<StatefulSet> nodes) {
        return nodes.stream()
                .flatMap(node -> Stream.ofNullable(pod(node.getMetadata()).get()))
                .anyMatch(pod -> pod.getMetadata().getDeletionTimestamp() != null);
    }

    /** Returns the API resource of the single pod of a node's StatefulSet. */
    private PodResource pod(ObjectMeta node) {
        return client.pods().inNamespace(node.getNamespace()).withName(NodeSetNames.podName(node.getName()));
    }

    /**
     * Sets each Redis pod's readiness gate to whether the node counts toward the quorum, because the
     * PodDisruptionBudget counts Ready pods. Unreachable nodes are left unchanged, because they may be unreachable only
     * from the operator. A voting node's gate stays closed if {@link #nodeToKeepUnready} names it.
     *
     * @param statefulSets the set's StatefulSets, read before the nodes were inspected
     */
    public void syncReadinessGates(List<StatefulSet> statefulSets, List<Node> nodeStates, KeptKeysProgress keptKeys) {
        Set<String> ready = statefulSets.stream()
                .filter(NodeReplacement::isReady)
                .map(set -> set.getMetadata().getName())
                .collect(Collectors.toSet());
        Optional<String> keptUnready = nodeToKeepUnready(nodeStates, ready, keptKeys);
        // Close gates before opening others, so that the budget allows no eviction in between.
        for (StatefulSet set : statefulSets.stream()
                .sorted(Comparator.comparing(each -> !isReady(each)))
                .toList()) {
            String name = set.getMetadata().getName();
            if (nodeStates.isEmpty()
                    && isReady(set)
                    && ReplacementPlan.NodeUpdateState.of(set, ReplacementPlan.VoteState.NOT_VOTING)
                            .isOutdated()) {
                // Before the bootstrap, a Ready but outdated pod belongs to an earlier node set and has other
                // passwords, so the operator cannot reach it. The replacement plan assumes that an unreachable but
                // Ready node may still vote, and replaces it only once the updated nodes have joined the quorum.
                // Make the outdated pod not Ready, so that it counts as not voting and is replaced first.
                setReadinessGate(set, false);
            }
            nodeStates.stream()
                    .filter(node -> node.name().equals(name) && node.state() != State.Unreachable)
                    .map(node -> node.state() == State.Voting && !keptUnready.equals(Optional.of(name)))
                    .filter(isOpen -> isOpen != isReady(set))
                    .forEach(isOpen -> setReadinessGate(set, isOpen));
        }
    }

    /**
     * Returns the voting node whose pod must not be Ready, so that the PodDisruptionBudget protects the other nodes
     * until the kept keys are copied. The budget always allows the eviction of a pod that is not Ready. So this is at
     * most one node, and none if another pod is not Ready anyway: a drain could otherwise evict a majority.
     *
     * @param readyNodes the names of the nodes whose pods are Ready now
     */
    static Optional<String> nodeToKeepUnready(
            List<Node> nodeStates, Set<String> readyNodes, KeptKeysProgress keptKeys) {
        boolean isAnyPodUnreadyAnyway = nodeStates.stream()
                .anyMatch(node -> node.state() == State.Quarantined
                        || (node.state() == State.Unreachable && !readyNodes.contains(node.name())));
        return keptKeys.awaitedNodes().stream()
                .filter(name -> !isAnyPodUnreadyAnyway
                        && nodeStates.stream()
                                .anyMatch(node -> node.name().equals(name) && node.state() == State.Voting))
                // A failed read is no evidence that a Ready node lacks keys.
                .filter(name -> keptKeys.stateOf(name) != KeptKeys.State.UNKNOWN || !readyNodes.contains(name))
                .min(Comparator.comparing(readyNodes::contains));
    }

    private void setReadinessGate(StatefulSet node, boolean votes) {
        var condition = object("type", "holdfast.dev/votes", "status", votes ? "True" : "False");
        try {
            pod(node.getMetadata())
                    .subresource("status")
                    .patch(
                            PatchContext.of(PatchType.STRATEGIC_MERGE),
                            Json.serialize(object("status", object("conditions", List.of(condition)))));
        } catch (KubernetesClientException e) {
            if (e.getCode() != HTTP_NOT_FOUND) {
                throw e;
            }
        }
    }

    /** Whether the node's pod is Ready. */
    public static boolean isReady(StatefulSet node) {
        return node.getStatus() != null
                && Objects.requireNonNullElse(node.getStatus().getReadyReplicas(), 0) > 0;
    }

    /**
     * Evicts a Redis node's pod if its template is outdated. The caller must have checked that the quorum can spare the
     * node.
     */
    public void evictIfOutdated(RedisNodeSet set, StatefulSet node) {
        Pod pod = pod(node.getMetadata()).get();
        if (pod == null || pod.getMetadata().getDeletionTimestamp() != null) {
            return; // The pod is already deleted or terminating.
        }
        if (Objects.equals(
                node.getStatus().getUpdateRevision(),
                pod.getMetadata().getLabels().get(REVISION_LABEL))) {
            return; // The pod is up to date, and the cached StatefulSet is stale.
        }
        if (evict(pod)) {
            events.normal(
                    set,
                    "ReplacingNode",
                    pod.getMetadata().getUid(),
                    "the operator replaces the pod of " + node.getMetadata().getName()
                            + " with one of the current template");
        }
    }

    @Override
    public boolean evict(Pod pod) {
        return Evictions.evict(client, pod);
    }

    /**
     * The state of a rolling update, and the node to replace next, if any. Computing it has no side effects.
     *
     * <p>A voting node is replaced only while all other nodes vote, so that every lease and fencing token keeps its
     * quorum. A non-voting node can be replaced at any time, and the new template may even repair it. If the operator
     * cannot tell whether nodes vote, it replaces one and waits until that node votes. An operator that is cut off from
     * all nodes therefore takes down at most one.
     *
     * <p>While a node lacks the kept keys, only that node and non-voting ones are replaced.
     *
     * @param nodeCount the number of nodes
     * @param upToDateCount the number of nodes that run the current template
     * @param nextToReplace the StatefulSet whose pod is replaced next
     * @param waitingFor what must happen before the next replacement
     */
    public record ReplacementPlan(
            int nodeCount, int upToDateCount, Optional<String> nextToReplace, Optional<String> waitingFor) {

        /** Computes the plan from the StatefulSets and the inspected node states. */
        static ReplacementPlan of(
                int desiredNodeCount, List<StatefulSet> sets, List<Node> nodeStates, KeptKeysProgress keptKeys) {
            Map<String, State> states = nodeStates.stream().collect(Collectors.toMap(Node::name, Node::state));
            return of(
                    desiredNodeCount,
                    sets.stream()
                            .map(node -> NodeUpdateState.of(
                                    node,
                                    voteState(
                                            node,
                                            states.getOrDefault(
                                                    node.getMetadata().getName(), State.Unreachable))))
                            .toList(),
                    keptKeys);
        }

        private static VoteState voteState(StatefulSet node, State state) {
            return switch (state) {
                case Voting -> VoteState.VOTING;
                case Quarantined -> VoteState.NOT_VOTING;
                case Unreachable -> isReady(node) ? VoteState.UNKNOWN : VoteState.NOT_VOTING;
            };
        }

        /**
         * Computes the plan from the update state of each node.
         *
         * @param desiredNodeCount the desired number of nodes; no node is replaced while one lacks a StatefulSet
         * @param updateStates the state of each Redis node, in order. The StatefulSets must be read before the nodes
         *     are inspected. Otherwise a pod that is replaced in between would appear to be both up to date and, like
         *     its predecessor, part of the quorum
         */
        static ReplacementPlan of(int desiredNodeCount, List<NodeUpdateState> updateStates, KeptKeysProgress keptKeys) {
            if (updateStates.size() < desiredNodeCount) {
                return new ReplacementPlan(
                        desiredNodeCount, 0, Optional.empty(), Optional.of("each Redis node has a StatefulSet"));
            }
            int upToDateCount = (int)
                    updateStates.stream().filter(NodeUpdateState::isUpToDate).count();
            Optional<String> outdatedNonVoting = firstMatchingName(
                    updateStates,
                    nodeUpdateState ->
                            nodeUpdateState.isOutdated() && nodeUpdateState.voteState() == VoteState.NOT_VOTING);
            Optional<String> awaitedNode = firstMatchingName(
                    updateStates,
                    nodeUpdateState ->
                            !nodeUpdateState.isOutdated() && nodeUpdateState.voteState() != VoteState.VOTING);
            Optional<String> unknown = firstMatchingName(
                    updateStates,
                    nodeUpdateState ->
                            nodeUpdateState.isOutdated() && nodeUpdateState.voteState() == VoteState.UNKNOWN);
            Optional<String> anyOutdated = firstMatchingName(updateStates, NodeUpdateState::isOutdated);
            Optional<String> nextToReplace = outdatedNonVoting.or(
                    () -> awaitedNode.isPresent() ? Optional.empty() : unknown.or(() -> anyOutdated));
            ReplacementPlan plan = new ReplacementPlan(
                    updateStates.size(),
                    upToDateCount,
                    nextToReplace,
                    nextToReplace.isPresent() ? Optional.empty() : awaitedNode.map(node -> node + " votes again"));
            return outdatedNonVoting.isPresent() || nextToReplace.isEmpty()
                    ? plan
                    : plan.protectingKeptKeys(updateStates, keptKeys);
        }

        /**
         * Returns this plan if no node lacks kept keys. Otherwise the plan waits for them, or replaces the node that
         * lacks them again, because its new template may give it the memory for them.
         */
        private ReplacementPlan protectingKeptKeys(List<NodeUpdateState> updateStates, KeptKeysProgress keptKeys) {
            Predicate<NodeUpdateState> isUnreachable = node -> node.voteState() == VoteState.UNKNOWN;
            boolean isAnyUnreachable = updateStates.stream().anyMatch(isUnreachable);
            // A copy that waits only for an unreachable node must not keep that node from being replaced.
            List<NodeUpdateState> awaited = keptKeys.awaitedNodes().stream()
                    .filter(name -> !isAnyUnreachable || keptKeys.stateOf(name) != KeptKeys.State.SOURCE_UNREACHABLE)
                    .flatMap(name ->
                            updateStates.stream().filter(node -> node.node().equals(name)))
                    .toList();
            if (awaited.isEmpty()) {
                return this;
            }
            NodeUpdateState latest = awaited.getFirst();
            boolean canSpareLatest = !isAnyUnreachable || isUnreachable.test(latest);
            return canSpareLatest && awaited.stream().allMatch(NodeUpdateState::isOutdated)
                    ? new ReplacementPlan(nodeCount, upToDateCount, Optional.of(latest.node()), Optional.empty())
                    : postponedUntil(KeptKeysProgress.describeWaitFor(latest.node()));
        }

        private static Optional<String> firstMatchingName(
                List<NodeUpdateState> updateStates, Predicate<NodeUpdateState> predicate) {
            return updateStates.stream().filter(predicate).findFirst().map(NodeUpdateState::node);
        }

        /** Returns this plan with its next replacement postponed. The argument describes what it waits for. */
        ReplacementPlan postponedUntil(String awaitedCondition) {
            return nextToReplace.isEmpty()
                    ? this
                    : new ReplacementPlan(nodeCount, upToDateCount, Optional.empty(), Optional.of(awaitedCondition));
        }

        public boolean isComplete() {
            return upToDateCount == nodeCount;
        }

        public String message() {
            String progress = upToDateCount + " of " + nodeCount + " Redis nodes run the current template";
            return isComplete()
                    ? progress
                    : progress
                            + nextToReplace
                                    .map(node -> "; " + node + " is being replaced")
                                    .or(() -> waitingFor.map(what -> "; waits until " + what))
                                    .orElse("");
        }

        /** Whether a Redis node counts toward the quorum, as far as the operator can tell. */
        public enum VoteState {
            VOTING,
            /**
             * The pod is Ready, but the operator cannot reach it. It may be voting, so it is replaced as carefully as a
             * voting node.
             */
            UNKNOWN,
            NOT_VOTING
        }

        /**
         * The update state of one Redis node, taken from its StatefulSet's status.
         *
         * @param node the name of the StatefulSet
         * @param replicas the number of pods that the StatefulSet controller last reported
         * @param updatedReplicas how many of those pods have the current template
         * @param isGenerationObserved whether the controller has observed the StatefulSet's current generation
         */
        public record NodeUpdateState(
                String node, VoteState voteState, int replicas, int updatedReplicas, boolean isGenerationObserved) {

            public static NodeUpdateState of(StatefulSet set, VoteState voteState) {
                StatefulSetStatus status = Objects.requireNonNullElseGet(set.getStatus(), StatefulSetStatus::new);
                Long observed = status.getObservedGeneration();
                return new NodeUpdateState(
                        set.getMetadata().getName(),
                        voteState,
                        Objects.requireNonNullElse(status.getReplicas(), 0),
                        Objects.requireNonNullElse(status.getUpdatedReplicas(), 0),
                        observed != null && observed >= set.getMetadata().getGeneration());
            }

            public boolean isOutdated() {
                return isGenerationObserved && replicas > updatedReplicas;
            }

            public boolean isUpToDate() {
                return isGenerationObserved && replicas > 0 && replicas == updatedReplicas;
            }
        }
    }
}
