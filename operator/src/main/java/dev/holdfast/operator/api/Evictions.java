package dev.holdfast.operator.api;

import io.fabric8.kubernetes.api.model.DeleteOptionsBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.policy.v1.EvictionBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;

/** Evicts pods through the Eviction API, which respects their disruption budgets. */
public final class Evictions {
    private Evictions() {}

    /** Evicts this pod, but never a newer pod of the same name. Returns false if the disruption budget forbids it. */
    public static boolean evict(KubernetesClient client, Pod pod) {
        return client.pods()
                .inNamespace(pod.getMetadata().getNamespace())
                .withName(pod.getMetadata().getName())
                .evict(new EvictionBuilder()
                        .withNewMetadata()
                        .withName(pod.getMetadata().getName())
                        .withNamespace(pod.getMetadata().getNamespace())
                        .endMetadata()
                        .withDeleteOptions(new DeleteOptionsBuilder()
                                .withNewPreconditions(null, pod.getMetadata().getUid())
                                .build())
                        .build());
    }
}
