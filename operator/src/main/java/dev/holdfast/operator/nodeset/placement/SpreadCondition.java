package dev.holdfast.operator.nodeset.placement;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec.Spread;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.placement.Machines.Remedy;
import dev.holdfast.operator.nodeset.placement.NodeSpread.Survey;
import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The {@code NodesSpread} condition: whether each Redis node of a set runs on its own Kubernetes node.
 *
 * @param awaitsMachine whether a majority shares one Kubernetes node and no other is available. The reconciler then
 *     polls, because it gets no event when one becomes available
 */
public record SpreadCondition(String reason, String message, boolean awaitsMachine) {

    private static final String TYPE = "NodesSpread";
    private static final String SPREAD = "OwnMachines";
    private static final String MAJORITY = "MajorityOnOneMachine";

    static SpreadCondition of(Survey survey, Moves moves, Instant now) {
        Placement placement = survey.placement();
        if (placement.isSpread()) {
            return new SpreadCondition(SPREAD, "each Redis node has a Kubernetes node of its own", false);
        }
        boolean isRequired = survey.set().getSpec().scheduling().spread() == Spread.Required;
        boolean isEnforced = survey.ruleOf(placement.nodes().getFirst()) == SpreadRule.APART_REQUIRED;
        if (placement.shared().isEmpty()) {
            List<String> waiting = placement.unscheduled();
            return new SpreadCondition(
                    "NotScheduled",
                    String.join(", ", waiting) + (waiting.size() == 1 ? " has" : " have") + " no Kubernetes node yet"
                            + (isEnforced ? "; spread: Required needs a Kubernetes node for each Redis node" : ""),
                    false);
        }
        String reason = survey.remedy() == Remedy.Stay.ONLY_MACHINE
                ? "SingleMachine"
                : placement.hasMajorityOnOneMachine() ? MAJORITY : "SharedMachine";
        return new SpreadCondition(
                reason,
                placement.shared().stream()
                                .map(machine -> neighbours(placement, machine))
                                .collect(Collectors.joining("; "))
                        + (placement.hasMajorityOnOneMachine()
                                ? "; the loss of one Kubernetes node stops all locks; "
                                : "; ")
                        + outlook(survey, moves, now)
                        + (isRequired && !isEnforced
                                ? "; spread: Required takes effect when each Redis node has a Kubernetes node of its own"
                                : ""),
                reason.equals(MAJORITY) && survey.remedy() == Remedy.Stay.NO_MACHINE);
    }

    /** Returns a message that lists the Redis nodes on one Kubernetes node. */
    static String neighbours(Placement placement, String machine) {
        return "Kubernetes node " + machine + " runs " + String.join(", ", placement.on(machine));
    }

    private static String outlook(Survey survey, Moves moves, Instant now) {
        return switch (survey.remedy()) {
            case Remedy.Move(String node)
            when moves.areUsedUp(survey.set().getSpec().nodes()) ->
                "the operator has given up after " + moves.count()
                        + " moves; make room on another Kubernetes node, then delete" + " the pod "
                        + NodeSetNames.podName(node);
            case Remedy.Move(String node)
            when now.isBefore(moves.pauseEnds()) -> "the operator moves " + node + " after " + moves.pauseEnds();
            case Remedy.Move(String node) -> "the operator moves " + node + " as soon as the set can spare its vote";
            case Remedy.Unknown(int status) ->
                "the operator cannot read the Kubernetes nodes or the volumes (status " + status
                        + "), so it moves no Redis node";
            case Remedy.Stay stay ->
                switch (stay) {
                    case ONLY_MACHINE -> "the cluster has no other Kubernetes node";
                    case NOT_SHARED, NOT_READY -> "no Redis node moves until all of them vote";
                    case NO_MACHINE ->
                        "no other Kubernetes node can take a Redis node; add or uncordon a Kubernetes node";
                    case VOLUMES_BOUND ->
                        "the volumes of these Redis nodes cannot follow them to a free Kubernetes node; delete the volume claim and the pod of one Redis node";
                };
        };
    }

    public void addTo(Conditions conditions) {
        conditions.set(TYPE, reason.equals(SPREAD), reason, message);
    }

    /**
     * Whether the set's status reports that a majority of its Redis nodes shares one Kubernetes node, in a cluster that
     * has several.
     */
    public static boolean showsMajorityOnOneMachine(RedisNodeSet set) {
        return set.getStatus() != null
                && Conditions.find(set.getStatus().conditions(), TYPE)
                        .filter(condition -> condition.getReason().equals(MAJORITY))
                        .isPresent();
    }
}
