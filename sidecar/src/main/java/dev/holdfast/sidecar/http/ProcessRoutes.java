package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.ActiveTerm;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.sidecar.workers.Workers;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The HTTP routes through which the Leader lock workers of one client process share an event stream and batch their
 * polls. In a recently started sidecar, an HTTP request costs many times more than a poll within it. Each worker still
 * contributes its own poll, so a live worker cannot keep a frozen one's term alive. Use it on the event loop only.
 */
final class ProcessRoutes {

    private final Locks locks;

    /** The open event streams, by process id. */
    private final Map<String, ProcessStream> streams = new HashMap<>();

    ProcessRoutes(Locks locks) {
        this.locks = locks;
    }

    void addTo(Routes routes) {
        routes.get("/v1/processes/:process/events", this::events)
                .post("/v1/processes/:process/polls", Call.LARGEST_BODY_WITH_KEYS, this::polls);
    }

    private static String process(Call call) {
        Input.ofQuery(call);
        return WorkerHeaders.checkId("the id of the process", call.parameter("process"));
    }

    private void events(Call call) {
        String process = process(call);
        if (call.mayWait()) {
            ProcessStream stream = new ProcessStream(call);
            streams.put(process, stream);
            call.atEnd(() -> streams.remove(process, stream));
            stream.start();
        }
    }

    private void polls(Call call) {
        ProcessStream stream = streams.get(process(call));
        List<@Nullable JsonObject> responses = new ArrayList<>();
        for (BatchedPoll poll : BatchedPoll.allOf(call)) {
            LeaderLock lock = locks.leaders().get(poll.lock());
            if (poll.hasEnded() && lock != null) {
                resignFor(poll.worker(), lock);
            }
            if (poll.hasEnded() && stream != null) {
                stream.remove(poll.lock(), poll.worker());
            }
            // A null entry makes the client repeat that poll as a separate request, whose response explains the error.
            if (poll.hasEnded() || lock == null || !lock.workers().state().admits(poll.worker())) {
                responses.add(null);
            } else {
                responses.add(respond(lock, poll, stream));
            }
        }
        List<JsonObject> served = responses.stream().filter(Objects::nonNull).toList();
        if (stream != null && !served.isEmpty()) {
            stream.schedule().align(nowMillis(), served);
        }
        call.answer(200, new JsonObject().put("polls", new JsonArray(responses)));
    }

    /**
     * Resigns the term that is assigned to an exited worker, if any. A worker that is cancelled during a poll never
     * sees the term in the response, so it cannot resign it itself.
     */
    private static void resignFor(String worker, LeaderLock lock) {
        Optional<ActiveTerm> term =
                lock.election().term().filter(it -> it.worker().equals(worker));
        if (term.isPresent()) {
            var _ = lock.resign(Optional.of(worker), term.get().fencingToken(), false, Optional::empty);
        }
    }

    /** Returns the monotonic time from any election's clock. All elections of a sidecar share the same clock. */
    private long nowMillis() {
        return locks.leaders().values().iterator().next().election().now().monotonic() / 1_000_000;
    }

    /**
     * Executes one poll of a batch. The result has only the fields that a worker needs, because rendering the lock's
     * full state would cost more than the poll.
     */
    private static JsonObject respond(LeaderLock lock, BatchedPoll poll, @Nullable ProcessStream stream) {
        if (stream != null) {
            stream.add(lock, poll.worker());
        }
        Workers.Response polled = lock.poll(poll.worker(), poll.tokens(), false);
        JsonObject json =
                LockState.addTimings(new JsonObject().put("mode", "Leader"), lock.election(), polled.pollAfter());
        if (!polled.validity().isEmpty()
                && LockWorkers.view(lock.election(), polled.validity()) instanceof Leadership.Leading leading) {
            LockState.addTerm(json, lock.election(), leading);
        }
        return json;
    }
}
