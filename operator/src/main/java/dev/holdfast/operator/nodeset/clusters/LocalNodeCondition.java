package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.NodeSetNames;
import java.util.List;

/** The {@code LocalNodeReady} condition: whether the Redis node that this cluster runs is reachable at its address. */
public record LocalNodeCondition(String reason, String message) {

    private static final String REASON_REACHABLE = "NodeAnswers";

    public static LocalNodeCondition of(LocalNodes.LocalNodeSnapshot localNodeSnapshot, List<Node> nodeStates) {
        LocalNode node = localNodeSnapshot.node();
        if (localNodeSnapshot.credentialsError().isPresent()) {
            return new LocalNodeCondition(
                    "CredentialsUnusable",
                    "the operator cannot start or change Redis node " + node.name() + ": "
                            + localNodeSnapshot.credentialsError().get());
        }
        String pod = NodeSetNames.podName(node.objectName());
        String address = node.nodeSpec().address();
        return nodeStates.get(node.nodeIndex()).state() == State.Unreachable
                ? new LocalNodeCondition(
                        "NodeSilent",
                        "Redis node " + node.name() + " does not answer at " + address
                                + "; see whether its pod runs, and whether that address leads to its Service: kubectl get -n "
                                + node.names().namespace() + " pod/" + pod + " service/" + node.objectName())
                : new LocalNodeCondition(
                        REASON_REACHABLE,
                        "Redis node " + node.name() + " runs as pod " + pod + ", and answers at " + address);
    }

    public void addTo(Conditions conditions) {
        conditions.set("LocalNodeReady", reason.equals(REASON_REACHABLE), reason, message);
    }
}
