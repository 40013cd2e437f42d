package dev.holdfast.operator.nodeset.placement;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Maps the Redis nodes of a set to the Kubernetes nodes that they run on.
 *
 * @param redisNodes the names of all Redis nodes, in order
 * @param kubernetesNodeByRedisNode the Kubernetes node of each Redis node; omits those whose pod is missing, unscheduled or terminating
 */
public record Placement(List<String> redisNodes, Map<String, String> kubernetesNodeByRedisNode) {

    static Placement of(RedisNodeSet set, Collection<Pod> pods) {
        List<String> redisNodes = IntStream.range(0, set.getSpec().nodes())
                .mapToObj(NodeSetNames.of(set)::nodeName)
                .toList();
        Map<String, String> kubernetesNodeOf = new HashMap<>();
        for (String node : redisNodes) {
            pods.stream()
                    .filter(pod -> pod.getMetadata().getName().equals(NodeSetNames.podName(node)))
                    .flatMap(pod -> kubernetesNodeOf(pod).stream())
                    .forEach(kubernetesNode -> kubernetesNodeOf.put(node, kubernetesNode));
        }
        return new Placement(redisNodes, Map.copyOf(kubernetesNodeOf));
    }

    /** Returns the name of the pod's Kubernetes node, or empty if the pod is unscheduled or terminating. */
    public static Optional<String> kubernetesNodeOf(Pod pod) {
        return Optional.ofNullable(pod.getSpec().getNodeName())
                .filter(_ -> pod.getMetadata().getDeletionTimestamp() == null);
    }

    /** Returns the Redis nodes that run on a Kubernetes node, in order. */
    List<String> redisNodesOn(String kubernetesNode) {
        return redisNodes.stream()
                .filter(node -> kubernetesNode.equals(kubernetesNodeByRedisNode.get(node)))
                .toList();
    }

    /** Returns the Kubernetes nodes that run more than one Redis node, those with the most first. */
    List<String> kubernetesNodesWithSeveralRedisNodes() {
        return kubernetesNodeByRedisNode.values().stream()
                .distinct()
                .filter(kubernetesNode -> redisNodesOn(kubernetesNode).size() > 1)
                .sorted(Comparator.<String>comparingInt(
                                kubernetesNode -> -redisNodesOn(kubernetesNode).size())
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    List<String> unscheduledRedisNodes() {
        return redisNodes.stream()
                .filter(node -> !kubernetesNodeByRedisNode.containsKey(node))
                .toList();
    }

    /** Whether each Redis node runs on its own Kubernetes node. */
    boolean isFullySpread() {
        return kubernetesNodesWithSeveralRedisNodes().isEmpty()
                && unscheduledRedisNodes().isEmpty();
    }

    /**
     * Whether several Redis nodes that form a majority share one Kubernetes node, whose failure would lose the quorum.
     */
    boolean hasMajorityOnOneKubernetesNode() {
        return kubernetesNodesWithSeveralRedisNodes().stream()
                .anyMatch(kubernetesNode -> redisNodesOn(kubernetesNode).size() > redisNodes.size() / 2);
    }

    /**
     * Returns the Redis nodes that would share a Kubernetes node with fewer others if they moved to the given one.
     * Those on the most crowded Kubernetes node come first.
     */
    List<String> redisNodesWorthMovingTo(String kubernetesNode) {
        return kubernetesNodesWithSeveralRedisNodes().stream()
                .map(this::redisNodesOn)
                .filter(neighbours ->
                        neighbours.size() > redisNodesOn(kubernetesNode).size() + 1)
                .flatMap(neighbours -> neighbours.reversed().stream())
                .toList();
    }
}
