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
 * Stores the {@link LeaseBounds} in the Secret that the pods of the cluster's Redis mount, and reads them without a
 * cache. Thread-safe.
 *
 * <p>That Secret was chosen to make a rollback safe. An old operator (compatibility format 3 or older) does not raise
 * the bounds when a lock gets a longer lease. But it first overwrites the data of this Secret, which erases the bounds.
 *
 * <p>A copy that was restored from a backup may be too low. So stored bounds are trusted only if the Secret still has
 * the same uid, no other field manager has written them, and no later version of them is known.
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
     * Copies the stored lease bounds from the previous version of the nodes' Secret into the desired one. They are
     * copied unchanged, so that they keep their field manager. They are dropped if the Secret would be too large,
     * because the Redis users take precedence.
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
     * Records that this version of the bounds has existed, and returns the highest version seen so far. After a restore
     * of etcd, the stored version is lower than that.
     */
    long recordAndGetHighestSeenVersion(long version) {
        return highestSeenVersion.accumulateAndGet(version, Math::max);
    }

    /**
     * Returns the bounds as read by a request that started after this call. Concurrent callers share one request.
     * Unlike {@link #update}, this method does not discard bounds of an outdated version, because other replicas rely
     * on the stored bounds until they are removed.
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
     * Makes one attempt to update the bounds in this Secret. Discards stored bounds of an older version than the known
     * one.
     *
     * @param knownVersion the highest version seen before the Secret was read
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
