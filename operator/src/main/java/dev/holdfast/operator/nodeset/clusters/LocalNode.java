package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.crds.NamedNode;
import dev.holdfast.crds.NamedNode.ServiceType;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec;
import dev.holdfast.crds.RedisNodeSetSpec.Tls;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.managed.NodeSetResources;
import dev.holdfast.operator.nodeset.managed.NodeSetResources.Loaded;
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
 * The entry of {@code external.nodes} that this cluster runs, and its objects. They are those of the operator's other
 * nodes, but open to other clusters.
 *
 * @param name of the node, and of this cluster
 * @param place of the node in its set
 */
record LocalNode(RedisNodeSet set, String name, int place, NamedNode entry) {

    /** Empty unless the operator of this cluster runs a node of the set. */
    static Optional<LocalNode> of(RedisNodeSet set, String cluster) {
        Map<String, NamedNode> nodes = NodeSetNames.namedNodes(set);
        return Optional.ofNullable(nodes.get(cluster))
                .filter(NamedNode::run)
                .map(entry ->
                        new LocalNode(set, cluster, List.copyOf(nodes.keySet()).indexOf(cluster), entry));
    }

    NodeSetNames names() {
        return NodeSetNames.of(set);
    }

    /** The name of its StatefulSet and of its Service. */
    String objectName() {
        return names().node(place);
    }

    Endpoint endpoint() {
        return Endpoint.parse(entry.address());
    }

    /** The spec of a set with this node alone. */
    RedisNodeSetSpec spec() {
        RedisNodeSetSpec spec = set.getSpec();
        return new RedisNodeSetSpec(
                1,
                spec.pods(),
                spec.image(),
                spec.imagePullSecrets(),
                spec.maxLeaseDuration(),
                spec.storage(),
                spec.resources(),
                NodeSetNames.usesTls(set) ? Tls.On : Tls.Off,
                spec.scheduling(),
                null,
                spec.podLabels(),
                spec.podAnnotations(),
                spec.podDisruptionBudget());
    }

    /** It leads to the pod before that is Ready, because the node votes only after all clusters have reached it. */
    Service service() {
        Service service = resources("").service(place);
        // The SDK changes this map when it compares the Service.
        service.getMetadata().setAnnotations(new HashMap<>(entry.serviceAnnotations()));
        service.getSpec().setClusterIP(null);
        service.getSpec().setType(entry.serviceType().name());
        ServicePort port = service.getSpec().getPorts().getFirst();
        if (entry.serviceType() == ServiceType.NodePort) {
            port.setNodePort(endpoint().port());
        } else {
            port.setPort(endpoint().port());
        }
        return service;
    }

    /** Admits everybody to the port, because no selector can name the pods of another cluster. */
    NetworkPolicy networkPolicy() {
        NetworkPolicy policy = resources("").networkPolicy("", false, List.of());
        policy.getSpec().getIngress().getFirst().setFrom(List.of());
        return policy;
    }

    List<PodDisruptionBudget> budgets() {
        return resources("").budgets();
    }

    /**
     * @param fingerprint of {@link LocalNodeFiles}
     * @param assignsUsers see {@link NodeSetResources#statefulSets}
     * @param present the existing StatefulSet, if there is one
     */
    StatefulSet statefulSet(String fingerprint, boolean assignsUsers, Collection<StatefulSet> present) {
        // The cluster has no other node to keep apart from, so a change of scheduling.spread restarts nothing.
        return resources(fingerprint).statefulSet(place, assignsUsers, present, SpreadRule.SKEW_PREFERRED);
    }

    private NodeSetResources resources(String fingerprint) {
        return new NodeSetResources(spec(), names(), new Loaded(fingerprint, false, NodeSetNames.usesTls(set)));
    }
}
