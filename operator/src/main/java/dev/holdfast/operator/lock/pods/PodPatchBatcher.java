package dev.holdfast.operator.lock.pods;

import dev.holdfast.operator.api.Json;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Coalesces concurrent patches of a pod: sends one request at a time, and merges the patches that arrive while it is in
 * flight. Thread-safe.
 *
 * <p>All locks of a pod are reconciled at the same time, and the API server retries a patch whenever a concurrent one
 * wins. Without batching, its work would grow with the square of the number of locks.
 */
final class PodPatchBatcher {

    /** The latest batch for each pod uid and resource version, until its response has arrived. Guarded by this. */
    private final Map<String, Batch> latestBatchByPodVersion = new HashMap<>();

    private static final class Batch {
        private Map<?, ?> patch = Map.of();
        private final CompletableFuture<Void> response = new CompletableFuture<>();
        private boolean isSent;
    }

    /**
     * Sends the patch, possibly merged with others. Blocks until that request has succeeded, or rethrows its exception.
     *
     * @param patch a strategic merge patch with the pod's uid, in which {@code status.conditions} is the only list
     */
    void send(Map<?, ?> patch, Consumer<String> sendRequest) {
        Map<?, ?> metadata = (Map<?, ?>) Objects.requireNonNull(patch.get("metadata"));
        String key = metadata.get("uid") + "/" + metadata.get("resourceVersion");
        Batch before;
        Batch batch;
        synchronized (this) {
            before = latestBatchByPodVersion.get(key);
            batch = before == null || before.isSent ? new Batch() : before;
            latestBatchByPodVersion.put(key, batch);
            batch.patch = merge(batch.patch, patch);
        }
        if (batch != before) {
            if (before != null) {
                before.response.exceptionally(_ -> null).join();
            }
            sendNow(key, batch, sendRequest);
        }
        try {
            batch.response.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException failure ? failure : e;
        }
    }

    private void sendNow(String key, Batch batch, Consumer<String> request) {
        synchronized (this) {
            batch.isSent = true;
        }
        try {
            request.accept(Json.serialize(batch.patch));
            batch.response.complete(null);
        } catch (RuntimeException | Error e) {
            batch.response.completeExceptionally(e);
        }
        synchronized (this) {
            latestBatchByPodVersion.remove(key, batch);
        }
    }

    /** Merges two patches. On a conflict the later value wins, as it would with two separate requests. */
    private static Map<?, ?> merge(Map<?, ?> earlier, Map<?, ?> later) {
        Map<Object, @Nullable Object> merged = new LinkedHashMap<>(earlier);
        later.forEach((name, value) -> {
            if (merged.get(name) instanceof Map<?, ?> before && value instanceof Map<?, ?> fields) {
                merged.put(name, merge(before, fields));
            } else if (merged.get(name) instanceof List<?> before && value instanceof List<?> conditions) {
                List<Object> all = new ArrayList<>(before);
                all.removeIf(old -> conditions.stream()
                        .anyMatch(added -> conditionType(added).equals(conditionType(old))));
                all.addAll(conditions);
                merged.put(name, all);
            } else {
                merged.put(name, value);
            }
        });
        return merged;
    }

    private static String conditionType(Object condition) {
        return String.valueOf(((Map<?, ?>) condition).get("type"));
    }
}
