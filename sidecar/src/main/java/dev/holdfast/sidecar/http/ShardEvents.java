package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Shards;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Forwards the events of a lock's shards to the streams that follow them. Thread-safe. */
final class ShardEvents {

    private final Set<Follower> followers = ConcurrentHashMap.newKeySet();
    private final Set<Integer> atRisk = ConcurrentHashMap.newKeySet();
    private final Map<Integer, Long> unplanned = new ConcurrentHashMap<>();
    private volatile boolean isStopping;

    /** Create it before the shards start, or it misses events. */
    ShardEvents(Shards shards) {
        shards.forEachElection((election, shard) -> election.addListener(event -> onEvent(shard, event)));
        shards.observe(this::forward);
    }

    private CompletableFuture<?> onEvent(int shard, ElectionEvent event) {
        switch (event) {
            case ElectionEvent.HolderChanged _ -> {
                return CompletableFuture.completedFuture(null); // No answer names another pod's shards.
            }
            case ElectionEvent.HandingOver leaving
            when leaving.reason() == ElectionEvent.Reason.STOPPED -> isStopping = true;
            case ElectionEvent.HandingOver leaving
            when leaving.reason() != ElectionEvent.Reason.HANDED_OVER -> unplanned.put(shard, leaving.fencingToken());
            case ElectionEvent.AtRisk _ -> atRisk.add(shard);
            case ElectionEvent.Recovered _, ElectionEvent.Acquired _, ElectionEvent.Lost _ -> atRisk.remove(shard);
            default -> {}
        }
        return forward();
    }

    private CompletableFuture<?> forward() {
        return CompletableFuture.allOf(followers.stream().map(Follower::poke).toArray(CompletableFuture[]::new));
    }

    /** Whether this pod holds the shard, but renewals fail and less than half of the lease is left. */
    boolean isAtRisk(int shard) {
        return atRisk.contains(shard);
    }

    /** Whether a leaving shard moves by the plan or for a pause, and not because its application or its pod stops. */
    boolean movesByPlan(int shard, long token) {
        return !isStopping && unplanned.getOrDefault(shard, 0L) != token;
    }

    /** Whether a shard has begun to leave because this process ends. An election that still leads does not show that. */
    boolean isStopping() {
        return isStopping;
    }

    /** Runs the action after events, until the call is over. */
    void listen(Call call, Runnable action) {
        Follower follower = new Follower(call, action);
        followers.add(follower);
        call.atEnd(() -> followers.remove(follower));
    }

    /** Shards change in bursts. A run of the action that has not begun yet will see each change before it. */
    private static final class Follower {
        private final Call call;
        private final Runnable action;
        private @Nullable CompletableFuture<?> queued;

        Follower(Call call, Runnable action) {
            this.call = call;
            this.action = action;
        }

        synchronized CompletableFuture<?> poke() {
            if (queued == null) {
                queued = call.onEventLoop(() -> {
                    begin();
                    action.run();
                });
            }
            return queued;
        }

        private synchronized void begin() {
            queued = null;
        }
    }
}
