package dev.holdfast.operator.api;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.NamedNode;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec.External;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Derives the names of a node set's Kubernetes objects, and the addresses of its Redis nodes. */
public record NodeSetNames(String setName, String namespace) {

    public static final int REDIS_PORT = 6379;

    public static NodeSetNames of(RedisNodeSet set) {
        return new NodeSetNames(set.getMetadata().getName(), set.getMetadata().getNamespace());
    }

    /** Returns the name of the StatefulSet and the headless Service of the Redis node with this index. */
    public String nodeName(int nodeIndex) {
        return "holdfast-" + setName + '-' + nodeIndex;
    }

    /** Returns the name of the only pod of a Redis node's StatefulSet. */
    public static String podName(String node) {
        return node + "-0";
    }

    /** Returns the name of the PersistentVolumeClaim of a Redis node with storage. */
    public static String volumeClaimName(String node) {
        return "data-" + podName(node);
    }

    /**
     * Whether the StatefulSet of this name runs one of the set's Redis nodes. The set may also own StatefulSets for
     * other purposes, which a newer operator version has created.
     */
    public static boolean isNodeStatefulSet(RedisNodeSet nodeSet, String name) {
        return IntStream.range(0, nodeSet.getSpec().nodes())
                .mapToObj(of(nodeSet)::nodeName)
                .anyMatch(name::equals);
    }

    /** Returns the host and port at which sidecars reach the Redis node with this index. */
    public String address(int nodeIndex) {
        return nodeName(nodeIndex) + '.' + namespace + ".svc:" + REDIS_PORT;
    }

    /** Returns the name of the Secret with the credentials of the sidecars. */
    public String credentialsSecretName() {
        return PodContract.credentialsSecret(setName);
    }

    /** Returns the name of the Secret with the files that the Redis nodes read at startup. */
    public String nodeFilesSecretName() {
        return "holdfast-" + setName + "-nodes";
    }

    /** Returns the name of the backup copy of the Secret {@link #nodeFilesSecretName}, from which the operator restores it. */
    public String backupSecretName() {
        return "holdfast-" + setName + "-backup";
    }

    /** Returns the name of the Secret with the CA and the Redis nodes' certificate. */
    public String tlsSecretName() {
        return "holdfast-" + setName + "-tls";
    }

    /**
     * Returns the DNS names for the Redis nodes' certificate. Sidecars use the names of the Services, and each node
     * itself uses localhost.
     */
    public List<String> certificateDnsNames(int nodeCount) {
        return Stream.concat(
                        IntStream.range(0, nodeCount)
                                .mapToObj(nodeIndex -> nodeName(nodeIndex) + '.' + namespace + ".svc"),
                        Stream.of("localhost"))
                .toList();
    }

    /** Returns the name of the objects that cover all Redis nodes: the PodDisruptionBudget and the NetworkPolicy. */
    public String disruptionBudgetAndNetworkPolicyName() {
        return "holdfast-" + setName;
    }

    /** Whether a set's Redis nodes use TLS. */
    public static boolean usesTls(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        return (external == null ? nodeSet.getSpec().tls() : external.tls()) == Tls.Enabled;
    }

    /** Returns the names of the Kubernetes clusters that share a set; empty if only one cluster uses it. */
    public static List<String> sharingClusterNames(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        return external == null ? List.of() : external.clusters();
    }

    /**
     * Returns the id that is part of each of the set's Redis keys, which is normally its Kubernetes uid. For a set that
     * several Kubernetes clusters share, it is derived from the namespace and name, so that it is the same in each
     * cluster and survives recreating the set.
     */
    public static String uid(RedisNodeSet nodeSet) {
        NodeSetNames names = of(nodeSet);
        return sharingClusterNames(nodeSet).isEmpty()
                ? nodeSet.getMetadata().getUid()
                : "shared." + names.namespace + '.' + names.setName;
    }

    /** Whether a set's Redis nodes keep all their data through a restart. */
    public static boolean isDurable(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        boolean hasStorage = nodeSet.getSpec().storage() != null;
        if (external == null) {
            return hasStorage;
        }
        boolean runsAll = !external.nodes().isEmpty()
                && external.nodes().values().stream().allMatch(NamedNode::run);
        return Boolean.TRUE.equals(external.durable()) || (hasStorage && runsAll);
    }

    /** Returns the entries of {@code external.nodes}, ordered by node index. */
    public static Map<String, NamedNode> externalNodesByName(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        return external == null ? Map.of() : external.nodes();
    }

    /** Returns the name under which the status lists the Redis node with this index. */
    public static String nodeDisplayName(RedisNodeSet nodeSet, int nodeIndex) {
        if (nodeSet.getSpec().external() == null) {
            return of(nodeSet).nodeName(nodeIndex);
        }
        return externalNodesByName(nodeSet).keySet().stream()
                .skip(nodeIndex)
                .findFirst()
                .orElseGet(() -> Integer.toString(nodeIndex));
    }

    /** Whether a cluster is a witness: it hosts one of the set's Redis nodes, but none of its locks. */
    public static boolean isWitnessCluster(RedisNodeSet nodeSet, String cluster) {
        return externalNodesByName(nodeSet).containsKey(cluster)
                && !sharingClusterNames(nodeSet).contains(cluster);
    }

    /** Returns the addresses of a set's Redis nodes, ordered by node index. */
    public static List<String> addresses(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        NodeSetNames names = NodeSetNames.of(nodeSet);
        return external == null
                ? IntStream.range(0, nodeSet.getSpec().nodes())
                        .mapToObj(names::address)
                        .toList()
                : Stream.concat(
                                external.endpoints().stream(),
                                external.nodes().values().stream().map(NamedNode::address))
                        .toList();
    }

    /** Returns the ClusterIPs in a set's status, by the host names of their Redis nodes. */
    public static Map<String, String> clusterIpsByHost(RedisNodeSet nodeSet) {
        Map<String, String> ips = new HashMap<>();
        if (nodeSet.getStatus() != null) {
            for (Node node : nodeSet.getStatus().nodes()) {
                if (node.clusterIP() != null) {
                    ips.put(node.address().replace(":" + REDIS_PORT, ""), node.clusterIP());
                }
            }
        }
        return Map.copyOf(ips);
    }

    /** Returns how messages to users refer to the node set of this name. */
    public static String displayName(String name) {
        return name.equals(PodContract.CLUSTER_NODE_SET) ? "the cluster's Redis" : "RedisNodeSet \"" + name + '"';
    }
}
