package dev.holdfast.operator.webhook;

import io.fabric8.kubernetes.api.model.ResourceRequirements;
import java.util.List;
import java.util.Set;

/**
 * The configuration of sidecar injection: what the webhook adds to pods, and in which namespaces.
 *
 * @param sidecarImage the image of the sidecar
 * @param pullPolicy the sidecar's {@code imagePullPolicy}
 * @param logLevel the sidecar's {@code HOLDFAST_LOG_LEVEL}; empty for its default
 * @param sidecarResources the sidecar's requests and limits
 * @param enabledNamespaces the namespaces whose pods can get a sidecar; empty for all
 * @param hasClusterNodeSet whether the cluster-wide node set is enabled, which serves locks that name no node set
 * @param resumesLeasesAfterRestart whether sidecars save their leases, to resume them after a restart
 * @param autoCpu whether the CPU request is derived from the pod. The request in {@code sidecarResources} is then the
 *     minimum
 * @param addsWaitContainer whether pods with the start policy {@code WhenHeld} get the init container {@code
 *     holdfast-wait}
 * @param pullSecrets the names of the image pull Secrets for the sidecar, in each pod's namespace
 */
public record InjectionSettings(
        String sidecarImage,
        String pullPolicy,
        String logLevel,
        ResourceRequirements sidecarResources,
        Set<String> enabledNamespaces,
        boolean hasClusterNodeSet,
        boolean resumesLeasesAfterRestart,
        boolean autoCpu,
        boolean addsWaitContainer,
        List<String> pullSecrets) {

    public InjectionSettings {
        enabledNamespaces = Set.copyOf(enabledNamespaces);
        pullSecrets = List.copyOf(pullSecrets);
    }

    boolean coversNamespace(String namespace) {
        return enabledNamespaces.isEmpty() || enabledNamespaces.contains(namespace);
    }
}
