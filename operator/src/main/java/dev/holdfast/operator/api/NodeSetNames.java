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

/** The names of a node set's objects, and the addresses of its nodes. */
public record NodeSetNames(String set, String namespace) {

    public static final int PORT = 6379;

    public static NodeSetNames of(RedisNodeSet set) {
        return new NodeSetNames(set.getMetadata().getName(), set.getMetadata().getNamespace());
    }

    /** The StatefulSet of a slot, and its headless Service. */
    public String node(int slot) {
        return "holdfast-" + set + '-' + slot;
    }

    /** The only pod of a node's StatefulSet. */
    public static String pod(String node) {
        return node + "-0";
    }

    /** The volume claim of a node with storage. */
    public static String claim(String node) {
        return "data-" + pod(node);
    }

    /** Whether a StatefulSet of a set runs one of its nodes. A newer version may have added others. */
    public static boolean isNode(RedisNodeSet nodeSet, String name) {
        return IntStream.range(0, nodeSet.getSpec().nodes())
                .mapToObj(of(nodeSet)::node)
                .anyMatch(name::equals);
    }

    /** The address of a slot for sidecars. */
    public String address(int slot) {
        return node(slot) + '.' + namespace + ".svc:" + PORT;
    }

    /** The Secret that sidecars log in with. */
    public String credentials() {
        return PodContract.credentialsSecret(set);
    }

    /** The Secret with the files that nodes read when they start. */
    public String nodeFiles() {
        return "holdfast-" + set + "-nodes";
    }

    /** A copy of {@link #nodeFiles}, from which the operator restores it. */
    public String backup() {
        return "holdfast-" + set + "-backup";
    }

    /** The Secret with the CA and the nodes' certificate. */
    public String certificates() {
        return "holdfast-" + set + "-tls";
    }

    /**
     * The DNS names in the nodes' certificate. Sidecars use the names of the Services, and the node itself uses
     * localhost.
     */
    public List<String> certified(int nodes) {
        return Stream.concat(
                        IntStream.range(0, nodes).mapToObj(slot -> node(slot) + '.' + namespace + ".svc"),
                        Stream.of("localhost"))
                .toList();
    }

    /** The disruption budget and the NetworkPolicy of all nodes. */
    public String all() {
        return "holdfast-" + set;
    }

    /** Whether a set's nodes speak TLS. */
    public static boolean usesTls(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        return (external == null ? nodeSet.getSpec().tls() : external.tls()) == Tls.On;
    }

    /** The clusters that share a set; empty if one cluster uses it. */
    public static List<String> clusters(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        return external == null ? List.of() : external.clusters();
    }

    /** Part of each key on the nodes. A shared set has the same one in each cluster, and when it is created again. */
    public static String uid(RedisNodeSet nodeSet) {
        NodeSetNames names = of(nodeSet);
        return clusters(nodeSet).isEmpty()
                ? nodeSet.getMetadata().getUid()
                : "shared." + names.namespace + '.' + names.set;
    }

    /** Whether a set's nodes keep everything through a restart. */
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

    /** The entries of {@code external.nodes}, in the order of their places. */
    public static Map<String, NamedNode> namedNodes(RedisNodeSet nodeSet) {
        External external = nodeSet.getSpec().external();
        return external == null ? Map.of() : external.nodes();
    }

    /** What a status calls the node in this place. */
    public static String title(RedisNodeSet nodeSet, int place) {
        if (nodeSet.getSpec().external() == null) {
            return of(nodeSet).node(place);
        }
        return namedNodes(nodeSet).keySet().stream().skip(place).findFirst().orElseGet(() -> Integer.toString(place));
    }

    /** Whether a cluster has a node of the set, but none of its locks. */
    public static boolean isWitness(RedisNodeSet nodeSet, String cluster) {
        return namedNodes(nodeSet).containsKey(cluster) && !clusters(nodeSet).contains(cluster);
    }

    /** The addresses of a set's nodes, in order. */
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

    /** The ClusterIPs in a set's status, by the hosts of their nodes. */
    public static Map<String, String> clusterIps(RedisNodeSet nodeSet) {
        Map<String, String> ips = new HashMap<>();
        if (nodeSet.getStatus() != null) {
            for (Node node : nodeSet.getStatus().nodes()) {
                if (node.clusterIP() != null) {
                    ips.put(node.address().replace(":" + PORT, ""), node.clusterIP());
                }
            }
        }
        return Map.copyOf(ips);
    }

    /** The name of a node set in messages. */
    public static String inMessages(String name) {
        return name.equals(PodContract.CLUSTER_NODE_SET) ? "the cluster's Redis" : "RedisNodeSet \"" + name + '"';
    }
}
