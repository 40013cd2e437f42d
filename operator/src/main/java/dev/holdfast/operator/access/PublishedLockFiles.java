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

/**
 * The lock configuration files that sidecars mount, read from the Secrets of one namespace. Secrets in the list that
 * contain no such file are ignored.
 */
record PublishedLockFiles(List<Secret> secrets) {

    /** Lists the operator's Secrets in a namespace from the API server. Blocks. */
    static PublishedLockFiles list(KubernetesClient client, String namespace) {
        return new PublishedLockFiles(client.secrets()
                .inNamespace(namespace)
                .withLabel(Labels.MANAGED_BY, Labels.MANAGED_BY_VALUE)
                .list()
                .getItems());
    }

    /**
     * Returns the longest {@link LockFile#quarantine} that any file needs on the node set with this uid. A file that
     * this version cannot parse needs the set's {@code maxLeaseDuration}.
     */
    Duration requiredQuarantine(String uid, Duration maxLeaseDuration) {
        return secrets.stream()
                .flatMap(secret -> secret.getData().keySet().stream()
                        .filter(key -> isLockFile(secret, key))
                        .map(key -> Json.parseObject(SecretStore.decodedValue(secret, key))))
                .filter(fields -> LockFile.uidIn(fields).orElse(uid).equals(uid))
                .map(fields -> requiredQuarantine(fields, maxLeaseDuration))
                .max(Comparator.naturalOrder())
                .orElse(Duration.ZERO);
    }

    private static boolean isLockFile(Secret secret, String key) {
        return key.endsWith(LockFile.SUFFIX)
                && PodContract.lockObject(key.substring(0, key.length() - LockFile.SUFFIX.length()))
                        .equals(secret.getMetadata().getName());
    }

    private static Duration requiredQuarantine(Map<?, ?> fields, Duration maxLeaseDuration) {
        try {
            return LockFile.ofJson(fields).quarantine();
        } catch (IllegalArgumentException | ArithmeticException _) {
            return maxLeaseDuration;
        }
    }
}
