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
 * The settings of all node sets.
 *
 * @param operatorNamespace the namespace of the operator and of the cluster's node set
 * @param secretPropagationTimeout how long kubelets may take to bring a changed Secret to pods
 * @param clusterNodeSet the spec of the cluster's node set; empty if there is none
 * @param clusterName for sets that clusters share; empty if the cluster has no name
 * @param trustsWallClocks whether the cluster's Redis votes again early after the loss of a majority
 * @param sidecarImage what new pods get
 * @param operatorCidrs the source addresses of an operator on the host's network; empty for one on the pod network
 */
public record NodeSetSettings(
        String operatorNamespace,
        Duration secretPropagationTimeout,
        Optional<Map<String, Object>> clusterNodeSet,
        String clusterName,
        boolean trustsWallClocks,
        String sidecarImage,
        List<String> operatorCidrs) {

    /** The settings for an operator on the pod network. */
    public NodeSetSettings(
            String operatorNamespace,
            Duration secretPropagationTimeout,
            Optional<Map<String, Object>> clusterNodeSet,
            String clusterName,
            boolean trustsWallClocks,
            String sidecarImage) {
        this(
                operatorNamespace,
                secretPropagationTimeout,
                clusterNodeSet,
                clusterName,
                trustsWallClocks,
                sidecarImage,
                List.of());
    }

    /**
     * The namespaces that can have node sets. These are the given ones and the namespace of the cluster's node set.
     */
    public Set<String> watched(Set<String> namespaces) {
        return clusterNodeSet.isEmpty()
                ? namespaces
                : Stream.concat(namespaces.stream(), Stream.of(operatorNamespace))
                        .collect(Collectors.toSet());
    }

    /** Whether the set is the cluster's Redis. */
    public boolean isForAll(RedisNodeSet set) {
        return set.getMetadata().getName().equals(PodContract.CLUSTER_NODE_SET)
                && set.getMetadata().getNamespace().equals(operatorNamespace);
    }
}
