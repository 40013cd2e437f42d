package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.request.BadRequestException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * The request handlers for Shards locks. They share their paths with Leader locks, so {@link LeaderRoutes} registers
 * them.
 */
final class ShardRoutes {

    private static final String ONE_SHARD = "{\"shard\":7,\"fencingToken\":1795464394776221}";

    /** The error code for a request that needs a different lock mode, but names a Shards lock. */
    static final String HAS_SHARDS = "LockHasShards";

    private ShardRoutes() {}

    /** Returns the hint for an error response that explains which request to use with a Shards lock. */
    static String advice(String lock) {
        return "lock \"" + lock
                + "\" has mode Shards, so no pod holds all of it, and it has no keys; ask for this pod's"
                + " shards with GET /v1/locks/" + lock;
    }

    /**
     * Handles a poll for this pod's shards, which also makes the pod join the lock. The input is validated first, so
     * that a rejected request does not join.
     */
    static void state(Call call, ShardState lock) {
        if (call.request().query() != null && call.query().contains("until")) {
            String detail = "until is for mode Leader; " + advice(lock.shards().lock());
            call.refuse(new Problem(400, "Bad Request", detail).withCode(HAS_SHARDS));
            return;
        }
        Input query = Input.ofQuery(call, "finished", "more");
        boolean isFinished = query.truth("finished").orElse(false);
        boolean wantsMore = query.truth("more").orElse(true);
        Runnable answer = () -> call.answer(200, lock.poll(call, wantsMore, isFinished));
        boolean othersWantMore = call.worker()
                .filter(worker -> lock.workers().state().isWantedByOthers(worker.id()))
                .isPresent();
        lock.pace().onPoll(lock.shards().elections().getFirst().now());
        if (isFinished || call.worker().isPresent()) {
            lock.pace().onEarlyRelease();
        }
        boolean takes = (wantsMore || othersWantMore) && lock.workers().state().takesShards();
        // Only a request without a worker id waits for the join, because a worker might be frozen by the time of the
        // response.
        if (lock.shards().asked(takes) && call.worker().isEmpty()) {
            call.when(lock.whenJoined(), _ -> answer.run());
        } else {
            answer.run();
        }
    }

    static void status(Call call, ShardState lock) {
        Input.ofQuery(call);
        call.answer(200, lock.look());
    }

    static void events(Call call, ShardState lock) {
        Input.ofQuery(call);
        if (call.worker().isPresent()) {
            lock.workers().stream(call, call.worker().get().id());
        } else if (call.mayWait()) {
            lock.pace().onEarlyRelease();
            EventStream stream = new EventStream(call, new ShardStream(lock));
            lock.events().listen(call, stream::poke);
            call.atEnd(lock.shards().follow());
            stream.start();
        }
    }

    static void resign(Call call, ShardState lock) {
        Input.ofQuery(call);
        Input body = Input.ofBody(call, "{} or " + ONE_SHARD, "shard", "fencingToken", "standDown");
        Optional<Long> shard = body.number("shard");
        Optional<Long> token = body.number("fencingToken");
        Optional<Duration> standDown = body.duration("standDown", Input.SHORTEST, LeaderRoutes.LONGEST_STAND_DOWN);
        lock.pace().onEarlyRelease();
        if (shard.isPresent() && token.isPresent()) {
            release(call, lock, shard.get(), token.get(), standDown);
        } else if (shard.isEmpty() && token.isEmpty()) {
            handOver(call, lock, standDown);
        } else {
            throw new BadRequestException((shard.isEmpty() ? "shard" : "fencingToken") + " is missing; send "
                    + ONE_SHARD + " to release one shard, or {} to hand over all");
        }
    }

    private static void release(Call call, ShardState lock, long shard, long token, Optional<Duration> standDown) {
        List<Election> elections = lock.shards().elections();
        if (shard < 0 || shard >= elections.size()) {
            throw new BadRequestException("shard is " + shard + "; allowed: 0 to " + (elections.size() - 1));
        }
        Election election = elections.get((int) shard);
        if (!lock.workers().takesShardsAfter(call, election, (int) shard, token)) {
            lock.shards().asked(false); // Stop accepting shards first, or this one could return before the next poll.
        }
        CompletableFuture<Boolean> released = lock.workers().resign(call.workerId(), election, token)
                ? election.resign(token, lock.workers().standDown(call, standDown))
                : CompletableFuture.completedFuture(false);
        call.when(released, wasHeld -> {
            if (wasHeld) {
                call.answer(200, lock.afterResignation(call));
            } else {
                call.refuse(new Problem(
                        409,
                        "Conflict",
                        call.sender() + " does not hold shard " + shard + " of "
                                + lock.shards().lock() + " with fencing token " + token));
            }
        });
    }

    private static void handOver(Call call, ShardState lock, Optional<Duration> standDown) {
        boolean isWholePod = call.worker()
                .map(worker -> lock.workers().state().leave(worker.id()))
                .orElse(true);
        if (isWholePod) {
            lock.shards().handOver(standDown);
        }
        // Respond only after each election has started its hand-over. Otherwise this response would grant another lease
        // of validity for that shard.
        CompletableFuture<?>[] begun = lock.shards().elections().stream()
                .filter(election -> isWholePod || lock.workers().mayHandOver(call, election))
                .map(election -> election.handOver(Optional.of(Duration.ZERO)))
                .toArray(CompletableFuture[]::new);
        call.when(
                CompletableFuture.allOf(begun).thenApply(_ -> lock),
                left -> call.answer(202, left.afterResignation(call)));
    }
}
