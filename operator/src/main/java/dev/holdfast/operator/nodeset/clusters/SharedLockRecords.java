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
 * Remembers which lock names have been shared between Kubernetes clusters. Each name is recorded as an empty Secret
 * without an owner reference, so that it survives the deletion of the node set. Calls block on the API server.
 * Thread-safe.
 */
public record SharedLockRecords(KubernetesClient client) {
    public static String secretName(String lock) {
        return "holdfast-" + lock + "-shared";
    }

    /** Creates the record for a lock unless it exists. Returns false if that failed and should be retried. */
    boolean createIfAbsent(String namespace, String set, String lock) {
        try {
            if (findNodeSetName(namespace, lock).isEmpty()) {
                client.resource(SecretStore.secretBuilder(set, namespace, secretName(lock), Map.of())
                                // Remove the instance label, because Argo CD could prune an object that has it.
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

    /** Returns the name of the node set on which clusters have shared a lock of this name, if any. */
    public Optional<String> findNodeSetName(String namespace, String lock) {
        return SecretView.CACHED
                .read(client, namespace, secretName(lock))
                .map(secret -> secret.getMetadata().getLabels().get(Labels.NODE_SET));
    }
}
