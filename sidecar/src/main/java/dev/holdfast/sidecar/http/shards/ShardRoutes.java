package dev.holdfast.sidecar.http.shards;

import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.http.locks.Locks;
import dev.holdfast.sidecar.http.locks.ShardState;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.EventStream;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.RequestParams;
import dev.holdfast.sidecar.mutex.BadRequestException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The request handlers for Shards locks. They share their paths with Leader locks, so {@code LeaderRoutes} registers
 * them.
 */
public final class ShardRoutes {

    private static final String EXAMPLE_RELEASE_BODY = "{\"shard\":7,\"fencingToken\":1795464394776221}";

    private ShardRoutes() {}

    /**
     * Handles a poll for this pod's shards. A poll also registers the pod as one of those that share the shards. The
     * input is validated first, so that a rejected request does not register the pod.
     */
    public static void handlePoll(Call call, ShardState lock) {
        if (call.request().query() != null && call.query().contains("until")) {
            String detail = "until is for mode Leader; "
                    + Locks.shardsUsageHint(lock.shards().lock());
            call.reject(new Problem(400, "Bad Request", detail).withCode(Locks.LOCK_HAS_SHARDS_CODE));
            return;
        }
        RequestParams query = RequestParams.parseQuery(call, "finished", "more");
        boolean isFinished = query.optionalBoolean("finished").orElse(false);
        boolean wantsMore = query.optionalBoolean("more").orElse(true);
        Runnable respond = () -> call.respond(200, lock.poll(call, wantsMore, isFinished));
        boolean othersWantMore = call.workerHeaders()
                .filter(worker -> lock.workers().coordinator().isTermWantedByOtherWorker(worker.id()))
                .isPresent();
        lock.pollIntervalTracker().onPoll(lock.shards().elections().getFirst().now());
        if (isFinished || call.workerHeaders().isPresent()) {
            lock.pollIntervalTracker().markAppCanReleaseShardsBeforeExpiry();
        }
        boolean acceptsShards =
                (wantsMore || othersWantMore) && lock.workers().coordinator().acceptsShards();
        // The first poll waits until other pods can see that this pod wants shards. A worker's poll never waits,
        // because the worker might freeze meanwhile.
        if (lock.shards().asked(acceptsShards) && call.workerHeaders().isEmpty()) {
            call.whenReady(lock.whenPodJoinedShardRoster(), _ -> respond.run());
        } else {
            respond.run();
        }
    }

    public static void handleReadOnlyStatus(Call call, ShardState lock) {
        RequestParams.parseQuery(call);
        call.respond(200, lock.renderWithoutValidity());
    }

    public static void handleEvents(Call call, ShardState lock) {
        RequestParams.parseQuery(call);
        if (call.workerHeaders().isPresent()) {
            lock.workers()
                    .serveDedicatedWorkerEventStream(
                            call, call.workerHeaders().get().id());
        } else if (call.tryReserveWaitingCallCapacity()) {
            lock.pollIntervalTracker().markAppCanReleaseShardsBeforeExpiry();
            EventStream stream = new EventStream(call, new ShardEventSource(lock));
            lock.eventDispatcher().listen(call, stream::sendIfChanged);
            call.onCompletion(lock.shards().follow());
            stream.start();
        }
    }

    public static void handleResign(Call call, ShardState lock) {
        RequestParams.parseQuery(call);
        RequestParams body =
                RequestParams.parseBody(call, "{} or " + EXAMPLE_RELEASE_BODY, "shard", "fencingToken", "standDown");
        Optional<Long> shard = body.optionalLong("shard");
        Optional<Long> token = body.optionalLong("fencingToken");
        Optional<Duration> standDown =
                body.optionalDuration("standDown", RequestParams.MIN_DURATION, RequestParams.MAX_STAND_DOWN);
        lock.pollIntervalTracker().markAppCanReleaseShardsBeforeExpiry();
        if (shard.isPresent() && token.isPresent()) {
            releaseShard(call, lock, shard.get(), token.get(), standDown);
        } else if (shard.isEmpty() && token.isEmpty()) {
            handOverAllShards(call, lock, standDown);
        } else {
            throw new BadRequestException((shard.isEmpty() ? "shard" : "fencingToken") + " is missing; send "
                    + EXAMPLE_RELEASE_BODY + " to release one shard, or {} to hand over all");
        }
    }

    private static void releaseShard(Call call, ShardState lock, long shard, long token, Optional<Duration> standDown) {
        List<InternalElection> elections = lock.shards().elections();
        if (shard < 0 || shard >= elections.size()) {
            throw new BadRequestException("shard is " + shard + "; allowed: 0 to " + (elections.size() - 1));
        }
        InternalElection election = elections.get((int) shard);
        if (!lock.workers().recordShardResignation(call, election, (int) shard, token)) {
            // This pod should accept no more shards. Announce that before the release rather than at the next poll, or
            // the released shard could be assigned to this pod again meanwhile.
            lock.shards().asked(false);
        }
        CompletableFuture<Boolean> released =
                lock.workers().endAssignmentOfResigningWorker(call.workerId(), election, token)
                        ? election.resign(token, lock.workers().standDownAfterResignation(call, standDown))
                        : CompletableFuture.completedFuture(false);
        call.whenReady(released, wasHeld -> {
            if (wasHeld) {
                call.respond(200, lock.renderAfterResignation(call));
            } else {
                call.reject(new Problem(
                        409,
                        "Conflict",
                        call.describeSender() + " does not hold shard " + shard + " of "
                                + lock.shards().lock() + " with fencing token " + token));
            }
        });
    }

    private static void handOverAllShards(Call call, ShardState lock, Optional<Duration> standDown) {
        boolean isWholePod = call.workerHeaders()
                .map(worker -> lock.workers().coordinator().recordWorkerStoppingShardWork(worker.id()))
                .orElse(true);
        if (isWholePod) {
            lock.shards().handOver(standDown);
        }
        // Respond only after each shard's election has started its hand-over. The response guarantees the application
        // more time with each shard that is not being handed over yet. That could delay the shard's hand-over by up to
        // a whole lease duration.
        CompletableFuture<?>[] begun = lock.shards().elections().stream()
                .filter(election -> isWholePod || lock.workers().mayCallerStartHandOver(call, election))
                .map(election -> election.handOver(Optional.of(Duration.ZERO)))
                .toArray(CompletableFuture[]::new);
        call.whenReady(
                CompletableFuture.allOf(begun).thenApply(_ -> lock),
                left -> call.respond(202, left.renderAfterResignation(call)));
    }
}
