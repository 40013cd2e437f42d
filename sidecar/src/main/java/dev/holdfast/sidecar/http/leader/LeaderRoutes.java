package dev.holdfast.sidecar.http.leader;

import dev.holdfast.contract.LockMode;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.http.locks.ElectionEventDispatcher;
import dev.holdfast.sidecar.http.locks.LeaderLock;
import dev.holdfast.sidecar.http.locks.LockState;
import dev.holdfast.sidecar.http.locks.LockWorkers;
import dev.holdfast.sidecar.http.locks.Locks;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.EventStream;
import dev.holdfast.sidecar.http.server.EventStream.State;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.http.server.Routes;
import dev.holdfast.sidecar.http.shards.ShardRoutes;
import dev.holdfast.sidecar.mutex.BadRequestException;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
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
public final class LeaderRoutes {

    private static final Duration DEFAULT_WAIT_TIMEOUT = Duration.ofSeconds(30);

    private final Locks locks;

    public LeaderRoutes(Locks locks) {
        this.locks = locks;
    }

    public void registerRoutes(Routes routes) {
        routes.get("/v1/locks", this::handleList)
                .get(
                        "/v1/locks/:lock",
                        locks.withShardsOrElse(
                                ShardRoutes::handlePoll,
                                withLeaderLockOrRespondWithMutexState(LeaderRoutes::handleLeaderPoll)))
                .getForMonitoring(
                        "/v1/locks/:lock/status",
                        locks.withShardsOrElse(
                                ShardRoutes::handleReadOnlyStatus,
                                withLeaderLockOrRespondWithMutexState(LeaderRoutes::handleReadOnlyStatus)))
                .getForMonitoring(
                        "/v1/locks/:lock/standby", locks.withLeaderLock(LeaderRoutes::handleHasStandbyRequest))
                .get("/v1/locks/:lock/held", locks.withLeaderLock(LeaderRoutes::handleIsHeldRequest))
                .get(
                        "/v1/locks/:lock/events",
                        locks.withShardsOrElse(
                                ShardRoutes::handleEvents, locks.withLeaderLock(LeaderRoutes::handleEvents)))
                .post(
                        "/v1/locks/:lock/resign",
                        locks.withShardsOrElse(
                                ShardRoutes::handleResign, locks.withLeaderLock(LeaderRoutes::handleResign)));
    }

    private void handleList(Call call) {
        RequestParams.parseQuery(call);
        JsonArray states = new JsonArray();
        for (String name : locks.names()) {
            LeaderLock leader = locks.leaderLocksByName().get(name);
            Mutex mutex = locks.mutexesByName().get(name);
            if (leader != null) {
                states.add(LockState.renderAndGrantValidity(leader));
            } else if (mutex != null) {
                states.add(LockState.render(mutex));
            } else {
                states.add(Objects.requireNonNull(locks.shardsLocksByName().get(name))
                        .renderWithoutValidity());
            }
        }
        call.respond(states);
    }

    /**
     * Wraps a Leader lock handler so that the route also serves Mutex locks. For a Mutex lock, the action is skipped,
     * and the response shows the state of the lock as a whole.
     */
    private Consumer<Call> withLeaderLockOrRespondWithMutexState(BiConsumer<Call, LeaderLock> action) {
        return call -> {
            Mutex mutex = locks.mutexesByName().get(call.pathParameter("lock"));
            if (mutex == null) {
                locks.withLeaderLock(action).accept(call);
            } else if (call.request().query() != null && call.query().contains("until")) {
                throw new BadRequestException(locks.wrongModeMessage(mutex.lockName(), LockMode.Leader));
            } else {
                RequestParams.parseQuery(call);
                call.respond(200, LockState.render(mutex));
            }
        };
    }

    private static void handleReadOnlyStatus(Call call, LeaderLock lock) {
        RequestParams.parseQuery(call);
        call.respond(
                200,
                LockState.render(lock.election(), lock.election().leadership()).put("validForMs", 0));
    }

    /**
     * Responds with whether a standby pod is waiting that could take over the work. Only a standby with a priority
     * above {@code IDLE} counts. That excludes, for example, a pod whose workers are gone, or whose application has
     * never requested the lock.
     */
    private static void handleHasStandbyRequest(Call call, LeaderLock lock) {
        RequestParams.parseQuery(call);
        call.whenReady(
                lock.election().isBetterWaiting(CandidatePriority.IDLE),
                isWaiting -> call.respond(200, new JsonObject().put("hasStandby", isWaiting)));
    }

    /**
     * Responds with the lock's current state. With {@code ?until=held}, it first waits until this pod holds the lock or
     * the timeout expires. A request with a worker id never waits, because the worker might freeze meanwhile, and would
     * then be given a term that it cannot use.
     */
    private static void handleLeaderPoll(Call call, LeaderLock lock) {
        InternalElection election = recordHoldfastRunHeadersAndGetElection(call, lock);
        RequestParams query = RequestParams.parseQuery(call, "until", "timeout");
        Optional<String> until = query.optionalString("until");
        Optional<Duration> timeout =
                query.optionalDuration("timeout", RequestParams.MIN_DURATION, RequestParams.MAX_WAIT);
        if (until.isEmpty() && timeout.isPresent()) {
            throw new BadRequestException("timeout is for ?until=held only");
        }
        if (until.isPresent() && !until.get().equals("held")) {
            throw new BadRequestException("until is \"" + until.get() + "\"; allowed: held");
        }
        if (until.isEmpty() || call.workerHeaders().isPresent()) {
            respondToPoll(call, lock, _ -> 200);
        } else if (call.tryReserveWaitingCallCapacity()) {
            lock.workers().recordRequestWithoutWorkerId(call);
            Tick requestedAt = election.now();
            ElectionEventDispatcher.longPoll(
                    call,
                    List.of(lock.eventDispatcher()),
                    lock::isHeldForRequestWithoutWorkerId,
                    timeout.orElse(DEFAULT_WAIT_TIMEOUT),
                    () -> {
                        // Measure the wait before computing the validity. The client computes its deadline as the time
                        // of its request + waitedMs + validForMs. If the validity were computed first, a process pause
                        // between the two steps would count in both values, and the client would rely on the lock for
                        // too long.
                        long waitedNanos = election.now().leastSince(requestedAt);
                        call.respond(
                                200, LockState.renderAndGrantValidity(lock).put("waitedMs", waitedNanos / 1_000_000));
                    });
        }
    }

    /**
     * Returns the lock's election. If the request comes from holdfast-run, it first records that holdfast-run
     * supervises the application, and whether the application's last start failed.
     */
    private static InternalElection recordHoldfastRunHeadersAndGetElection(Call call, LeaderLock lock) {
        if (call.isFromHoldfastRun()) {
            lock.election().supervise();
            lock.workers().coordinator().recordSupervisedProgramStartResult(call.hasChildProcessFailedToStart());
        }
        return lock.election();
    }

    private static void handleIsHeldRequest(Call call, LeaderLock lock) {
        RequestParams.parseQuery(call);
        respondToPoll(call, lock, leadership -> switch (leadership) {
            case Leadership.Leading _ -> 200;
            case Leadership.Following _, Leadership.Stopping _ -> 423;
            case Leadership.NoQuorum _, Leadership.Starting _ -> 503;
        });
    }

    private static void respondToPoll(Call call, LeaderLock lock, ToIntFunction<Leadership> status) {
        if (call.workerHeaders().isEmpty()) {
            lock.workers().recordRequestWithoutWorkerId(call);
        }
        Optional<WorkerCoordinator.PollResponse> polled = call.workerHeaders()
                .map(worker -> lock.poll(worker.id(), worker.fencingTokens(), call.isSingleTermRun()));
        Leadership leadership = polled.map(it -> LockWorkers.leadershipForWorker(lock.election(), it.validityByTerm()))
                .orElseGet(lock::grantValidityToRequestWithoutWorkerId);
        JsonObject json = LockState.render(lock.election(), leadership);
        polled.ifPresent(it -> LockState.addTimingFields(json, lock.election(), it.pollAfter()));
        if (call.isFromHoldfastRun()) {
            lock.unhealthyReason().get().ifPresent(why -> json.put("unhealthy", why));
        }
        call.respond(status.applyAsInt(leadership), json);
    }

    private static void handleResign(Call call, LeaderLock lock) {
        InternalElection election = recordHoldfastRunHeadersAndGetElection(call, lock);
        RequestParams.parseQuery(call);
        RequestParams body = RequestParams.parseBody(
                call,
                "{}, {\"standDown\":\"30s\"} or {\"fencingToken\":1795464394776221}",
                "fencingToken",
                "standDown");
        Optional<Long> token = body.optionalLong("fencingToken");
        Optional<Duration> standDown =
                body.optionalDuration("standDown", RequestParams.MIN_DURATION, RequestParams.MAX_STAND_DOWN);
        Problem conflict = new Problem(
                409,
                "Conflict",
                call.describeSender() + " does not hold " + election.lock()
                        + token.map(fencingToken -> " with fencing token " + fencingToken)
                                .orElse(""));
        LockWorkers workers = lock.workers();
        Supplier<Optional<Duration>> podStandDown = () -> workers.standDownAfterResignation(call, standDown);
        CompletableFuture<Boolean> leaving = token.map(fencingToken ->
                        lock.resign(call.workerId(), fencingToken, call.wasChildProcessKilled(), podStandDown))
                .orElseGet(() -> workers.mayCallerStartHandOver(call, election)
                        ? election.handOver(podStandDown.get())
                        : CompletableFuture.completedFuture(false));
        call.whenReady(leaving, wasLeading -> {
            if (wasLeading) {
                call.respond(
                        token.isPresent() ? 200 : 202,
                        LockState.render(
                                election,
                                workers.leadershipAfterResignation(call).apply(election)));
            } else {
                call.reject(conflict);
            }
        });
    }

    private static void handleEvents(Call call, LeaderLock lock) {
        RequestParams.parseQuery(call);
        if (call.workerHeaders().isPresent()) {
            lock.workers()
                    .serveDedicatedWorkerEventStream(
                            call, call.workerHeaders().get().id());
        } else if (call.tryReserveWaitingCallCapacity()) {
            lock.workers().recordRequestWithoutWorkerId(call);
            EventStream stream = new EventStream(call, new LeaderEventSource(lock));
            lock.eventDispatcher().listen(call, stream::sendIfChanged);
            stream.start();
        }
    }

    /**
     * Produces the server-sent events of a Leader lock. Each event is named after the latest state change, and changes
     * that have already been reverted are skipped. A client that was told that it holds the lock also gets the
     * {@code lost} event, because the election waits until that event has been written. Only a client that reads too
     * slowly can miss it.
     */
    private record LeaderEventSource(LeaderLock lock) implements EventStream.Source {

        @Override
        public State state(boolean willBeSent) {
            InternalElection election = lock.election();
            JsonObject json = LockState.render(
                    election, willBeSent ? lock.grantValidityToRequestWithoutWorkerId() : election.leadership());
            return new State(json, lock.eventDispatcher().isLeaseAtRiskOfExpiry() && json.getBoolean("held"));
        }

        @Override
        public Optional<String> eventName(@Nullable State before, State current) {
            if (before == null) {
                return Optional.of("state");
            }
            if (!isFieldUnchanged("fencingToken", before, current)) {
                return Optional.of(current.isHeld() ? "acquired" : "lost");
            }
            if (!isFieldUnchanged("handingOver", before, current)) {
                return Optional.of("handing-over");
            }
            if (before.isAtRisk() != current.isAtRisk()) {
                return Optional.of(current.isAtRisk() ? "at-risk" : "state");
            }
            if (hasQuorum(before) != hasQuorum(current)) {
                return Optional.of(hasQuorum(current) ? "state" : "no-quorum");
            }
            return isFieldUnchanged("holder", before, current) ? Optional.empty() : Optional.of("holder-changed");
        }

        private static boolean isFieldUnchanged(String field, State before, State current) {
            return Objects.equals(before.json().getValue(field), current.json().getValue(field));
        }

        private static boolean hasQuorum(State state) {
            JsonObject quorum = state.json().getJsonObject("quorum");
            return quorum.getInteger("reachable") >= quorum.getInteger("needed");
        }
    }
}
