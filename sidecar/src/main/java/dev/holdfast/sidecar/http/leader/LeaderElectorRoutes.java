package dev.holdfast.sidecar.http.leader;

import dev.holdfast.contract.Sharing;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.http.locks.LeaderLock;
import dev.holdfast.sidecar.http.locks.LockState;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.EventStream;
import dev.holdfast.sidecar.http.server.EventStream.State;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.http.server.Routes;
import io.vertx.core.json.JsonObject;
import java.time.Clock;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Emulates the HTTP API of the third-party leader-elector sidecars, for applications that were written for them. A
 * response names the holder of this pod's first Leader lock, and the time when these routes first reported that holder.
 */
public final class LeaderElectorRoutes {

    private final Optional<LeaderLock> firstLeaderLock;
    private final Clock clock = Clock.systemUTC();
    private String lastHolderName = "";
    private Instant holderChangedAt = clock.instant();

    /**
     * Creates the routes.
     *
     * @param firstLeaderLock this pod's first Leader lock; empty if it has none
     */
    public LeaderElectorRoutes(Optional<LeaderLock> firstLeaderLock) {
        this.firstLeaderLock = firstLeaderLock;
    }

    public void registerRoutes(Routes routes) {
        routes.get("/", withFirstLock((call, lock) -> call.respond(200, holderJson(lock, true))))
                .get("/sse", withFirstLock(this::streamEvents));
    }

    private Consumer<Call> withFirstLock(BiConsumer<Call, LeaderLock> action) {
        return call -> {
            RequestParams.parseQuery(call);
            firstLeaderLock.ifPresent(lock -> lock.workers().recordRequestWithoutWorkerId(call));
            firstLeaderLock.ifPresentOrElse(
                    lock -> action.accept(call, lock),
                    () -> call.reject(Problem.notFound("this pod has no lock of mode Leader; see /v1/locks")));
        };
    }

    private void streamEvents(Call call, LeaderLock lock) {
        if (call.tryReserveWaitingCallCapacity()) {
            EventStream stream = new EventStream(call, new HolderNameEventSource(lock));
            lock.eventDispatcher().listen(call, stream::sendIfChanged);
            stream.start();
        }
    }

    private JsonObject holderJson(LeaderLock lock, boolean grantsValidity) {
        InternalElection election = lock.election();
        JsonObject holder = LockState.render(
                        election, grantsValidity ? lock.grantValidityToRequestWithoutWorkerId() : election.leadership())
                .getJsonObject("holder");
        String current = holder == null ? "" : holderName(holder, election);
        if (!current.equals(lastHolderName)) {
            lastHolderName = current;
            holderChangedAt = clock.instant();
        }
        return new JsonObject()
                .put("name", lastHolderName)
                .put(
                        "last_update",
                        holderChangedAt.truncatedTo(ChronoUnit.SECONDS).toString());
    }

    /**
     * Returns the holder's pod name, qualified with its cluster if that is a different one. Applications compare the
     * result with their own pod name, so a pod of the same name in another cluster must not match.
     */
    private static String holderName(JsonObject holder, InternalElection election) {
        String pod = holder.getString("pod");
        String cluster = holder.getString("cluster");
        return Optional.ofNullable(cluster).equals(election.cluster()) ? pod : Sharing.holder(pod, cluster);
    }

    /** Produces unnamed server-sent events: one initially, and one whenever the holder changes. */
    private final class HolderNameEventSource implements EventStream.Source {
        private final LeaderLock lock;

        HolderNameEventSource(LeaderLock lock) {
            this.lock = lock;
        }

        @Override
        public State state(boolean grantsValidity) {
            return new State(holderJson(lock, grantsValidity), false);
        }

        @Override
        public Optional<String> eventName(@Nullable State before, State current) {
            boolean isSame = before != null
                    && before.json().getString("name").equals(current.json().getString("name"));
            return isSame ? Optional.empty() : Optional.of("");
        }
    }
}
