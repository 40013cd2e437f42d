package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Conditions;
import java.util.List;
import java.util.Optional;

/**
 * The {@code CapacitySufficient} condition of the cluster-wide node set: whether its Redis nodes are sized for the pods that
 * use them.
 */
public record Capacity(String reason, String message) {
    public static final String FULL = "NodesFull";
    public static final String NO_CONNECTIONS = "TooManyConnections";

    private static final String TYPE = "CapacitySufficient";
    private static final String SUFFICIENT = "Sufficient";

    public static Capacity ofPods(int connected, int planned) {
        return connected <= planned
                ? new Capacity(SUFFICIENT, "the Redis nodes support up to " + planned + " pods")
                : new Capacity(
                        "TooManyPods",
                        "more than " + planned + " pods take part in locks; raise clusterNodeSet.pods of the chart");
    }

    /** Whether the set's status has this condition, which means that it was last reconciled as the cluster-wide node set. */
    public static boolean isShownBy(RedisNodeSet set) {
        return set.getStatus() != null
                && Conditions.find(set.getStatus().conditions(), TYPE).isPresent();
    }

    /** Whether the set's status reports that its Redis nodes are out of memory or connections. */
    static boolean isExhaustedIn(RedisNodeSet set) {
        return Optional.ofNullable(set.getStatus())
                .flatMap(status -> Conditions.find(status.conditions(), TYPE))
                .filter(condition -> List.of(FULL, NO_CONNECTIONS).contains(condition.getReason()))
                .isPresent();
    }

    void addTo(Conditions conditions) {
        conditions.set(TYPE, reason.equals(SUFFICIENT), reason, message);
    }
}
