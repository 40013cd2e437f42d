package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.kubernetes.PodStatusClient.PatchResult;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the annotations that a Kubernetes admission policy has denied, so that later patches omit them. After a
 * rollback of the Helm chart, the older policy lets sidecars change only conditions, and denies any patch that also
 * changes an annotation. Not thread-safe.
 */
final class DeniedAnnotations {

    /** How long a denied annotation is omitted before it is sent again, in case the policy has changed. */
    static final Duration DENIAL_TTL = Duration.ofMinutes(10);

    private static final int HTTP_FORBIDDEN = 403;

    private final Environment environment;

    /**
     * The denied values by annotation name. Only that exact value is omitted from patches. A new value is sent, in case
     * the policy has changed.
     */
    private final Map<String, @Nullable Object> deniedValuesByName = new HashMap<>();

    private Tick lastDeniedAt;

    DeniedAnnotations(Environment environment) {
        this.environment = environment;
        this.lastDeniedAt = environment.now();
    }

    /** Returns the given annotations without those that were recently denied. */
    JsonObject withoutDenied(JsonObject annotations) {
        if (environment.now().leastSince(lastDeniedAt) >= DENIAL_TTL.toNanos()) {
            deniedValuesByName.clear();
        }
        JsonObject allowed = new JsonObject();
        annotations.forEach(each -> {
            if (!deniedValuesByName.containsKey(each.getKey())
                    || !Objects.equals(deniedValuesByName.get(each.getKey()), each.getValue())) {
                allowed.put(each.getKey(), each.getValue());
            }
        });
        return allowed;
    }

    /**
     * Records the sent annotations as denied if an admission policy rejected the patch, and returns whether it did. A
     * retry with only the pod conditions may then succeed. A status 403 for missing RBAC permissions is not recorded,
     * because that retry would fail too.
     */
    boolean recordIfDenied(PatchResult.Failed failure, JsonObject sent) {
        boolean isDenied = !sent.isEmpty()
                && failure.status() == HTTP_FORBIDDEN
                && failure.reason().contains("denied request");
        if (isDenied) {
            sent.forEach(each -> deniedValuesByName.put(each.getKey(), each.getValue()));
            lastDeniedAt = environment.now();
        }
        return isDenied;
    }
}
