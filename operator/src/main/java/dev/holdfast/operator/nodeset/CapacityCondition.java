package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Conditions;
import java.util.List;
import java.util.Optional;

/**
 * The {@code CapacitySufficient} condition of the cluster-wide node set: whether its Redis nodes are sized for the pods that
 * use them.
 */
public record CapacityCondition(String reason, String message) {
    public static final String REASON_NODES_FULL = "NodesFull";
    public static final String REASON_TOO_MANY_CONNECTIONS = "TooManyConnections";

    private static final String TYPE = "CapacitySufficient";
    private static final String REASON_SUFFICIENT = "Sufficient";

    public static CapacityCondition forPodCount(int connectedPods, int configuredPods) {
        return connectedPods <= configuredPods
                ? new CapacityCondition(REASON_SUFFICIENT, "the Redis nodes support up to " + configuredPods + " pods")
                : new CapacityCondition(
                        "TooManyPods",
                        "more than " + configuredPods
                                + " pods take part in locks; raise clusterNodeSet.pods of the chart");
    }

    /** Whether the set's status has this condition, which means that it was last reconciled as the cluster-wide node set. */
    public static boolean isPresentIn(RedisNodeSet set) {
        return set.getStatus() != null
                && Conditions.find(set.getStatus().conditions(), TYPE).isPresent();
    }

    /** Whether the set's status reports that its Redis nodes are out of memory or connections. */
    static boolean isExhaustedIn(RedisNodeSet set) {
        return Optional.ofNullable(set.getStatus())
                .flatMap(status -> Conditions.find(status.conditions(), TYPE))
                .filter(condition ->
                        List.of(REASON_NODES_FULL, REASON_TOO_MANY_CONNECTIONS).contains(condition.getReason()))
                .isPresent();
    }

    void addTo(Conditions conditions) {
        conditions.set(TYPE, reason.equals(REASON_SUFFICIENT), reason, message);
    }
}
