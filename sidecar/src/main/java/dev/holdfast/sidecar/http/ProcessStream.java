package dev.holdfast.sidecar.http;

import dev.holdfast.sidecar.http.EventStream.State;
import dev.holdfast.sidecar.workers.Workers.Close;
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
    private final EventStream events;
    private final PollSchedule schedule = new PollSchedule();

    /**
     * The worker that uses this stream, by lock name. A process has one worker per lock, which also limits the size of
     * this map.
     */
    private final Map<String, Member> members = new HashMap<>();

    /** The names of the locks whose workers must poll, and have not been notified yet. */
    private final Set<String> changed = new LinkedHashSet<>();

    private record Member(String worker, Consumer<Close> disconnect) {}

    ProcessStream(Call call) {
        this.call = call;
        this.events = new EventStream(call, this, LockWorkers.NO_TIMEOUT);
    }

    void start() {
        HangUpWatch watch = HangUpWatch.of(call);
        call.atEnd(() -> List.copyOf(members.values()).forEach(each -> each.disconnect.accept(watch.ending())));
        events.start();
    }

    PollSchedule schedule() {
        return schedule;
    }

    /**
     * Attaches a worker to this stream, and closes its dedicated connection. From now on, if the process closes this
     * stream, the worker's work counts as ended.
     */
    void add(LeaderLock lock, String worker) {
        String name = lock.election().lock();
        Member present = members.get(name);
        if (present == null || !present.worker.equals(worker)) {
            if (present != null) {
                present.disconnect.accept(Close.BY_SIDECAR); // The replaced worker may still be working.
            }
            Consumer<Close> disconnect = lock.workers().connect(worker, () -> wake(name));
            // Register as a listener, so that a requested hand-over of a WhenHeld pod starts immediately. It waits
            // until the application watches the lock.
            Runnable stopListening = lock.events().listenUntilStopped(call, () -> {});
            members.put(name, new Member(worker, disconnect.andThen(_ -> stopListening.run())));
        }
        lock.workers().endDedicatedConnection(worker);
    }

    /** Detaches a worker that has reported that its work has ended. */
    void remove(String lock, String worker) {
        Member present = members.get(lock);
        if (present != null && present.worker.equals(worker)) {
            members.remove(lock);
            present.disconnect.accept(Close.BY_WORKER);
        }
    }

    /**
     * Schedules an event that asks the lock's worker to poll. The write is deferred, so that a burst of term changes
     * produces only one event.
     */
    private void wake(String lock) {
        if (changed.isEmpty()) {
            call.onEventLoop(events::poke);
        }
        changed.add(lock);
    }

    @Override
    public State state(boolean isSent) {
        JsonArray locks = new JsonArray(List.copyOf(changed));
        if (isSent) {
            changed.clear();
        }
        return new State(new JsonObject().put("locks", locks), false);
    }

    @Override
    public Optional<String> event(@Nullable State before, State now) {
        return before == null || !now.json().getJsonArray("locks").isEmpty() ? Optional.of("poll") : Optional.empty();
    }

    /** Disables keep-alive comments, because the poll responses already show that the sidecar is alive. */
    @Override
    public boolean needsComments() {
        return false;
    }
}
