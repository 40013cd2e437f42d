package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.SecretView;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.util.Map;
import java.util.Optional;

/**
 * Remembers the names of the locks that clusters share. Each has an empty Secret without an owner, so that it outlasts the set.
 * Calls block for the API server. Thread-safe.
 */
public record SharedLockRecords(KubernetesClient client) {
    public static String secretOf(String lock) {
        return "holdfast-" + lock + "-shared";
    }

    /** Returns false if another try may succeed. */
    boolean write(String namespace, String set, String lock) {
        try {
            if (setOf(namespace, lock).isEmpty()) {
                client.resource(SecretStore.secret(set, namespace, secretOf(lock), Map.of())
                                // Argo CD could prune an object with this label.
                                .editMetadata()
                                .removeFromLabels(Labels.INSTANCE)
                                .endMetadata()
                                .build())
                        .create();
            }
            return true;
        } catch (KubernetesClientException e) {
            return e.getCode() == HttpURLConnection.HTTP_CONFLICT;
        }
    }

    /** The set on which clusters have shared a lock of this name. */
    public Optional<String> setOf(String namespace, String lock) {
        return SecretView.CACHED
                .read(client, namespace, secretOf(lock))
                .map(secret -> secret.getMetadata().getLabels().get(Labels.NODE_SET));
    }
}
