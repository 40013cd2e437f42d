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
 * Stores the {@link LeaseBounds} in the nodes' Secret of the cluster's Redis, and reads them without a cache.
 * Thread-safe.
 *
 * <p>That Secret was chosen because an operator of compatibility format 3 or older, which would not raise the bounds,
 * replaces its data, and so erases them, before it publishes a lock file.
 *
 * <p>A copy that was restored from a backup may be too low. So stored bounds are trusted only if the Secret still has
 * the same uid, no other field manager has written them, and no later version of them is known.
 */
final class LeaseBoundsStore {

    private static final String KEY = "lease-bounds";
    private static final String MANAGER = "holdfast-lease-bounds";
    private static final int ATTEMPTS = 8;
    private static final Pattern HEADER = Pattern.compile("secret \\S+ version (\\d{1,15})");

    private final KubernetesClient client;
    private final AtomicLong greatestVersion = new AtomicLong();
    private @Nullable Read latest;

    /**
     * The result of one read of the Secret.
     *
     * @param startedAt the {@link System#nanoTime} at which the request started
     */
    private record Read(long startedAt, LeaseBounds bounds) {}

    LeaseBoundsStore(KubernetesClient client) {
        this.client = client;
    }

    /**
     * Copies the stored lease bounds from the previous version of the nodes' Secret into the desired one. They are
     * copied unchanged, so that they keep their field manager. They are dropped if the Secret would be too large,
     * because the Redis users take precedence.
     */
    static Secret carryOver(Optional<Secret> before, Secret wanted) {
        before.map(secret -> secret.getData().get(KEY))
                .ifPresent(bounds -> wanted.getData().put(KEY, bounds));
        if (!RoomForUsers.fits(wanted)) {
            wanted.getData().remove(KEY);
        }
        return wanted;
    }

    /**
     * Records that this version of the bounds has existed, and returns the highest version seen so far. After a restore
     * of etcd, the stored version is lower than that.
     */
    long noteVersion(long version) {
        return greatestVersion.accumulateAndGet(version, Math::max);
    }

    /**
     * Returns the bounds as read by a request that started after this call. Concurrent callers share one request. Only
     * {@link #update} checks the version, because other replicas rely on the stored bounds until they are removed.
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
     * Applies a change to the stored bounds, and writes them if they differ.
     *
     * @param change is called again if the Secret is modified concurrently
     * @return the bounds that are now in effect; none if the Secret is missing or full
     * @throws KubernetesClientException if the change may not have been stored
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

    /**
     * Makes one attempt to update the bounds in this Secret. Discards stored bounds of an older version than the known
     * one.
     *
     * @param known the highest version seen before the Secret was read
     */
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
        // Send a raw PUT, because the client's update() cannot set a field manager, and the operator has no permission
        // to patch Secrets.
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

    /** Parses the bounds in the Secret. Returns none if they were copied, or written by another field manager. */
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
