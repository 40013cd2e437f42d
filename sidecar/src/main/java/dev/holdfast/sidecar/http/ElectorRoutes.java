package dev.holdfast.sidecar.http;

import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.http.EventStream.State;
import io.vertx.core.json.JsonObject;
import java.time.Clock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Emulates the HTTP API of the leader-elector sidecars. It reports which pod holds this pod's first Leader lock, and
 * when these routes first reported that holder.
 */
final class ElectorRoutes {

    private final Optional<LeaderLock> first;
    private final Clock clock = Clock.systemUTC();
    private String name = "";
    private Instant lastUpdate = clock.instant();

    /**
     * Creates the routes.
     *
     * @param first this pod's first Leader lock; empty if it has none
     */
    ElectorRoutes(Optional<LeaderLock> first) {
        this.first = first;
    }

    void addTo(Routes routes) {
        routes.get("/", onLock((call, lock) -> call.answer(200, json(lock, true))))
                .get("/sse", onLock(this::stream));
    }

    private Consumer<Call> onLock(BiConsumer<Call, LeaderLock> action) {
        return call -> {
            Input.ofQuery(call);
            first.ifPresent(lock -> {
                lock.events().onRequest();
                lock.workers().onRequest(call);
            });
            first.ifPresentOrElse(
                    lock -> action.accept(call, lock),
                    () -> call.refuse(Problem.notFound("this pod has no lock of mode Leader; see /v1/locks")));
        };
    }

    private void stream(Call call, LeaderLock lock) {
        if (call.mayWait()) {
            EventStream stream = new EventStream(call, new NameEvents(lock));
            lock.events().listen(call, stream::poke);
            stream.start();
        }
    }

    private JsonObject json(LeaderLock lock, boolean isSent) {
        Election election = lock.election();
        JsonObject holder = LockState.of(election, isSent ? lock.promise() : election.leadership())
                .getJsonObject("holder");
        String current = holder == null ? "" : nameOf(holder, election);
        if (!current.equals(name)) {
            name = current;
            lastUpdate = clock.instant();
        }
        return new JsonObject()
                .put("name", name)
                .put("last_update", lastUpdate.truncatedTo(ChronoUnit.SECONDS).toString());
    }

    /**
     * Returns the holder's pod name, qualified with its cluster if that is a different one. Applications compare the
     * result with their own pod name, so a pod of the same name in another cluster must not match.
     */
    private static String nameOf(JsonObject holder, Election election) {
        String pod = holder.getString("pod");
        String cluster = holder.getString("cluster");
        return Optional.ofNullable(cluster).equals(election.cluster()) ? pod : Sharing.holder(pod, cluster);
    }

    /** Produces unnamed server-sent events: one initially, and one whenever the holder changes. */
    private final class NameEvents implements EventStream.Source {
        private final LeaderLock lock;

        NameEvents(LeaderLock lock) {
            this.lock = lock;
        }

        @Override
        public State state(boolean isSent) {
            return new State(json(lock, isSent), false);
        }

        @Override
        public Optional<String> event(@Nullable State before, State now) {
            boolean isSame = before != null
                    && before.json().getString("name").equals(now.json().getString("name"));
            return isSame ? Optional.empty() : Optional.of("");
        }
    }
}
