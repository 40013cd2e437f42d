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
 * What the template of a node asks of the scheduler.
 *
 * <p>A changed template costs a restart. So a node of an older version keeps its rule until it needs another one.
 */
public enum SpreadRule {
    /** Preferred in older versions. The scheduler ignores it on machines without the label of a zone. */
    SKEW_PREFERRED,
    /** Required in older versions. It allows a second node on a machine as soon as each machine has one. */
    SKEW_REQUIRED,
    /** The scheduler prefers the machine with the fewest nodes of the set. */
    APART_PREFERRED,
    /** The pod waits for a machine without another node of the set. */
    APART_REQUIRED;

    private static final String HARD = "DoNotSchedule";
    private static final int HIGHEST_WEIGHT = 100;

    /**
     * The rule that a node gets now.
     *
     * @param present the existing StatefulSets of the set's nodes
     * @param isToMove whether another machine can take this node
     */
    public static SpreadRule choose(
            RedisNodeSet set,
            boolean isAdmitted,
            String node,
            Collection<StatefulSet> present,
            Placement placement,
            boolean isToMove) {
        boolean isRequired = set.getSpec().scheduling().spread() == Spread.Required;
        if (set.getSpec().nodes() == 1) {
            return isRequired ? SKEW_REQUIRED : SKEW_PREFERRED;
        }
        if (isRequired && mayRequire(isAdmitted, present, placement)) {
            return APART_REQUIRED;
        }
        Optional<SpreadRule> current = present.stream()
                .filter(known -> known.getMetadata().getName().equals(node))
                .map(SpreadRule::of)
                .findAny();
        return current.filter(rule -> rule == SKEW_PREFERRED || (rule == SKEW_REQUIRED && isRequired))
                .filter(_ -> !isToMove)
                .orElse(APART_PREFERRED);
    }

    /**
     * Nodes that share a machine may have no other. With the hard rule, each of them that restarts would stay away, until
     * the quorum is gone. So a set in use gets that rule only when each node has a machine of its own, and then keeps it.
     */
    private static boolean mayRequire(boolean isAdmitted, Collection<StatefulSet> present, Placement placement) {
        return present.stream().anyMatch(node -> of(node) == APART_REQUIRED)
                || placement.isSpread()
                || (!isAdmitted && placement.shared().isEmpty());
    }

    /** The rule in the template of a node. */
    public static SpreadRule of(StatefulSet node) {
        PodSpec pod = node.getSpec().getTemplate().getSpec();
        Optional<TopologySpreadConstraint> hard = pod.getTopologySpreadConstraints().stream()
                .filter(spread -> spread.getWhenUnsatisfiable().equals(HARD))
                .findFirst();
        if (hard.isPresent()) {
            return hard.get().getMinDomains() == null ? SKEW_REQUIRED : APART_REQUIRED;
        }
        return pod.getAffinity() == null || pod.getAffinity().getPodAntiAffinity() == null
                ? SKEW_PREFERRED
                : APART_PREFERRED;
    }

    /** Whether the scheduler looks for another machine after an eviction. */
    boolean keepsApart() {
        return this == APART_PREFERRED || this == APART_REQUIRED;
    }

    /** Writes this rule into a pod from {@code redis-node.yaml}. */
    public void applyTo(PodSpec pod, String set, int nodes) {
        LabelSelector others = new LabelSelector(List.of(), Labels.ofNodeSet(set));
        pod.getTopologySpreadConstraints().forEach(spread -> spread.setLabelSelector(others));
        TopologySpreadConstraint machines = pod.getTopologySpreadConstraints().getFirst();
        switch (this) {
            case SKEW_PREFERRED -> {}
            case SKEW_REQUIRED -> machines.setWhenUnsatisfiable(HARD);
            case APART_PREFERRED ->
                pod.setAffinity(new AffinityBuilder()
                        .withNewPodAntiAffinity()
                        .withPreferredDuringSchedulingIgnoredDuringExecution(new WeightedPodAffinityTerm(
                                new PodAffinityTermBuilder()
                                        .withTopologyKey(machines.getTopologyKey())
                                        .withLabelSelector(others)
                                        .build(),
                                HIGHEST_WEIGHT))
                        .endPodAntiAffinity()
                        .build());
            case APART_REQUIRED -> {
                machines.setWhenUnsatisfiable(HARD);
                // The skew is the difference to the emptiest machine. With too few machines, that now counts as empty.
                machines.setMinDomains(nodes);
            }
        }
    }
}
