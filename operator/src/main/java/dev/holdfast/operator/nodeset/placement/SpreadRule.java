package dev.holdfast.operator.nodeset.placement;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetSpec.Spread;
import dev.holdfast.operator.api.Labels;
import io.fabric8.kubernetes.api.model.AffinityBuilder;
import io.fabric8.kubernetes.api.model.LabelSelector;
import io.fabric8.kubernetes.api.model.PodAffinityTermBuilder;
import io.fabric8.kubernetes.api.model.PodSpec;
import io.fabric8.kubernetes.api.model.TopologySpreadConstraint;
import io.fabric8.kubernetes.api.model.WeightedPodAffinityTerm;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * The scheduling constraint in a Redis pod's template that spreads the pods across Kubernetes nodes.
 *
 * <p>Changing the template restarts the pod, so a node whose stored template has a legacy rule keeps it until it
 * needs a different one.
 */
public enum SpreadRule {
    /**
     * The legacy rule for {@code spread: Preferred}: a soft topology spread constraint. The scheduler ignores it on
     * Kubernetes nodes without a zone label.
     */
    LEGACY_TOPOLOGY_SPREAD_PREFERRED,
    /**
     * The legacy rule for {@code spread: Required}: a hard topology spread constraint. It allows a second Redis pod on
     * a Kubernetes node once every Kubernetes node has one.
     */
    LEGACY_TOPOLOGY_SPREAD_REQUIRED,
    /** Soft pod anti-affinity: the scheduler prefers the Kubernetes node with the fewest Redis pods of the set. */
    SEPARATE_HOSTS_PREFERRED,
    /**
     * A hard constraint: the pod stays Pending until there is a Kubernetes node without another Redis pod of the set.
     */
    SEPARATE_HOSTS_REQUIRED;

    private static final String DO_NOT_SCHEDULE = "DoNotSchedule";
    private static final int MAX_AFFINITY_WEIGHT = 100;

    /**
     * Chooses the rule for a Redis node's pod template.
     *
     * @param existing the existing StatefulSets of the set's nodes
     * @param isNextToMove whether this Redis node is the next to move to another Kubernetes node
     */
    public static SpreadRule choose(
            RedisNodeSet set,
            boolean isBootstrapped,
            String node,
            Collection<StatefulSet> existing,
            Placement placement,
            boolean isNextToMove) {
        boolean isRequired = set.getSpec().scheduling().spread() == Spread.Required;
        if (set.getSpec().nodes() == 1) {
            return isRequired ? LEGACY_TOPOLOGY_SPREAD_REQUIRED : LEGACY_TOPOLOGY_SPREAD_PREFERRED;
        }
        if (isRequired && canRequireSeparation(isBootstrapped, existing, placement)) {
            return SEPARATE_HOSTS_REQUIRED;
        }
        Optional<SpreadRule> current = existing.stream()
                .filter(known -> known.getMetadata().getName().equals(node))
                .map(SpreadRule::of)
                .findAny();
        return current.filter(rule -> rule == LEGACY_TOPOLOGY_SPREAD_PREFERRED
                        || (rule == LEGACY_TOPOLOGY_SPREAD_REQUIRED && isRequired))
                .filter(_ -> !isNextToMove)
                .orElse(SEPARATE_HOSTS_PREFERRED);
    }

    /**
     * Whether {@link #SEPARATE_HOSTS_REQUIRED} can be applied without endangering the quorum. Redis pods that share a
     * Kubernetes node may have nowhere else to go. Under the hard rule, each of them would stay Pending after a
     * restart, and the set would eventually lose its quorum. So a bootstrapped set gets the rule only once each pod has
     * its own Kubernetes node, and then keeps it.
     */
    private static boolean canRequireSeparation(
            boolean isBootstrapped, Collection<StatefulSet> existing, Placement placement) {
        return existing.stream().anyMatch(node -> of(node) == SEPARATE_HOSTS_REQUIRED)
                || placement.isFullySpread()
                || (!isBootstrapped
                        && placement.kubernetesNodesWithSeveralRedisNodes().isEmpty());
    }

    /** Returns the rule that a StatefulSet's pod template currently has. */
    public static SpreadRule of(StatefulSet node) {
        PodSpec pod = node.getSpec().getTemplate().getSpec();
        Optional<TopologySpreadConstraint> hard = pod.getTopologySpreadConstraints().stream()
                .filter(spread -> spread.getWhenUnsatisfiable().equals(DO_NOT_SCHEDULE))
                .findFirst();
        if (hard.isPresent()) {
            return hard.get().getMinDomains() == null ? LEGACY_TOPOLOGY_SPREAD_REQUIRED : SEPARATE_HOSTS_REQUIRED;
        }
        return pod.getAffinity() == null || pod.getAffinity().getPodAntiAffinity() == null
                ? LEGACY_TOPOLOGY_SPREAD_PREFERRED
                : SEPARATE_HOSTS_PREFERRED;
    }

    /** Whether this rule makes the scheduler look for a different Kubernetes node after an eviction. */
    boolean separatesPods() {
        return this == SEPARATE_HOSTS_PREFERRED || this == SEPARATE_HOSTS_REQUIRED;
    }

    /** Applies this rule to a pod spec that was copied from {@code redis-node.yaml}. */
    public void applyTo(PodSpec pod, String set, int nodeCount) {
        LabelSelector others = new LabelSelector(List.of(), Labels.ofNodeSet(set));
        pod.getTopologySpreadConstraints().forEach(spread -> spread.setLabelSelector(others));
        TopologySpreadConstraint hostConstraint =
                pod.getTopologySpreadConstraints().getFirst();
        switch (this) {
            case LEGACY_TOPOLOGY_SPREAD_PREFERRED -> {}
            case LEGACY_TOPOLOGY_SPREAD_REQUIRED -> hostConstraint.setWhenUnsatisfiable(DO_NOT_SCHEDULE);
            case SEPARATE_HOSTS_PREFERRED ->
                pod.setAffinity(new AffinityBuilder()
                        .withNewPodAntiAffinity()
                        .withPreferredDuringSchedulingIgnoredDuringExecution(new WeightedPodAffinityTerm(
                                new PodAffinityTermBuilder()
                                        .withTopologyKey(hostConstraint.getTopologyKey())
                                        .withLabelSelector(others)
                                        .build(),
                                MAX_AFFINITY_WEIGHT))
                        .endPodAntiAffinity()
                        .build());
            case SEPARATE_HOSTS_REQUIRED -> {
                hostConstraint.setWhenUnsatisfiable(DO_NOT_SCHEDULE);
                // Setting minDomains keeps a second Redis pod off every Kubernetes node. The constraint limits the
                // skew: a Kubernetes node's pod count minus the lowest count of any. With fewer than minDomains
                // Kubernetes nodes, the scheduler takes that lowest count as 0, even if each already has a pod.
                hostConstraint.setMinDomains(nodeCount);
            }
        }
    }
}
