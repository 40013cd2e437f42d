package dev.holdfast.operator.nodeset.placement;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec.Spread;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.placement.MoveTargetFinder.MoveDecision;
import dev.holdfast.operator.nodeset.placement.NodeSpreader.PlacementAnalysis;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The {@code NodesSpread} condition: whether each Redis node of a set runs on its own Kubernetes node.
 *
 * @param needsAnotherKubernetesNode whether a majority shares one Kubernetes node and no other is available. The reconciler then
 *     polls, because it gets no event when one becomes available
 */
public record SpreadCondition(String reason, String message, boolean needsAnotherKubernetesNode) {

    private static final String TYPE = "NodesSpread";
    private static final String REASON_SPREAD = "OwnMachines";
    private static final String REASON_MAJORITY_COLOCATED = "MajorityOnOneMachine";

    static SpreadCondition of(PlacementAnalysis placementAnalysis, MoveHistory moveHistory, Instant now) {
        Placement placement = placementAnalysis.placement();
        if (placement.isFullySpread()) {
            return new SpreadCondition(REASON_SPREAD, "each Redis node has a Kubernetes node of its own", false);
        }
        boolean isRequired = placementAnalysis.set().getSpec().scheduling().spread() == Spread.Required;
        boolean isEnforced =
                placementAnalysis.spreadRuleFor(placement.redisNodes().getFirst())
                        == SpreadRule.SEPARATE_HOSTS_REQUIRED;
        if (placement.kubernetesNodesWithSeveralRedisNodes().isEmpty()) {
            List<String> waiting = placement.unscheduledRedisNodes();
            return new SpreadCondition(
                    "NotScheduled",
                    String.join(", ", waiting) + (waiting.size() == 1 ? " has" : " have") + " no Kubernetes node yet"
                            + (isEnforced ? "; spread: Required needs a Kubernetes node for each Redis node" : ""),
                    false);
        }
        String reason = placementAnalysis.moveDecision() == MoveDecision.NoMove.SINGLE_KUBERNETES_NODE
                ? "SingleMachine"
                : placement.hasMajorityOnOneKubernetesNode() ? REASON_MAJORITY_COLOCATED : "SharedMachine";
        return new SpreadCondition(
                reason,
                placement.kubernetesNodesWithSeveralRedisNodes().stream()
                                .map(kubernetesNode -> describeColocation(placement, kubernetesNode))
                                .collect(Collectors.joining("; "))
                        + (placement.hasMajorityOnOneKubernetesNode()
                                ? "; the loss of one Kubernetes node stops all locks; "
                                : "; ")
                        + describeNextStep(placementAnalysis, moveHistory, now)
                        + (isRequired && !isEnforced
                                ? "; spread: Required takes effect when each Redis node has a Kubernetes node of its own"
                                : ""),
                reason.equals(REASON_MAJORITY_COLOCATED)
                        && placementAnalysis.moveDecision() == MoveDecision.NoMove.NO_TARGET_KUBERNETES_NODE);
    }

    /** Returns a message that lists the Redis nodes on one Kubernetes node. */
    static String describeColocation(Placement placement, String kubernetesNode) {
        return "Kubernetes node " + kubernetesNode + " runs "
                + String.join(", ", placement.redisNodesOn(kubernetesNode));
    }

    private static String describeNextStep(PlacementAnalysis placementAnalysis, MoveHistory moveHistory, Instant now) {
        return switch (placementAnalysis.moveDecision()) {
            case MoveDecision.Move(String node)
            when moveHistory.isLimitReached(placementAnalysis.set().getSpec().nodes()) ->
                "the operator has given up after " + moveHistory.count()
                        + " moves; make room on another Kubernetes node, then delete" + " the pod "
                        + NodeSetNames.podName(node);
            case MoveDecision.Move(String node)
            when now.isBefore(moveHistory.backoffEndsAt()) ->
                "the operator moves " + node + " after " + moveHistory.backoffEndsAt();
            case MoveDecision.Move(String node) ->
                "the operator moves " + node + " as soon as the set can spare its vote";
            case MoveDecision.LookupFailed(int status) ->
                "the operator cannot read the Kubernetes nodes or the volumes (status " + status
                        + "), so it moves no Redis node";
            case MoveDecision.NoMove noMove ->
                switch (noMove) {
                    case SINGLE_KUBERNETES_NODE -> "the cluster has no other Kubernetes node";
                    case NOT_COLOCATED, PODS_NOT_READY -> "no Redis node moves until all of them vote";
                    case NO_TARGET_KUBERNETES_NODE ->
                        "no other Kubernetes node can take a Redis node; add or uncordon a Kubernetes node";
                    case VOLUMES_CANNOT_MOVE ->
                        "the volumes of these Redis nodes cannot follow them to a free Kubernetes node; delete the volume claim and the pod of one Redis node";
                };
        };
    }

    public void addTo(Conditions conditions) {
        conditions.set(TYPE, reason.equals(REASON_SPREAD), reason, message);
    }

    /**
     * Whether the set's status reports that a majority of its Redis nodes shares one Kubernetes node, in a cluster that
     * has several.
     */
    public static boolean statusShowsMajorityOnOneKubernetesNode(RedisNodeSet set) {
        return set.getStatus() != null
                && Conditions.find(set.getStatus().conditions(), TYPE)
                        .filter(condition -> condition.getReason().equals(REASON_MAJORITY_COLOCATED))
                        .isPresent();
    }
}
