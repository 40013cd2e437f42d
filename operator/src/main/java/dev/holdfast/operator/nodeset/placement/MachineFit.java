package dev.holdfast.operator.nodeset.placement;

import dev.holdfast.crds.RedisNodeSetSpec.Toleration;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.NodeSelectorRequirement;
import io.fabric8.kubernetes.api.model.NodeSelectorTerm;
import io.fabric8.kubernetes.api.model.PersistentVolumeSpec;
import io.fabric8.kubernetes.api.model.Taint;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Predicts from a Kubernetes Node object whether the scheduler would place a Redis pod on it. Free CPU and memory are
 * not considered.
 */
final class MachineFit {

    private static final Set<String> CONTROL_PLANE =
            Set.of("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master");

    private MachineFit() {}

    /**
     * Whether a Kubernetes node is Ready, is not cordoned, does not run Windows, and has only tolerated taints.
     * {@code PreferNoSchedule} taints count too, because the scheduler weighs them higher than the spread preference.
     */
    static boolean takesPods(Node machine, List<Toleration> tolerations) {
        return !Boolean.TRUE.equals(machine.getSpec().getUnschedulable())
                && !"windows".equals(machine.getMetadata().getLabels().get("kubernetes.io/os"))
                && machine.getStatus() != null
                && machine.getStatus().getConditions().stream()
                        .anyMatch(condition -> condition.getType().equals("Ready")
                                && condition.getStatus().equals("True"))
                && machine.getSpec().getTaints().stream()
                        .allMatch(taint -> tolerations.stream().anyMatch(toleration -> tolerates(toleration, taint)));
    }

    /** Whether a Kubernetes node has a control plane taint. */
    static boolean isReserved(Node machine) {
        return machine.getSpec().getTaints().stream().map(Taint::getKey).anyMatch(CONTROL_PLANE::contains);
    }

    private static boolean tolerates(Toleration toleration, Taint taint) {
        return (text(toleration.effect()).isEmpty() || text(toleration.effect()).equals(taint.getEffect()))
                && (text(toleration.key()).isEmpty() || text(toleration.key()).equals(taint.getKey()))
                && ("Exists".equals(toleration.operator())
                        || text(toleration.value()).equals(text(taint.getValue())));
    }

    private static String text(@Nullable String text) {
        return Objects.requireNonNullElse(text, "");
    }

    /**
     * Whether a volume is a {@code hostPath} or {@code local} volume. Another Kubernetes node may have different data
     * at the same path.
     */
    static boolean isLocal(PersistentVolumeSpec volume) {
        return volume.getHostPath() != null || volume.getLocal() != null;
    }

    /** Whether a Kubernetes node satisfies the node affinity of a non-local volume, and so can mount it. */
    static boolean reaches(Node machine, PersistentVolumeSpec volume) {
        return volume.getNodeAffinity() == null
                || volume.getNodeAffinity().getRequired() == null
                || volume.getNodeAffinity().getRequired().getNodeSelectorTerms().stream()
                        .anyMatch(term -> matches(term, machine));
    }

    private static boolean matches(NodeSelectorTerm term, Node machine) {
        Map<String, String> labels = machine.getMetadata().getLabels();
        // matchFields supports only the node's name. An empty term matches nothing.
        return !(term.getMatchExpressions().isEmpty() && term.getMatchFields().isEmpty())
                && term.getMatchExpressions().stream().allMatch(asked -> matches(asked, labels.get(asked.getKey())))
                && term.getMatchFields().stream()
                        .allMatch(asked -> matches(asked, machine.getMetadata().getName()));
    }

    private static boolean matches(NodeSelectorRequirement asked, @Nullable String value) {
        boolean isListed = value != null && asked.getValues().contains(value);
        return switch (asked.getOperator()) {
            case "In" -> isListed;
            case "NotIn" -> !isListed;
            case "Exists" -> value != null;
            case "DoesNotExist" -> value == null;
            default -> false; // For other operators, assume no match, so that the pod is not moved.
        };
    }
}
