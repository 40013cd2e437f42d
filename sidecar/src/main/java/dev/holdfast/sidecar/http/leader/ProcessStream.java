package dev.holdfast.sidecar.http.leader;

import dev.holdfast.sidecar.http.locks.DisconnectDetector;
import dev.holdfast.sidecar.http.locks.LeaderLock;
import dev.holdfast.sidecar.http.locks.LockWorkers;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.EventStream;
import dev.holdfast.sidecar.http.server.EventStream.State;
import dev.holdfast.sidecar.workers.WorkerCoordinator.DisconnectCause;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The event stream that all workers of one client process share, instead of a dedicated connection each. Use it on the
 * event loop only.
 */
final class ProcessStream implements EventStream.Source {

    private final Call call;
    private final EventStream eventStream;
    private final PollSchedule pollSchedule = new PollSchedule();

    /**
     * The worker that uses this stream, by lock name. There is at most one per lock, so the map cannot grow without
     * limit.
     */
    private final Map<String, AttachedWorker> workersByLock = new HashMap<>();

    /** The names of the locks whose workers must poll, and have not been notified yet. */
    private final Set<String> locksNeedingPollEvent = new LinkedHashSet<>();

    private record AttachedWorker(String worker, Consumer<DisconnectCause> disconnect) {}

    ProcessStream(Call call) {
        this.call = call;
        this.eventStream = new EventStream(call, this, LockWorkers.INFINITE_STALL_TIMEOUT);
    }

    void start() {
        DisconnectDetector watch = DisconnectDetector.install(call);
        call.onCompletion(
                () -> List.copyOf(workersByLock.values()).forEach(each -> each.disconnect.accept(watch.closeReason())));
        eventStream.start();
    }

    PollSchedule pollSchedule() {
        return pollSchedule;
    }

    /**
     * Attaches a worker to this stream, and closes the event stream that the worker had for itself. From now on, if the
     * process closes this stream, the worker's work counts as ended.
     */
    void attachWorker(LeaderLock lock, String worker) {
        String name = lock.election().lock();
        AttachedWorker present = workersByLock.get(name);
        if (present == null || !present.worker.equals(worker)) {
            if (present != null) {
                present.disconnect.accept(DisconnectCause.BY_SIDECAR); // The replaced worker may still be working.
            }
            Consumer<DisconnectCause> disconnect =
                    lock.workers().connectViaProcessStream(worker, () -> requestPoll(name));
            workersByLock.put(name, new AttachedWorker(worker, disconnect));
        }
        lock.workers().closeDedicatedWorkerEventStream(worker);
    }

    /** Detaches a worker that has reported that its work has ended. */
    void detachWorker(String lock, String worker) {
        AttachedWorker present = workersByLock.get(lock);
        if (present != null && present.worker.equals(worker)) {
            workersByLock.remove(lock);
            present.disconnect.accept(DisconnectCause.BY_WORKER);
        }
    }

    /**
     * Schedules an event that asks the lock's worker to poll. The write is deferred, so that a burst of term changes
     * produces only one event.
     */
    private void requestPoll(String lock) {
        if (locksNeedingPollEvent.isEmpty()) {
            call.runOnEventLoop(eventStream::sendIfChanged);
        }
        locksNeedingPollEvent.add(lock);
    }

    @Override
    public State state(boolean willBeSent) {
        JsonArray locks = new JsonArray(List.copyOf(locksNeedingPollEvent));
        if (willBeSent) {
            locksNeedingPollEvent.clear();
        }
        return new State(new JsonObject().put("locks", locks), false);
    }

    @Override
    public Optional<String> eventName(@Nullable State before, State current) {
        return before == null || !current.json().getJsonArray("locks").isEmpty()
                ? Optional.of("poll")
                : Optional.empty();
    }

    /** Disables keep-alive comments, because the poll responses already show that the sidecar is alive. */
    @Override
    public boolean needsKeepAlive() {
        return false;
    }
}
