package dev.holdfast.operator;

import io.fabric8.kubernetes.api.model.LabelSelector;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicy;
import io.fabric8.kubernetes.api.model.networking.v1.NetworkPolicyPeer;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Evaluates the NetworkPolicies of a namespace as a network plugin does, because none runs here. */
record Ingress(TestNamespace namespace) {

    /** Whether a pod of any namespace can connect to a port of a pod of this one. Pods are given by their labels. */
    boolean allows(String fromNamespace, Map<String, String> from, Map<String, String> to, int port) {
        List<NetworkPolicy> isolating = namespace.list(NetworkPolicy.class).stream()
                .filter(policy -> policy.getSpec().getPolicyTypes().contains("Ingress")
                        && matches(policy.getSpec().getPodSelector(), to))
                .toList();
        return isolating.isEmpty()
                || isolating.stream()
                        .flatMap(policy -> policy.getSpec().getIngress().stream())
                        .filter(rule -> rule.getPorts().isEmpty()
                                || rule.getPorts().stream()
                                        .anyMatch(open -> open.getPort().getIntVal() == port))
                        .anyMatch(rule -> rule.getFrom().isEmpty()
                                || rule.getFrom().stream().anyMatch(peer -> includes(peer, fromNamespace, from)));
    }

    private boolean includes(NetworkPolicyPeer peer, String ofNamespace, Map<String, String> pod) {
        if (peer.getIpBlock() != null) {
            throw new UnsupportedOperationException("ipBlock");
        }
        boolean isInNamespace = peer.getNamespaceSelector() == null
                ? ofNamespace.equals(namespace.name())
                : matches(peer.getNamespaceSelector(), labelsOf(ofNamespace));
        return isInNamespace && matches(peer.getPodSelector(), pod);
    }

    private Map<String, String> labelsOf(String other) {
        return namespace
                .client()
                .namespaces()
                .withName(other)
                .require()
                .getMetadata()
                .getLabels();
    }

    private static boolean matches(@Nullable LabelSelector selector, Map<String, String> labels) {
        if (selector == null) {
            return true;
        }
        if (!selector.getMatchExpressions().isEmpty()) {
            throw new UnsupportedOperationException("matchExpressions");
        }
        return labels.entrySet().containsAll(selector.getMatchLabels().entrySet());
    }
}
