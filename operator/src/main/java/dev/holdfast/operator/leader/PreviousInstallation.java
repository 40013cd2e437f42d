package dev.holdfast.operator.leader;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.nodeset.CapacityCondition;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Detects that pods still use the cluster's Redis of a Holdfast installation in another namespace. If this operator
 * reconciled then, it would replace the ACL users of those Redis nodes, and the pods would lose their locks.
 *
 * <p>Helm refuses such an installation, but Argo CD only renders the chart, so the operator checks too. Any team can
 * create a node set named {@code cluster}, and that must not stop the operator. So only a set with a
 * {@code CapacitySufficient} condition counts. An operator writes that condition only for its own cluster-wide node
 * set, and removes it from a set in any other namespace.
 */
final class PreviousInstallation {

    private PreviousInstallation() {}

    /**
     * Returns a message that explains why this operator must not reconcile yet, and what to do. Empty if there is no
     * conflict.
     *
     * @param pods the injected pods that have not terminated
     */
    static Optional<String> findConflict(String operatorNamespace, Stream<RedisNodeSet> sets, Stream<Pod> pods) {
        List<String> namespaces = sets.filter(CapacityCondition::isPresentIn)
                .map(set -> set.getMetadata().getNamespace())
                .toList();
        if (namespaces.isEmpty() || namespaces.contains(operatorNamespace)) {
            return Optional.empty();
        }
        return pods.filter(PreviousInstallation::usesClusterRedis)
                .map(Pod::getMetadata)
                .findAny()
                .map(pod -> "pod " + pod.getNamespace() + '/' + pod.getName()
                        + " still uses the Redis nodes of an earlier installation in namespace "
                        + String.join(" or ", namespaces) + ", and would lose its lock;"
                        + " install Holdfast in that namespace, or scale all pods that use those nodes to zero");
    }

    private static boolean usesClusterRedis(Pod pod) {
        String nodeSets = pod.getMetadata().getAnnotations().getOrDefault(PodContract.NODE_SETS_ANNOTATION, "");
        return Stream.of(nodeSets.split(",", -1)).anyMatch(it -> it.endsWith('=' + PodContract.CLUSTER_NODE_SET));
    }
}
