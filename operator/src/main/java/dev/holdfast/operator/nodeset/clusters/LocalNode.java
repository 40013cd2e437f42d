package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.crds.NamedNode;
import dev.holdfast.crds.NamedNode.ServiceType;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.managed.NodeSetResources;
import dev.holdfast.operator.nodeset.managed.NodeSetResources.StartupFiles;
import dev.holdfast.operator.nodeset.placement.SpreadRule;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.fabric8.kubernetes.api.model.Service;
import io.fabric8.kubernetes.api.model.ServicePort;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.policy.v1.PodDisruptionBudget;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The Redis node that this cluster runs for a multi-cluster node set, as listed in {@code external.nodes}. Builds the
 * node's Kubernetes objects, which are like those of other managed nodes but are exposed to other clusters.
 *
 * @param name the name of the node, which is also the name of this cluster
 * @param nodeIndex the index of the node in its set
 */
record LocalNode(RedisNodeSet set, String name, int nodeIndex, NamedNode nodeSpec) {

    /** Returns the Redis node that this cluster's operator runs for the set, or empty if it runs none. */
    static Optional<LocalNode> of(RedisNodeSet set, String cluster) {
        Map<String, NamedNode> nodes = NodeSetNames.externalNodesByName(set);
        return Optional.ofNullable(nodes.get(cluster))
                .filter(NamedNode::run)
                .map(nodeSpec ->
                        new LocalNode(set, cluster, List.copyOf(nodes.keySet()).indexOf(cluster), nodeSpec));
    }

    NodeSetNames names() {
        return NodeSetNames.of(set);
    }

    /** The name of the node's StatefulSet and Service. */
    String objectName() {
        return names().nodeName(nodeIndex);
    }

    Endpoint endpoint() {
        return Endpoint.parse(nodeSpec.address());
    }

    /** Returns the spec of an equivalent managed node set that contains only this node. */
    RedisNodeSetSpec singleNodeSpec() {
        RedisNodeSetSpec spec = set.getSpec();
        return new RedisNodeSetSpec(
                1,
                spec.pods(),
                spec.image(),
                spec.imagePullSecrets(),
                spec.maxLeaseDuration(),
                spec.storage(),
                spec.resources(),
                NodeSetNames.usesTls(set) ? Tls.Enabled : Tls.Disabled,
                spec.scheduling(),
                null,
                spec.podLabels(),
                spec.podAnnotations(),
                spec.podDisruptionBudget());
    }

    /**
     * Builds the node's Service. It routes to the pod even before the pod is Ready, because the pod becomes Ready only
     * after all clusters have reached the node.
     */
    Service service() {
        Service service = resources("").service(nodeIndex);
        // Use a mutable copy, because the operator SDK modifies this map when it compares the Service.
        service.getMetadata().setAnnotations(new HashMap<>(nodeSpec.serviceAnnotations()));
        service.getSpec().setClusterIP(null);
        service.getSpec().setType(nodeSpec.serviceType().name());
        ServicePort port = service.getSpec().getPorts().getFirst();
        if (nodeSpec.serviceType() == ServiceType.NodePort) {
            port.setNodePort(endpoint().port());
        } else {
            port.setPort(endpoint().port());
        }
        return service;
    }

    /**
     * Builds a NetworkPolicy that opens the Redis port to all sources, because no selector can match the pods of
     * another cluster.
     */
    NetworkPolicy networkPolicy() {
        NetworkPolicy policy = resources("").networkPolicy("", false, List.of());
        policy.getSpec().getIngress().getFirst().setFrom(List.of());
        return policy;
    }

    List<PodDisruptionBudget> disruptionBudgets() {
        return resources("").disruptionBudgets();
    }

    /**
     * Builds the node's StatefulSet.
     *
     * @param fingerprint the hash of the node's files, from {@link LocalNodeFiles#write}
     * @param platformAssignsUserIds whether the cluster assigns user and group IDs to pods, as OpenShift does
     * @param existing the existing StatefulSet, if there is one
     */
    StatefulSet statefulSet(String fingerprint, boolean platformAssignsUserIds, Collection<StatefulSet> existing) {
        // This cluster runs only one node, so there is nothing to spread. Use a fixed scheduling rule, so that changing
        // scheduling.spread does not restart the pod.
        return resources(fingerprint)
                .statefulSet(nodeIndex, platformAssignsUserIds, existing, SpreadRule.LEGACY_TOPOLOGY_SPREAD_PREFERRED);
    }

    private NodeSetResources resources(String fingerprint) {
        return new NodeSetResources(
                singleNodeSpec(), names(), new StartupFiles(fingerprint, false, NodeSetNames.usesTls(set)));
    }
}
