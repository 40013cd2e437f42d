package dev.holdfast.operator.access;

import dev.holdfast.operator.nodeset.CapacityCondition;
import dev.holdfast.operator.nodeset.NodeSetResolution;
import dev.holdfast.redlock.internal.admin.NodeLoad.Load;
import dev.holdfast.redlock.internal.admin.NodeUser;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * A shortage of memory or connections on the cluster's Redis, and the namespaces that it blocks. When a Redis node is
 * full, namespaces within their memory quota can still use a reserve.
 *
 * @param blockedNamespaces the namespaces that cannot acquire locks, because they exceed their memory quota while at
 *     least half of the Redis nodes are full
 * @param blocksAllNamespaces whether the reserve is used up too, so that no namespace can acquire locks
 */
record ResourceShortage(CapacityCondition condition, List<String> blockedNamespaces, boolean blocksAllNamespaces) {
    static Optional<ResourceShortage> of(List<Load> loads, List<NodeUser> users) {
        List<Load> full = loads.stream().filter(Load::isFull).toList();
        if (!full.isEmpty()) {
            List<String> large = namespacesOfMatchingUsers(
                    users,
                    user -> full.stream().anyMatch(load -> load.overQuota().contains(user.uid())));
            boolean blocksAllNamespaces =
                    full.stream().filter(Load::isExhausted).count() * 2 >= loads.size();
            String message = "the memory of the cluster's Redis is used up" + topConsumersMessageSuffix(large)
                    + (blocksAllNamespaces ? ", and no lock can be acquired" : ", and other locks use its reserve")
                    + "; write fewer keys, or raise clusterNodeSet.resources.limits.memory of the chart";
            return Optional.of(new ResourceShortage(
                    new CapacityCondition(CapacityCondition.REASON_NODES_FULL, message),
                    full.size() * 2 >= loads.size() ? large : List.of(),
                    blocksAllNamespaces));
        }
        List<String> busy = namespacesOfMatchingUsers(
                users,
                user -> loads.stream().anyMatch(load -> load.busiestUser().equals(Optional.of(user.name()))));
        String message = "the connections of the cluster's Redis are used up" + topConsumersMessageSuffix(busy)
                + "; stop the pods that open them, or raise clusterNodeSet.pods of the chart";
        return loads.stream()
                .filter(Load::lacksConnections)
                .findAny()
                .map(_ -> new ResourceShortage(
                        new CapacityCondition(CapacityCondition.REASON_TOO_MANY_CONNECTIONS, message),
                        List.of(),
                        false));
    }

    private static List<String> namespacesOfMatchingUsers(List<NodeUser> users, Predicate<NodeUser> userFilter) {
        return users.stream()
                .filter(userFilter)
                .flatMap(user -> NodeSetSecrets.namespaceOf(user).stream())
                .sorted()
                .toList();
    }

    private static String topConsumersMessageSuffix(List<String> namespaces) {
        return namespaces.isEmpty() ? "" : ", mostly by namespace " + String.join(" and ", namespaces);
    }

    /**
     * Adds this shortage to the node status that a namespace's locks report. A blocked namespace is reported as having
     * no quorum.
     */
    NodeSetResolution.Ready applyToNodeSetResolution(NodeSetResolution.Ready nodes, String namespace) {
        return blocksAllNamespaces || blockedNamespaces.contains(namespace)
                ? new NodeSetResolution.Ready(nodes.nodes(), false, condition.message())
                : new NodeSetResolution.Ready(
                        nodes.nodes(), nodes.hasQuorum(), nodes.quorumSummary() + "; " + condition.message());
    }
}
