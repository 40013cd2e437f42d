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
final class SchedulingPredicates {

    private static final Set<String> CONTROL_PLANE_TAINTS =
            Set.of("node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master");

    private SchedulingPredicates() {}

    /**
     * Whether a Kubernetes node is Ready, is not cordoned, does not run Windows, and has only tolerated taints.
     * {@code PreferNoSchedule} taints count too, because the scheduler weighs them higher than the spread preference.
     */
    static boolean isSchedulable(Node kubernetesNode, List<Toleration> tolerations) {
        return !Boolean.TRUE.equals(kubernetesNode.getSpec().getUnschedulable())
                && !"windows".equals(kubernetesNode.getMetadata().getLabels().get("kubernetes.io/os"))
                && kubernetesNode.getStatus() != null
                && kubernetesNode.getStatus().getConditions().stream()
                        .anyMatch(condition -> condition.getType().equals("Ready")
                                && condition.getStatus().equals("True"))
                && kubernetesNode.getSpec().getTaints().stream()
                        .allMatch(taint -> tolerations.stream().anyMatch(toleration -> tolerates(toleration, taint)));
    }

    /** Whether a Kubernetes node has a control plane taint. */
    static boolean isControlPlane(Node kubernetesNode) {
        return kubernetesNode.getSpec().getTaints().stream()
                .map(Taint::getKey)
                .anyMatch(CONTROL_PLANE_TAINTS::contains);
    }

    private static boolean tolerates(Toleration toleration, Taint taint) {
        return (nullToEmpty(toleration.effect()).isEmpty()
                        || nullToEmpty(toleration.effect()).equals(taint.getEffect()))
                && (nullToEmpty(toleration.key()).isEmpty()
                        || nullToEmpty(toleration.key()).equals(taint.getKey()))
                && ("Exists".equals(toleration.operator())
                        || nullToEmpty(toleration.value()).equals(nullToEmpty(taint.getValue())));
    }

    private static String nullToEmpty(@Nullable String text) {
        return Objects.requireNonNullElse(text, "");
    }

    /**
     * Whether a volume is a {@code hostPath} or {@code local} volume. Another Kubernetes node may have different data
     * at the same path.
     */
    static boolean isHostPathOrLocalVolume(PersistentVolumeSpec volume) {
        return volume.getHostPath() != null || volume.getLocal() != null;
    }

    /** Whether a Kubernetes node satisfies the node affinity of a non-local volume, and so can mount it. */
    static boolean canMount(Node kubernetesNode, PersistentVolumeSpec volume) {
        return volume.getNodeAffinity() == null
                || volume.getNodeAffinity().getRequired() == null
                || volume.getNodeAffinity().getRequired().getNodeSelectorTerms().stream()
                        .anyMatch(term -> matches(term, kubernetesNode));
    }

    private static boolean matches(NodeSelectorTerm term, Node kubernetesNode) {
        Map<String, String> labels = kubernetesNode.getMetadata().getLabels();
        // matchFields supports only the node's name. An empty term matches nothing.
        return !(term.getMatchExpressions().isEmpty() && term.getMatchFields().isEmpty())
                && term.getMatchExpressions().stream()
                        .allMatch(requirement -> matches(requirement, labels.get(requirement.getKey())))
                && term.getMatchFields().stream()
                        .allMatch(requirement -> matches(
                                requirement, kubernetesNode.getMetadata().getName()));
    }

    private static boolean matches(NodeSelectorRequirement requirement, @Nullable String value) {
        boolean isListed = value != null && requirement.getValues().contains(value);
        return switch (requirement.getOperator()) {
            case "In" -> isListed;
            case "NotIn" -> !isListed;
            case "Exists" -> value != null;
            case "DoesNotExist" -> value == null;
            default -> false; // For other operators, assume no match, so that the pod is not moved.
        };
    }
}
