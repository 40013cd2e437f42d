package dev.holdfast.crds;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyDescription;
import io.fabric8.generator.annotation.Size;
import io.fabric8.kubernetes.api.model.Condition;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The observed state of a node set. */
@JsonInclude(JsonInclude.Include.NON_NULL)
public record RedisNodeSetStatus(
        @JsonPropertyDescription(
                "Ready, Bootstrapped, QuorumAvailable, AllNodesVoting, UpToDate, KeptKeysCopied, NodesSpread and InUse. The cluster's Redis"
                        + " also has CapacitySufficient and Configured, and a set with external.clusters has ClustersAgree."
                        + " If this cluster's operator runs an entry of external.nodes, the set also has LocalNodeReady.")
        List<Condition> conditions,

        @JsonPropertyDescription("The Redis nodes, in order.") @Size(max = 9)
        List<Node> nodes,

        @JsonPropertyDescription("How many Redis nodes vote now.")
        int voting,

        @JsonPropertyDescription("How many votes a lease needs.")
        int quorum,

        @JsonPropertyDescription("The generation of the spec that this status describes.")
        long observedGeneration,

        @JsonPropertyDescription(
                "When all locks will probably have a quorum again. Present only while locks wait for a quarantine, and"
                        + " never for external Redis nodes.")
        @Nullable
        String quorumExpectedAt) {

    public RedisNodeSetStatus {
        conditions = conditions == null ? List.of() : List.copyOf(conditions);
        nodes = nodes == null ? List.of() : List.copyOf(nodes);
    }

    /** Whether a Redis node can vote, which means that it takes part in granting leases. */
    public enum State {
        Voting,
        /** The node may have lost data. It cannot vote until every lease that it may have forgotten has expired. */
        Quarantined,
        Unreachable
    }

    /** The observed state of one Redis node. */
    @JsonInclude(JsonInclude.Include.NON_NULL)
    public record Node(
            @JsonPropertyDescription(
                    "The name of the Redis node's StatefulSet. For an external Redis node, its position in"
                            + " endpoints, from 0.")
            String name,

            @JsonPropertyDescription("The address that sidecars connect to.")
            String address,

            @JsonPropertyDescription("Whether the Redis node votes.")
            State state,

            @JsonPropertyDescription("Why the Redis node does not vote.") @Size(max = 32_768) @Nullable
            String reason,

            @JsonPropertyDescription("The IP address that sidecars use while DNS does not respond. Absent for external"
                    + " Redis nodes.")
            @Nullable
            String clusterIP) {}
}
