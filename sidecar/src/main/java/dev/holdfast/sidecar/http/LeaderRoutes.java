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

/**
 * The HTTP routes that list all locks and report their state, and the routes for Leader locks. Requests for a Shards
 * lock are forwarded to {@link ShardRoutes}.
 */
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

    /**
     * Wraps a Leader lock handler so that the route also serves Mutex locks. Those get their general state, which
     * grants no validity.
     */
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

    /**
     * Reports whether a standby that could do the work is waiting, which means one with a better priority than idle. A
     * pod whose workers are gone, or whose application has never requested the lock, does not count.
     */
    private static void standby(Call call, LeaderLock lock) {
        Input.ofQuery(call);
        call.when(
                lock.election().isBetterWaiting(Standing.IDLE),
                isWaiting -> call.answer(200, new JsonObject().put("hasStandby", isWaiting)));
    }

    /**
     * Responds with the lock's current state. With {@code ?until=held}, it first waits until this pod holds the lock or
     * the timeout expires. A worker's request never waits, because the worker might be frozen by the time of the
     * response.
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
                // Measure the wait before granting validity. The client adds the two, so a process pause between the
                // two readings must not be counted.
                long waited = election.now().leastSince(asked);
                call.answer(200, LockState.promise(lock).put("waitedMs", waited / 1_000_000));
            });
        }
    }

    /**
     * Returns the lock's election, after recording that holdfast-run supervises the application if the request says so.
     */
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
            // Register as a listener, so that a requested hand-over of a WhenHeld pod starts immediately. It waits
            // until the application watches the lock.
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
     * Produces the server-sent events of a Leader lock. Each event is named after the latest state change, and changes
     * that have already been reverted are skipped. After an event with {@code held}, only a slow client can miss the
     * {@code lost} event, because the election waits until it has been written.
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
