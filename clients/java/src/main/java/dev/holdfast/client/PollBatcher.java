package dev.holdfast.client;

import dev.holdfast.client.JsonReader.Value;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Batches the polls of all {@link Leader#run} calls of one client. Once two of them run at the same time, they share
 * one event stream, and their polls are combined into one request. That is cheaper, because an HTTP request costs the
 * sidecar many times as much as each poll in it. Thread-safe.
 */
final class PollBatcher {

    /**
     * How long a poll waits for others to join its batch. It is long enough for the workers whose polls are due at the
     * same time to wake up.
     */
    private static final long BATCH_DELAY_MILLIS = 5;

    /** The sidecar's endpoints for a whole process: its shared event stream, and its batched polls. */
    interface ProcessEndpoints {

        /**
         * Subscribes to the process's events, reconnecting while {@code isWanted} is true. Run the result to close the
         * stream.
         */
        Runnable subscribe(BooleanSupplier isWanted, Consumer<String> onEvent);

        /** Sends a batch of polls. The future fails with an {@link IOException} if a retry may help. */
        CompletableFuture<Value> sendBatch(String json);
    }

    /**
     * One worker's poll that waits for the next batch. A poll shows the sidecar that its worker is alive, so each
     * worker submits its own. If a batch covered all workers automatically, the sidecar would not notice that one has
     * exited or is blocked.
     */
    private record PendingPoll(WorkerState worker, String json, CompletableFuture<Optional<Value>> response) {}

    private final ProcessEndpoints endpoints;
    private final Map<String, WorkerState> workersByLock = new HashMap<>();
    private final List<PendingPoll> pendingPolls = new ArrayList<>();

    /** Closes the shared event stream. Null until a second worker has joined, and after the last one has left. */
    private @Nullable Runnable closeEventStream;

    /**
     * Whether the workers share a stream and batch their polls. It turns false if the sidecar rejects a batch, or
     * does not return one result for each poll.
     */
    private volatile boolean isBatching;

    private boolean isBatchScheduledOrInFlight;
    private boolean isClosed;

    PollBatcher(ProcessEndpoints endpoints) {
        this.endpoints = endpoints;
    }

    /**
     * Registers a worker, which is one call of {@link Leader#run}. Returns false if this batcher is already closed,
     * which happens when its last worker leaves. The caller must then create a new batcher.
     */
    synchronized boolean join(String lock, WorkerState worker) {
        if (isClosed) {
            return false;
        }
        workersByLock.put(lock, worker);
        if (workersByLock.size() > 1 && closeEventStream == null) {
            isBatching = true;
            closeEventStream = endpoints.subscribe(this::isBatching, this::onEvent);
        }
        return true;
    }

    /**
     * Unregisters a worker (one call of {@link Leader#run}), which must have ended all its work. The sidecar takes the
     * end of the shared event stream as proof that the work of all workers has ended, so the stream is closed only when
     * the last worker leaves. For any earlier worker, a poll with {@code "ended":true} is added to the next batch, if
     * batching is on.
     */
    void leave(String lock, WorkerState worker) {
        Runnable close = null;
        synchronized (this) {
            workersByLock.remove(lock);
            pendingPolls.removeIf(poll -> poll.worker.id().equals(worker.id()));
            isClosed = workersByLock.isEmpty();
            if (isClosed) {
                close = closeEventStream;
                // Drop the reference, so that the HTTP client can be garbage-collected after Holdfast.close.
                closeEventStream = null;
            } else if (isBatching) {
                enqueue(lock, worker, ",\"ended\":true");
            }
        }
        if (close != null) {
            close.run();
        }
    }

    boolean isBatching() {
        return isBatching;
    }

    /**
     * Handles an event of the sidecar: makes the {@link Leader#run} calls of the locks that it names poll at once. An
     * event that names no lock wakes all calls.
     */
    private synchronized void onEvent(String data) {
        List<String> locks = JsonReader.read(data).get("locks").items().stream()
                .map(Value::text)
                .toList();
        workersByLock.forEach((lock, worker) -> {
            if (locks.isEmpty() || locks.contains(lock)) {
                worker.wake();
            }
        });
    }

    /**
     * Adds a worker's poll to the next batch. The result is empty if the worker must send its own request instead.
     * Cancel the result to withdraw a poll that has not been sent.
     */
    CompletableFuture<Optional<Value>> poll(String lock, WorkerState worker) {
        String token = worker.fencingTokensOfOpenLeases().stream()
                .findAny() // A leader has one term at most.
                .map(own -> ",\"fencingToken\":" + own)
                .orElse("");
        return enqueue(lock, worker, token);
    }

    private synchronized CompletableFuture<Optional<Value>> enqueue(
            String lock, WorkerState worker, String extraJsonFields) {
        String json = "{\"lock\":" + Quoting.quote(lock) + ",\"worker\":\"" + worker.id() + '"' + extraJsonFields + '}';
        PendingPoll poll = new PendingPoll(worker, json, new CompletableFuture<>());
        pendingPolls.add(poll);
        if (!isBatchScheduledOrInFlight) {
            scheduleBatch();
        }
        return poll.response;
    }

    /**
     * Schedules the next batch. It avoids the common pool, which the application may keep busy for longer than a lease.
     */
    private void scheduleBatch() {
        isBatchScheduledOrInFlight = true;
        CompletableFuture.delayedExecutor(BATCH_DELAY_MILLIS, TimeUnit.MILLISECONDS, Runnable::run)
                .execute(this::sendPendingPolls);
    }

    /**
     * Sends the pending polls as one batch. Only one batch is in flight at a time, so a slow sidecar gets fewer and
     * larger requests.
     */
    private void sendPendingPolls() {
        List<PendingPoll> polls;
        synchronized (this) {
            polls = pendingPolls.stream()
                    .filter(poll -> !poll.response.isDone())
                    .toList();
            pendingPolls.clear();
            isBatchScheduledOrInFlight = !polls.isEmpty() && !isClosed;
            if (!isBatchScheduledOrInFlight) {
                return;
            }
        }
        String json = polls.stream().map(PendingPoll::json).collect(Collectors.joining(",", "{\"polls\":[", "]}"));
        endpoints.sendBatch(json).whenComplete((all, failure) -> {
            completePolls(polls, failure == null ? all.get("polls").items() : List.of(), failure);
            synchronized (this) {
                isBatchScheduledOrInFlight = false;
                if (!pendingPolls.isEmpty()) {
                    scheduleBatch();
                }
            }
        });
    }

    private void completePolls(List<PendingPoll> polls, List<Value> responses, @Nullable Throwable failure) {
        if (failure instanceof IOException) {
            polls.forEach(poll -> poll.response.completeExceptionally(failure));
        } else if (responses.size() != polls.size()) {
            isBatching = false;
            polls.forEach(poll -> poll.response.complete(Optional.empty()));
        } else {
            for (int i = 0; i < polls.size(); i++) {
                polls.get(i).response.complete(Optional.of(responses.get(i)).filter(own -> own.has("mode")));
            }
        }
    }
}
