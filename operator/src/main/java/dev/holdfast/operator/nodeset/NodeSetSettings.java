package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The operator settings that apply to all node sets.
 *
 * @param operatorNamespace the namespace of the operator and of the cluster-wide node set
 * @param secretPropagationTimeout how long kubelets may take to deliver a changed Secret to pods
 * @param clusterNodeSetSpec the spec of the cluster-wide node set; empty if it is disabled
 * @param clusterName this cluster's name in multi-cluster node sets; empty if it has none
 * @param trustsWallClocks whether the cluster-wide node set may rely on wall clocks to end a quarantine early after a
 *     majority of its Redis nodes has lost its data
 * @param operatorHostNetworkCidrs the source addresses of an operator on the host's network; empty for one on the pod network
 */
public record NodeSetSettings(
        String operatorNamespace,
        Duration secretPropagationTimeout,
        Optional<Map<String, Object>> clusterNodeSetSpec,
        String clusterName,
        boolean trustsWallClocks,
        List<String> operatorHostNetworkCidrs) {

    /** Creates the settings for an operator that does not use the host network. */
    public NodeSetSettings(
            String operatorNamespace,
            Duration secretPropagationTimeout,
            Optional<Map<String, Object>> clusterNodeSetSpec,
            String clusterName,
            boolean trustsWallClocks) {
        this(operatorNamespace, secretPropagationTimeout, clusterNodeSetSpec, clusterName, trustsWallClocks, List.of());
    }

    /**
     * Returns the namespaces to watch for node sets: the given ones, plus the operator's if the cluster-wide node set is
     * enabled.
     */
    public Set<String> watchedNamespaces(Set<String> namespaces) {
        return clusterNodeSetSpec.isEmpty()
                ? namespaces
                : Stream.concat(namespaces.stream(), Stream.of(operatorNamespace))
                        .collect(Collectors.toSet());
    }

    /** Whether the set is the cluster-wide node set, which serves all namespaces. */
    public boolean isClusterNodeSet(RedisNodeSet set) {
        return set.getMetadata().getName().equals(PodContract.CLUSTER_NODE_SET)
                && set.getMetadata().getNamespace().equals(operatorNamespace);
    }
}
