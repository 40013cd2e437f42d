package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.Conditions;
import java.util.Optional;

/**
 * The {@code Configured} condition of the cluster-wide node set: whether the API server has accepted the Helm chart's
 * {@code clusterNodeSet} values.
 */
record ConfiguredCondition(boolean isAccepted, String message) {

    static final String REASON_REFUSED = "ConfigurationRefused";
    static final ConfiguredCondition ACCEPTED = new ConfiguredCondition(true, "the chart's clusterNodeSet is applied");

    private static final String TYPE = "Configured";

    /** Reads the condition from the set's status. */
    static Optional<ConfiguredCondition> fromStatus(RedisNodeSet set) {
        return Optional.ofNullable(set.getStatus())
                .flatMap(status -> Conditions.find(status.conditions(), TYPE))
                .map(shown -> new ConfiguredCondition("True".equals(shown.getStatus()), shown.getMessage()));
    }

    void addTo(Conditions conditions) {
        conditions.set(TYPE, isAccepted, isAccepted ? "Applied" : REASON_REFUSED, message);
    }
}
