package dev.holdfast.operator.access;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.api.SecretStore;
import io.fabric8.kubernetes.api.model.ManagedFieldsEntry;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.net.HttpURLConnection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the {@link LeaseBounds} in the Secret of the cluster's Redis, and reads them without a cache. They are there because
 * an operator of format 3 or older, which would not raise them, replaces that Secret's data before it publishes a file. They
 * count only in the same Secret, if nobody else has written them, and if no later version is known, because a restored copy may
 * be too low. Thread-safe.
 */
final class LeaseBoundsStore {

    private static final String KEY = "lease-bounds";
    private static final String MANAGER = "holdfast-lease-bounds";
    private static final int ATTEMPTS = 8;
    private static final Pattern HEADER = Pattern.compile("secret \\S+ version (\\d{1,15})");

    private final KubernetesClient client;
    private final AtomicLong greatestVersion = new AtomicLong();
    private @Nullable Read latest;

    /** @param startedAt by {@link System#nanoTime} */
    private record Read(long startedAt, LeaseBounds bounds) {}

    LeaseBoundsStore(KubernetesClient client) {
        this.client = client;
    }

    /** The nodes' Secret with the bounds of its last version, unchanged, so that their manager stays. The users get the room first. */
    static Secret carryOver(Optional<Secret> before, Secret wanted) {
        before.map(secret -> secret.getData().get(KEY))
                .ifPresent(bounds -> wanted.getData().put(KEY, bounds));
        if (!RoomForUsers.fits(wanted)) {
            wanted.getData().remove(KEY);
        }
        return wanted;
    }

    /** Notes that a version has existed, and returns the greatest such version. After a restore of etcd, the stored one is lower. */
    long noteVersion(long version) {
        return greatestVersion.accumulateAndGet(version, Math::max);
    }

    /**
     * Returns what a request has read that started after this call. Callers that wait at the same time share one. Only
     * {@link #update} checks the version, because other replicas rely on the bounds until they are removed.
     */
    LeaseBounds read(RedisNodeSet set) {
        long calledAt = System.nanoTime();
        synchronized (this) {
            if (latest == null || latest.startedAt - calledAt <= 0) {
                latest = new Read(
                        System.nanoTime(),
                        get(set).map(LeaseBoundsStore::trusted).orElse(LeaseBounds.NONE));
            }
            return latest.bounds;
        }
    }

    /**
     * Writes the change, if it is one.
     *
     * @param change is repeated if the Secret changes meanwhile
     * @return the bounds that count now. If the Secret is gone or full, there are none
     * @throws KubernetesClientException if the bounds may be unchanged
     */
    LeaseBounds update(RedisNodeSet set, UnaryOperator<LeaseBounds> change) {
        for (int attempt = 1; ; attempt++) {
            try {
                long known = greatestVersion.get();
                return get(set).map(secret -> update(secret, known, change)).orElse(LeaseBounds.NONE);
            } catch (KubernetesClientException e) {
                if (e.getCode() != HttpURLConnection.HTTP_CONFLICT || attempt == ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    /** @param known the greatest version before the Secret was read */
    private LeaseBounds update(Secret secret, long known, UnaryOperator<LeaseBounds> change) {
        LeaseBounds before = trusted(secret);
        long version = version(secret);
        LeaseBounds wanted = change.apply(version < known ? LeaseBounds.NONE : before);
        long next = noteVersion(version) + 1;
        if (wanted.equals(before) && (version >= known || wanted.equals(LeaseBounds.NONE))) {
            return before;
        }
        secret.getData().put(KEY, SecretStore.encode(wanted.text(header(secret, next))));
        boolean isStored = RoomForUsers.fits(secret);
        if (!isStored) {
            secret.getData().remove(KEY);
        }
        // The client's own update cannot name a manager, and the operator has no right to patch Secrets.
        String path = "/api/v1/namespaces/%s/secrets/%s?fieldManager=%s"
                .formatted(
                        secret.getMetadata().getNamespace(),
                        secret.getMetadata().getName(),
                        MANAGER);
        boolean isFound =
                client.raw(path, "PUT", client.getKubernetesSerialization().asJson(secret)) != null;
        noteVersion(next);
        return isFound && isStored ? wanted : LeaseBounds.NONE;
    }

    private static String header(Secret secret, long version) {
        return "secret " + secret.getMetadata().getUid() + " version " + version;
    }

    private static long version(Secret secret) {
        Matcher header = HEADER.matcher(SecretStore.value(secret, KEY));
        return header.lookingAt() ? Long.parseLong(header.group(1)) : 0;
    }

    private Optional<Secret> get(RedisNodeSet set) {
        NodeSetNames names = NodeSetNames.of(set);
        return Optional.ofNullable(client.secrets()
                .inNamespace(names.namespace())
                .withName(names.nodeFiles())
                .get());
    }

    private static LeaseBounds trusted(Secret secret) {
        List<String> managers = secret.getMetadata().getManagedFields().stream()
                .filter(entry -> entry.getFieldsV1() != null
                        && entry.getFieldsV1().getAdditionalProperties().get("f:data") instanceof Map<?, ?> data
                        && data.containsKey("f:" + KEY))
                .map(ManagedFieldsEntry::getManager)
                .toList();
        return managers.equals(List.of(MANAGER))
                ? LeaseBounds.parse(SecretStore.value(secret, KEY), header(secret, version(secret)))
                : LeaseBounds.NONE;
    }
}
