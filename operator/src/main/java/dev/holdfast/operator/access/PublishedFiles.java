package dev.holdfast.operator.access;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.operator.api.Json;
import dev.holdfast.operator.api.Labels;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/** The configurations of locks, as far as they are among these Secrets of one namespace. */
record PublishedFiles(List<Secret> secrets) {

    /** Blocks for the API server. */
    static PublishedFiles list(KubernetesClient client, String namespace) {
        return new PublishedFiles(client.secrets()
                .inNamespace(namespace)
                .withLabel(Labels.MANAGED_BY, Labels.HOLDFAST)
                .list()
                .getItems());
    }

    /** The longest {@link LockFile#quarantine} on a set. A file that this version cannot read needs the set's longest. */
    Duration quarantine(String uid, Duration longest) {
        return secrets.stream()
                .flatMap(secret -> secret.getData().keySet().stream()
                        .filter(key -> isConfiguration(secret, key))
                        .map(key -> Json.fieldsOf(SecretStore.value(secret, key))))
                .filter(fields -> LockFile.uidIn(fields).orElse(uid).equals(uid))
                .map(fields -> quarantine(fields, longest))
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
    }

    private static boolean isConfiguration(Secret secret, String key) {
        return key.endsWith(LockFile.SUFFIX)
                && PodContract.lockObject(key.substring(0, key.length() - LockFile.SUFFIX.length()))
                        .equals(secret.getMetadata().getName());
    }

    private static Duration quarantine(Map<?, ?> fields, Duration longest) {
        try {
            return LockFile.ofJson(fields).quarantine();
        } catch (IllegalArgumentException | ArithmeticException _) {
            return longest;
        }
    }
}
