package dev.holdfast.sidecar.http;

import dev.holdfast.contract.LockMode;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.sidecar.http.EventStream.State;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.request.BadRequestException;
import dev.holdfast.sidecar.workers.Workers;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/** The state of every lock, and the calls on locks of mode Leader. */
final class LeaderRoutes {

    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);
    static final Duration LONGEST_STAND_DOWN = Duration.ofDays(1);

    private final Locks locks;

    LeaderRoutes(Locks locks) {
        this.locks = locks;
    }

    void addTo(Routes routes) {
        routes.get("/v1/locks", this::list)
                .get("/v1/locks/:lock", locks.shardsOr(ShardRoutes::state, mutexOr(LeaderRoutes::state)))
                .list("/v1/locks/:lock/status", locks.shardsOr(ShardRoutes::status, mutexOr(LeaderRoutes::status)))
                .list("/v1/locks/:lock/standby", locks.leader(LeaderRoutes::standby))
                .get("/v1/locks/:lock/held", locks.leader(LeaderRoutes::held))
                .get("/v1/locks/:lock/events", locks.shardsOr(ShardRoutes::events, locks.leader(LeaderRoutes::events)))
                .post(
                        "/v1/locks/:lock/resign",
                        locks.shardsOr(ShardRoutes::resign, locks.leader(LeaderRoutes::resign)));
    }

    private void list(Call call) {
        Input.ofQuery(call);
        JsonArray states = new JsonArray();
        for (String name : locks.names()) {
            LeaderLock leader = locks.leaders().get(name);
            Mutex mutex = locks.mutexes().get(name);
            if (leader != null) {
                leader.events().onRequest();
                states.add(LockState.promise(leader));
            } else if (mutex != null) {
                states.add(LockState.of(mutex));
            } else {
                states.add(Objects.requireNonNull(locks.sharded().get(name)).look());
            }
        }
        call.answer(states);
    }

    /** A lock of mode Mutex has only one state, which claims nothing. */
    private Consumer<Call> mutexOr(BiConsumer<Call, LeaderLock> action) {
        return call -> {
            Mutex mutex = locks.mutexes().get(call.parameter("lock"));
            if (mutex == null) {
                locks.leader(action).accept(call);
            } else if (call.request().query() != null && call.query().contains("until")) {
                throw new BadRequestException(locks.wrongMode(mutex.lock(), LockMode.Leader));
            } else {
                Input.ofQuery(call);
                call.answer(200, LockState.of(mutex));
            }
        };
    }

    private static void status(Call call, LeaderLock lock) {
        Input.ofQuery(call);
        call.answer(
                200, LockState.of(lock.election(), lock.election().leadership()).put("validForMs", 0));
    }

    /** A pod whose workers have gone, or whose application has never asked, has a priority below the limit. */
    private static void standby(Call call, LeaderLock lock) {
        Input.ofQuery(call);
        call.when(
                lock.election().isBetterWaiting(Standing.IDLE),
                isWaiting -> call.answer(200, new JsonObject().put("hasStandby", isWaiting)));
    }

    /**
     * Answers with the current state. With {@code ?until=held}, waits until this pod holds the lock or the timeout
     * passes. A worker never waits, because it might be frozen by then.
     */
    private static void state(Call call, LeaderLock lock) {
        Election election = electionOf(call, lock);
        Input query = Input.ofQuery(call, "until", "timeout");
        Optional<String> until = query.text("until");
        Optional<Duration> timeout = query.duration("timeout", Input.SHORTEST, Input.LONGEST_WAIT);
        if (until.isEmpty() && timeout.isPresent()) {
            throw new BadRequestException("timeout is for ?until=held only");
        }
        if (until.isPresent() && !until.get().equals("held")) {
            throw new BadRequestException("until is \"" + until.get() + "\"; allowed: held");
        }
        if (until.isEmpty() || call.worker().isPresent()) {
            poll(call, lock, _ -> 200);
        } else if (call.mayWait()) {
            lock.workers().onRequest(call);
            Tick asked = election.now();
            LockEvents.await(call, List.of(lock.events()), lock::isHeld, timeout.orElse(DEFAULT_TIMEOUT), () -> {
                // Read before the promise. The caller adds both, so a freeze between them must not count.
                long waited = election.now().leastSince(asked);
                call.answer(200, LockState.promise(lock).put("waitedMs", waited / 1_000_000));
            });
        }
    }

    private static Election electionOf(Call call, LeaderLock lock) {
        if (call.isFromSupervisor()) {
            lock.election().supervise();
            lock.workers().state().onSupervisor(call.reportsFailedStart());
        }
        return lock.election();
    }

    private static void held(Call call, LeaderLock lock) {
        Input.ofQuery(call);
        poll(call, lock, leadership -> switch (leadership) {
            case Leadership.Leading _ -> 200;
            case Leadership.Following _, Leadership.Stopping _ -> 423;
            case Leadership.NoQuorum _, Leadership.Starting _ -> 503;
        });
    }

    private static void poll(Call call, LeaderLock lock, ToIntFunction<Leadership> status) {
        if (call.worker().isEmpty()) {
            lock.events().onRequest();
            lock.workers().onRequest(call);
        }
        Optional<Workers.Response> polled =
                call.worker().map(worker -> lock.poll(worker.id(), worker.tokens(), call.runsOnce()));
        Leadership leadership = polled.map(it -> LockWorkers.view(lock.election(), it.validity()))
                .orElseGet(lock::promise);
        JsonObject json = LockState.of(lock.election(), leadership);
        polled.ifPresent(it -> LockState.addTimings(json, lock.election(), it.pollAfter()));
        if (call.isFromSupervisor()) {
            lock.whyUnhealthy().get().ifPresent(why -> json.put("unhealthy", why));
        }
        call.answer(status.applyAsInt(leadership), json);
    }

    private static void resign(Call call, LeaderLock lock) {
        Election election = electionOf(call, lock);
        Input.ofQuery(call);
        Input body = Input.ofBody(
                call,
                "{}, {\"standDown\":\"30s\"} or {\"fencingToken\":1795464394776221}",
                "fencingToken",
                "standDown");
        Optional<Long> token = body.number("fencingToken");
        Optional<Duration> standDown = body.duration("standDown", Input.SHORTEST, LONGEST_STAND_DOWN);
        Problem conflict = new Problem(
                409,
                "Conflict",
                call.sender() + " does not hold " + election.lock()
                        + token.map(its -> " with fencing token " + its).orElse(""));
        LockWorkers workers = lock.workers();
        Supplier<Optional<Duration>> ofPod = () -> workers.standDown(call, standDown);
        CompletableFuture<Boolean> leaving = token.map(
                        its -> lock.resign(call.workerId(), its, call.reportsKill(), ofPod))
                .orElseGet(() -> workers.mayHandOver(call, election)
                        ? election.handOver(ofPod.get())
                        : CompletableFuture.completedFuture(false));
        call.when(leaving, wasLeading -> {
            if (wasLeading) {
                call.answer(
                        token.isPresent() ? 200 : 202,
                        LockState.of(election, workers.afterResignation(call).apply(election)));
            } else {
                call.refuse(conflict);
            }
        });
    }

    private static void events(Call call, LeaderLock lock) {
        Input.ofQuery(call);
        if (call.worker().isPresent()) {
            // A hand-over with WhenHeld begins at once if the application follows the lock.
            lock.events().listen(call, () -> {});
            lock.workers().stream(call, call.worker().get().id());
        } else if (call.mayWait()) {
            lock.workers().onRequest(call);
            EventStream stream = new EventStream(call, new StateEvents(lock));
            lock.events().listen(call, stream::poke);
            stream.start();
        }
    }

    /**
     * Names each event after the latest change of the lock's state, and leaves out changes that are already undone.
     * After an event with {@code held}, only a slow reader can miss the event {@code lost}, because the election waits
     * until it is written.
     */
    private record StateEvents(LeaderLock lock) implements EventStream.Source {

        @Override
        public State state(boolean isSent) {
            Election election = lock.election();
            JsonObject json = LockState.of(election, isSent ? lock.promise() : election.leadership());
            return new State(json, lock.events().isAtRisk() && json.getBoolean("held"));
        }

        @Override
        public Optional<String> event(@Nullable State before, State now) {
            if (before == null) {
                return Optional.of("state");
            }
            if (!isSame("fencingToken", before, now)) {
                return Optional.of(now.isHeld() ? "acquired" : "lost");
            }
            if (!isSame("handingOver", before, now)) {
                return Optional.of("handing-over");
            }
            if (before.isAtRisk() != now.isAtRisk()) {
                return Optional.of(now.isAtRisk() ? "at-risk" : "state");
            }
            if (hasQuorum(before) != hasQuorum(now)) {
                return Optional.of(hasQuorum(now) ? "state" : "no-quorum");
            }
            return isSame("holder", before, now) ? Optional.empty() : Optional.of("holder-changed");
        }

        private static boolean isSame(String field, State before, State now) {
            return Objects.equals(before.json().getValue(field), now.json().getValue(field));
        }

        private static boolean hasQuorum(State state) {
            JsonObject quorum = state.json().getJsonObject("quorum");
            return quorum.getInteger("reachable") >= quorum.getInteger("needed");
        }
    }
}
