package dev.holdfast.sidecar.http.leader;

import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.ActiveTerm;
import dev.holdfast.sidecar.http.locks.LeaderLock;
import dev.holdfast.sidecar.http.locks.LockState;
import dev.holdfast.sidecar.http.locks.LockWorkers;
import dev.holdfast.sidecar.http.locks.Locks;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.http.server.Routes;
import dev.holdfast.sidecar.http.server.WorkerHeaders;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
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
 * The HTTP routes that let all workers of one client process share an event stream and batch their polls, for Leader
 * locks. Batching saves CPU, because an HTTP request costs many times more than one poll in a recently started sidecar.
 * Each worker must still add its own poll to the batch, so a live worker cannot keep a frozen worker's term alive. Use
 * it on the event loop only.
 */
public final class ProcessRoutes {

    private final Locks locks;

    /** The open event streams, by process id. */
    private final Map<String, ProcessStream> streamsByProcessId = new HashMap<>();

    public ProcessRoutes(Locks locks) {
        this.locks = locks;
    }

    public void registerRoutes(Routes routes) {
        routes.get("/v1/processes/:process/events", this::handleEvents)
                .post("/v1/processes/:process/polls", Call.MAX_BATCH_BODY_BYTES, this::handlePolls);
    }

    private static String parseProcessId(Call call) {
        RequestParams.parseQuery(call);
        return WorkerHeaders.checkId("the id of the process", call.pathParameter("process"));
    }

    private void handleEvents(Call call) {
        String process = parseProcessId(call);
        if (call.tryReserveWaitingCallCapacity()) {
            ProcessStream stream = new ProcessStream(call);
            streamsByProcessId.put(process, stream);
            call.onCompletion(() -> streamsByProcessId.remove(process, stream));
            stream.start();
        }
    }

    private void handlePolls(Call call) {
        ProcessStream stream = streamsByProcessId.get(parseProcessId(call));
        List<@Nullable JsonObject> responses = new ArrayList<>();
        for (BatchedPoll poll : BatchedPoll.parseAll(call)) {
            LeaderLock lock = locks.leaderLocksByName().get(poll.lock());
            if (poll.hasWorkerExited() && lock != null) {
                resignForExitedWorker(poll.workerId(), lock);
            }
            if (poll.hasWorkerExited() && stream != null) {
                stream.detachWorker(poll.lock(), poll.workerId());
            }
            // A null entry makes the client repeat that poll as a separate request, whose response explains the error.
            if (poll.hasWorkerExited()
                    || lock == null
                    || !lock.workers().coordinator().isWithinWorkerLimit(poll.workerId())) {
                responses.add(null);
            } else {
                responses.add(executePoll(lock, poll, stream));
            }
        }
        List<JsonObject> served = responses.stream().filter(Objects::nonNull).toList();
        if (stream != null && !served.isEmpty()) {
            stream.pollSchedule().alignWithScheduledPolls(nowMillis(), served);
        }
        call.respond(200, new JsonObject().put("polls", new JsonArray(responses)));
    }

    /**
     * Resigns the term that is assigned to an exited worker, if any. The worker may have been cancelled while the poll
     * that assigned the term was in flight. It then never learned of the term, and could not resign.
     */
    private static void resignForExitedWorker(String worker, LeaderLock lock) {
        Optional<ActiveTerm> term =
                lock.election().term().filter(it -> it.worker().equals(worker));
        if (term.isPresent()) {
            var _ = lock.resign(Optional.of(worker), term.get().fencingToken(), false, Optional::empty);
        }
    }

    /** Returns the monotonic time from any election's clock. All elections of a sidecar share the same clock. */
    private long nowMillis() {
        return locks.leaderLocksByName()
                        .values()
                        .iterator()
                        .next()
                        .election()
                        .now()
                        .monotonic()
                / 1_000_000;
    }

    /**
     * Executes one poll of a batch. The result has only the fields that a worker needs, because rendering the lock's
     * full state would take more CPU than the poll itself.
     */
    private static JsonObject executePoll(LeaderLock lock, BatchedPoll poll, @Nullable ProcessStream stream) {
        if (stream != null) {
            stream.attachWorker(lock, poll.workerId());
        }
        WorkerCoordinator.PollResponse polled = lock.poll(poll.workerId(), poll.fencingTokens(), false);
        JsonObject json =
                LockState.addTimingFields(new JsonObject().put("mode", "Leader"), lock.election(), polled.pollAfter());
        if (!polled.validityByTerm().isEmpty()
                && LockWorkers.leadershipForWorker(lock.election(), polled.validityByTerm())
                        instanceof Leadership.Leading leading) {
            LockState.addTermFields(json, lock.election(), leading);
        }
        return json;
    }
}
