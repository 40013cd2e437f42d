package dev.holdfast.operator.nodeset.managed;

import dev.holdfast.operator.api.TrimAnnotations;
import dev.holdfast.operator.nodeset.placement.SpreadRule;
import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.PodTemplateSpec;
import io.fabric8.kubernetes.api.model.apps.StatefulSet;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Adds pod template settings that schedule a Redis pod on Linux and opt it out of service meshes, whose proxies its
 * NetworkPolicy would block.
 *
 * <p>Changing the template restarts the pod. A node whose stored template lacks these settings therefore gets them only
 * together with another change.
 */
final class PodPlatformSettings {

    private static final String ISTIO_DATAPLANE_MODE_LABEL = "istio.io/dataplane-mode";

    private static final Map<String, String> MESH_OPT_OUT_LABELS =
            Map.of(ISTIO_DATAPLANE_MODE_LABEL, "none", "sidecar.istio.io/inject", "false");
    private static final Map<String, String> MESH_OPT_OUT_ANNOTATIONS = Map.of("linkerd.io/inject", "disabled");
    private static final Map<String, String> LINUX_NODE_SELECTOR = Map.of("kubernetes.io/os", "linux");

    private PodPlatformSettings() {}

    /**
     * Adds the settings to a node's StatefulSet, unless they would be the only reason to restart its pod.
     *
     * @param existing the existing StatefulSets of the set's nodes
     */
    static void applyTo(StatefulSet node, Collection<StatefulSet> existing) {
        if (existing.stream().anyMatch(known -> wouldRestartOnlyForPlatformSettings(known, node))) {
            return;
        }
        PodTemplateSpec template = node.getSpec().getTemplate();
        template.getMetadata()
                .setLabels(mergeWithDefaults(
                        MESH_OPT_OUT_LABELS, template.getMetadata().getLabels()));
        template.getMetadata()
                .setAnnotations(mergeWithDefaults(
                        MESH_OPT_OUT_ANNOTATIONS, template.getMetadata().getAnnotations()));
        template.getSpec()
                .setNodeSelector(mergeWithDefaults(
                        LINUX_NODE_SELECTOR, template.getSpec().getNodeSelector()));
    }

    /**
     * Whether an existing StatefulSet belongs to the same Redis node as the wanted one, lacks the Linux and service
     * mesh settings, and has no other change that would restart its pod. False if the cached object was truncated for
     * its size, because any part of its template may then be missing.
     */
    private static boolean wouldRestartOnlyForPlatformSettings(StatefulSet existing, StatefulSet wanted) {
        return existing.getMetadata().getName().equals(wanted.getMetadata().getName())
                && !TrimAnnotations.isTruncated(existing)
                && !existing.getSpec().getTemplate().getMetadata().getLabels().containsKey(ISTIO_DATAPLANE_MODE_LABEL)
                && restartRelevantFields(existing).equals(restartRelevantFields(wanted));
    }

    /**
     * Returns the pod template fields that are compared to detect a restart. The API server stores these fields
     * unchanged.
     */
    private static List<Object> restartRelevantFields(StatefulSet node) {
        PodTemplateSpec template = node.getSpec().getTemplate();
        Container redis = template.getSpec().getContainers().getFirst();
        return Arrays.asList(
                template.getMetadata().getAnnotations().get(NodeSetResources.CONFIG_HASH_ANNOTATION),
                redis.getImage(),
                redis.getCommand(),
                template.getSpec().getNodeSelector(),
                SpreadRule.of(node));
    }

    private static Map<String, String> mergeWithDefaults(Map<String, String> defaults, Map<String, String> overrides) {
        Map<String, String> all = new HashMap<>(defaults);
        all.putAll(overrides);
        return all;
    }
}
