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

/** The lock configuration files in these Secrets of one namespace. Other Secrets in the list are ignored. */
record PublishedFiles(List<Secret> secrets) {

    /** Lists the operator's Secrets in a namespace from the API server. Blocks. */
    static PublishedFiles list(KubernetesClient client, String namespace) {
        return new PublishedFiles(client.secrets()
                .inNamespace(namespace)
                .withLabel(Labels.MANAGED_BY, Labels.HOLDFAST)
                .list()
                .getItems());
    }

    /**
     * Returns the longest {@link LockFile#quarantine} that any file needs on the node set with this uid. A file that
     * this version cannot parse needs the set's {@code maxLeaseDuration}.
     */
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
