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
 * The calls of {@link Leader#run} of one client. From the second call on, they share one connection, and their polls share
 * requests, because a request costs the sidecar many times as much as a poll in it. Thread-safe.
 */
final class ProcessPolls {

    /** Workers that are due together wake up within this time. */
    private static final long BATCH_DELAY_MILLIS = 5;

    /** The requests of one process. */
    interface ProcessCalls {

        /** Opens the stream whenever it is wanted. Run the result to close it. */
        Runnable follow(BooleanSupplier isWanted, Consumer<String> onEvent);

        /** Fails with an {@link IOException} if a retry may help. */
        CompletableFuture<Value> poll(String json);
    }

    /** It comes from the worker itself, so a worker that has ended or is blocked does not live on through others. */
    private record Poll(WorkerState worker, String json, CompletableFuture<Optional<Value>> response) {}

    private final ProcessCalls requests;
    private final Map<String, WorkerState> workersByLock = new HashMap<>();
    private final List<Poll> pending = new ArrayList<>();

    /** Null until the second call, and after the last one. */
    private @Nullable Runnable disconnect;

    /** False again if an older sidecar has refused a request. */
    private volatile boolean isShared;

    private boolean isSending;
    private boolean hasEnded;

    ProcessPolls(ProcessCalls requests) {
        this.requests = requests;
    }

    /** Returns false if the last worker has left, so that the caller needs a new object. */
    synchronized boolean join(String lock, WorkerState worker) {
        if (hasEnded) {
            return false;
        }
        workersByLock.put(lock, worker);
        if (workersByLock.size() > 1 && disconnect == null) {
            isShared = true;
            disconnect = requests.follow(this::isShared, this::onEvent);
        }
        return true;
    }

    /**
     * Must come after all work of the worker. The sidecar takes the end of the connection as proof that the work of all
     * workers has ended, so only the last one closes it.
     */
    void leave(String lock, WorkerState worker) {
        Runnable close = null;
        synchronized (this) {
            workersByLock.remove(lock);
            pending.removeIf(poll -> poll.worker.id().equals(worker.id()));
            hasEnded = workersByLock.isEmpty();
            if (hasEnded) {
                close = disconnect;
                disconnect = null; // It would keep the HTTP client of a closed client alive.
            } else if (isShared) {
                enqueue(lock, worker, ",\"ended\":true");
            }
        }
        if (close != null) {
            close.run();
        }
    }

    boolean isShared() {
        return isShared;
    }

    /** Wakes all workers if the data names no lock. */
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

    /** The result is empty if the worker must poll alone. Cancel it to withdraw a poll that has not been sent. */
    CompletableFuture<Optional<Value>> poll(String lock, WorkerState worker) {
        String token = worker.tokens().stream()
                .findAny() // A leader has one term at most.
                .map(own -> ",\"fencingToken\":" + own)
                .orElse("");
        return enqueue(lock, worker, token);
    }

    private synchronized CompletableFuture<Optional<Value>> enqueue(String lock, WorkerState worker, String fields) {
        String json = "{\"lock\":" + HttpSidecar.quoted(lock) + ",\"worker\":\"" + worker.id() + '"' + fields + '}';
        Poll poll = new Poll(worker, json, new CompletableFuture<>());
        pending.add(poll);
        if (!isSending) {
            sendSoon();
        }
        return poll.response;
    }

    /** It does not use the common pool, which the application may keep busy for longer than a lease. */
    private void sendSoon() {
        isSending = true;
        CompletableFuture.delayedExecutor(BATCH_DELAY_MILLIS, TimeUnit.MILLISECONDS, Runnable::run)
                .execute(this::send);
    }

    /** Has one request under way at a time, so a slow sidecar gets fewer and larger requests. */
    private void send() {
        List<Poll> polls;
        synchronized (this) {
            polls = pending.stream().filter(poll -> !poll.response.isDone()).toList();
            pending.clear();
            isSending = !polls.isEmpty() && !hasEnded;
            if (!isSending) {
                return;
            }
        }
        String json = polls.stream().map(Poll::json).collect(Collectors.joining(",", "{\"polls\":[", "]}"));
        requests.poll(json).whenComplete((all, failure) -> {
            respond(polls, failure == null ? all.get("polls").items() : List.of(), failure);
            synchronized (this) {
                isSending = false;
                if (!pending.isEmpty()) {
                    sendSoon();
                }
            }
        });
    }

    private void respond(List<Poll> polls, List<Value> responses, @Nullable Throwable failure) {
        if (failure instanceof IOException) {
            polls.forEach(poll -> poll.response.completeExceptionally(failure));
        } else if (responses.size() != polls.size()) {
            isShared = false;
            polls.forEach(poll -> poll.response.complete(Optional.empty()));
        } else {
            for (int i = 0; i < polls.size(); i++) {
                polls.get(i).response.complete(Optional.of(responses.get(i)).filter(own -> own.has("mode")));
            }
        }
    }
}
