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
 * Stores the {@link LeaseBounds}, the upper limit on each namespace's lease durations, in the Secret that the pods of
 * the cluster's Redis mount. Reads them without a cache. Thread-safe.
 *
 * <p>An operator that does not maintain the bounds overwrites the data of this Secret, which erases them. That is safe,
 * because a namespace without a bound gets the full quarantine.
 *
 * <p>Bounds that were restored from a backup may be too low, and are detected in three ways:
 *
 * <ul>
 *   <li>The Secret's uid differs from the uid that is stored with the bounds.
 *   <li>Another field manager has written the bounds.
 *   <li>The write counter that is stored with the bounds, called their version, is lower than one seen earlier. Only
 *       {@link #update} checks this.
 * </ul>
 */
final class LeaseBoundsStore {

    private static final String DATA_KEY = "lease-bounds";
    private static final String FIELD_MANAGER = "holdfast-lease-bounds";
    private static final int MAX_UPDATE_ATTEMPTS = 8;
    private static final Pattern HEADER_PATTERN = Pattern.compile("secret \\S+ version (\\d{1,15})");

    private final KubernetesClient client;
    private final AtomicLong highestSeenVersion = new AtomicLong();
    private @Nullable ReadResult lastRead;

    /**
     * The result of one read of the Secret.
     *
     * @param startedAtNanos the {@link System#nanoTime} at which the request started
     */
    private record ReadResult(long startedAtNanos, LeaseBounds bounds) {}

    LeaseBoundsStore(KubernetesClient client) {
        this.client = client;
    }

    /**
     * Copies the stored lease bounds from the existing Secret of the Redis nodes into the Secret that will replace it.
     * The text is copied unchanged, so that it keeps its field manager in {@code managedFields}. The bounds are dropped
     * if the Secret would be too large, because the Redis ACL users in it take precedence.
     */
    static Secret copyLeaseBoundsFromPreviousSecret(Optional<Secret> previousSecret, Secret desiredSecret) {
        previousSecret
                .map(secret -> secret.getData().get(DATA_KEY))
                .ifPresent(bounds -> desiredSecret.getData().put(DATA_KEY, bounds));
        if (!AclCapacity.isWithinSizeLimit(desiredSecret)) {
            desiredSecret.getData().remove(DATA_KEY);
        }
        return desiredSecret;
    }

    /**
     * Records a value of the write counter ("version") that is stored with the lease bounds, and returns the highest
     * value seen so far. A lower counter in the Secret reveals that etcd was restored from a backup.
     */
    long recordAndGetHighestSeenVersion(long version) {
        return highestSeenVersion.accumulateAndGet(version, Math::max);
    }

    /**
     * Reads the lease bounds from their Secret, with an API request that starts after this call. Concurrent callers
     * share one request.
     *
     * <p>A restore of etcd can set back the write counter that is stored with the bounds. {@link #update} then discards
     * the bounds. This method still returns them, because other operator replicas rely on them for as long as they are
     * in the Secret.
     */
    LeaseBounds read(RedisNodeSet set) {
        long calledAt = System.nanoTime();
        synchronized (this) {
            if (lastRead == null || lastRead.startedAtNanos - calledAt <= 0) {
                lastRead = new ReadResult(
                        System.nanoTime(),
                        readNodeFilesSecret(set)
                                .map(LeaseBoundsStore::parseUnlessCopiedOrRestored)
                                .orElse(LeaseBounds.NONE));
            }
            return lastRead.bounds;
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
                long knownVersion = highestSeenVersion.get();
                return readNodeFilesSecret(set)
                        .map(secret -> update(secret, knownVersion, change))
                        .orElse(LeaseBounds.NONE);
            } catch (KubernetesClientException e) {
                if (e.getCode() != HttpURLConnection.HTTP_CONFLICT || attempt == MAX_UPDATE_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    /**
     * Makes one attempt to update the lease bounds in this Secret. The bounds are stored with a write counter. If that
     * counter is below {@code knownVersion}, etcd was restored, and the change is applied to empty bounds instead.
     *
     * @param knownVersion the highest write counter seen before the Secret was read
     */
    private LeaseBounds update(Secret secret, long knownVersion, UnaryOperator<LeaseBounds> change) {
        LeaseBounds before = parseUnlessCopiedOrRestored(secret);
        long version = storedVersion(secret);
        LeaseBounds wanted = change.apply(version < knownVersion ? LeaseBounds.NONE : before);
        long next = recordAndGetHighestSeenVersion(version) + 1;
        if (wanted.equals(before) && (version >= knownVersion || wanted.equals(LeaseBounds.NONE))) {
            return before;
        }
        secret.getData().put(DATA_KEY, SecretStore.encodeBase64(wanted.serialize(header(secret, next))));
        boolean isStored = AclCapacity.isWithinSizeLimit(secret);
        if (!isStored) {
            secret.getData().remove(DATA_KEY);
        }
        // Send a raw PUT, because the client's update() cannot set a field manager, and the operator has no permission
        // to patch Secrets.
        String path = "/api/v1/namespaces/%s/secrets/%s?fieldManager=%s"
                .formatted(
                        secret.getMetadata().getNamespace(),
                        secret.getMetadata().getName(),
                        FIELD_MANAGER);
        boolean isFound =
                client.raw(path, "PUT", client.getKubernetesSerialization().asJson(secret)) != null;
        recordAndGetHighestSeenVersion(next);
        return isFound && isStored ? wanted : LeaseBounds.NONE;
    }

    private static String header(Secret secret, long version) {
        return "secret " + secret.getMetadata().getUid() + " version " + version;
    }

    private static long storedVersion(Secret secret) {
        Matcher header = HEADER_PATTERN.matcher(SecretStore.decodedValue(secret, DATA_KEY));
        return header.lookingAt() ? Long.parseLong(header.group(1)) : 0;
    }

    private Optional<Secret> readNodeFilesSecret(RedisNodeSet set) {
        NodeSetNames names = NodeSetNames.of(set);
        return Optional.ofNullable(client.secrets()
                .inNamespace(names.namespace())
                .withName(names.nodeFilesSecretName())
                .get());
    }

    /**
     * Parses the bounds in the Secret. Returns no bounds if they were copied from another Secret or written by another
     * field manager, as in a restore from a backup, because they may then be too low.
     */
    private static LeaseBounds parseUnlessCopiedOrRestored(Secret secret) {
        List<String> managers = secret.getMetadata().getManagedFields().stream()
                .filter(entry -> entry.getFieldsV1() != null
                        && entry.getFieldsV1().getAdditionalProperties().get("f:data") instanceof Map<?, ?> data
                        && data.containsKey("f:" + DATA_KEY))
                .map(ManagedFieldsEntry::getManager)
                .toList();
        return managers.equals(List.of(FIELD_MANAGER))
                ? LeaseBounds.parse(SecretStore.decodedValue(secret, DATA_KEY), header(secret, storedVersion(secret)))
                : LeaseBounds.NONE;
    }
}
