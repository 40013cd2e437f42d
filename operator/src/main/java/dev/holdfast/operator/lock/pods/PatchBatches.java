package dev.holdfast.operator.lock.pods;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;

/**
 * Sends one patch of a pod at a time, and merges those that arrive meanwhile. All locks of a pod are reconciled at once. The API server
 * applies a patch again whenever another one was faster, so its work would grow with the square of their number. Thread-safe.
 */
final class PatchBatches {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** The latest batch for each set of preconditions, until it has its response. Guarded by this. */
    private final Map<String, Batch> latest = new HashMap<>();

    private static final class Batch {
        private final ObjectNode patch = JSON.createObjectNode();
        private final CompletableFuture<Void> response = new CompletableFuture<>();
        private boolean isSent;
    }

    /**
     * Returns when a request with this patch has succeeded, or throws what that request has thrown.
     *
     * @param patch a strategic merge patch with the pod's uid, whose only list is that of the conditions
     */
    void send(Object patch, Consumer<String> request) {
        ObjectNode change = JSON.valueToTree(patch);
        String key = change.at("/metadata/uid").asText()
                + '/'
                + change.at("/metadata/resourceVersion").asText();
        Batch before;
        Batch batch;
        synchronized (this) {
            before = latest.get(key);
            batch = before == null || before.isSent ? new Batch() : before;
            latest.put(key, batch);
            merge(batch.patch, change);
        }
        if (batch != before) {
            if (before != null) {
                before.response.exceptionally(_ -> null).join();
            }
            sendNow(key, batch, request);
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
            request.accept(batch.patch.toString());
            batch.response.complete(null);
        } catch (RuntimeException | Error e) {
            batch.response.completeExceptionally(e);
        }
        synchronized (this) {
            latest.remove(key, batch);
        }
    }

    /** The later value counts, as it would with two requests. */
    private static void merge(ObjectNode into, ObjectNode change) {
        change.forEachEntry((name, value) -> {
            switch (value) {
                case ObjectNode fields -> merge(into.withObjectProperty(name), fields);
                case ArrayNode conditions ->
                    conditions.forEach(condition -> into.withArrayProperty(name)
                            .removeIf(other -> other.path("type").equals(condition.path("type")))
                            .add(condition));
                default -> into.set(name, value);
            }
        });
    }
}
