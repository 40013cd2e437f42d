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

/** The connection that replaces the dedicated ones of a process's workers. Use it on the event loop only. */
final class ProcessStream implements EventStream.Source {

    private final Call call;
    private final EventStream events;
    private final PollSchedule schedule = new PollSchedule();

    /** By the name of the lock. A process has one worker for each, which also bounds the memory. */
    private final Map<String, Member> members = new HashMap<>();

    /** The locks whose workers must poll, and have not been told yet. */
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

    /** From now on, a close by the process proves that the work of this worker has ended. */
    void add(LeaderLock lock, String worker) {
        String name = lock.election().lock();
        Member present = members.get(name);
        if (present == null || !present.worker.equals(worker)) {
            if (present != null) {
                present.disconnect.accept(Close.BY_SIDECAR); // It has not said that it has ended.
            }
            Consumer<Close> disconnect = lock.workers().connect(worker, () -> wake(name));
            // A hand-over with WhenHeld begins at once if the application follows the lock.
            Runnable stopListening = lock.events().listenUntilStopped(call, () -> {});
            members.put(name, new Member(worker, disconnect.andThen(_ -> stopListening.run())));
        }
        lock.workers().endDedicatedConnection(worker);
    }

    /** The worker says that its work has ended. */
    void remove(String lock, String worker) {
        Member present = members.get(lock);
        if (present != null && present.worker.equals(worker)) {
            members.remove(lock);
            present.disconnect.accept(Close.BY_WORKER);
        }
    }

    /** Terms change in bursts, which cause only one event in this way. */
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

    /** The polls show that the sidecar lives. */
    @Override
    public boolean needsComments() {
        return false;
    }
}
