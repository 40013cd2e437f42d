package dev.holdfast.sidecar.http.locks;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.server.Call;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Dispatches the election events of a lock's shards to the open event streams. Thread-safe. */
public final class ShardEventDispatcher {

    private final Set<Subscriber> subscribers = ConcurrentHashMap.newKeySet();
    private final Set<Integer> shardsAtRisk = ConcurrentHashMap.newKeySet();
    private final Map<Integer, Long> fencingTokenOfUnplannedHandOverByShard = new ConcurrentHashMap<>();
    private volatile boolean isStopping;

    /** Subscribes to the shards. Create it before they start, so that it misses no events. */
    ShardEventDispatcher(Shards shards) {
        shards.forEachElection((election, shard) -> election.addListener(event -> onEvent(shard, event)));
        shards.observe(this::notifySubscribers);
    }

    private CompletableFuture<?> onEvent(int shard, ElectionEvent event) {
        switch (event) {
            case ElectionEvent.HolderChanged _ -> {
                return CompletableFuture.completedFuture(null); // Responses never mention other pods' shards.
            }
            case ElectionEvent.HandingOver leaving
            when leaving.reason() == ElectionEvent.Reason.STOPPED -> isStopping = true;
            case ElectionEvent.HandingOver leaving
            when leaving.reason() != ElectionEvent.Reason.HANDED_OVER ->
                fencingTokenOfUnplannedHandOverByShard.put(shard, leaving.fencingToken());
            case ElectionEvent.AtRisk _ -> shardsAtRisk.add(shard);
            case ElectionEvent.Recovered _, ElectionEvent.Acquired _, ElectionEvent.Lost _ ->
                shardsAtRisk.remove(shard);
            default -> {}
        }
        return notifySubscribers();
    }

    private CompletableFuture<?> notifySubscribers() {
        return CompletableFuture.allOf(
                subscribers.stream().map(Subscriber::scheduleRun).toArray(CompletableFuture[]::new));
    }

    /** Whether this pod holds the shard, but renewals are failing and less than half of the lease is left. */
    public boolean isAtRisk(int shard) {
        return shardsAtRisk.contains(shard);
    }

    /**
     * Whether a shard is being handed over to rebalance the shards or because the lock is paused, rather than because
     * the application or the pod is stopping.
     */
    boolean isPlannedHandOver(int shard, long token) {
        return !isStopping && fencingTokenOfUnplannedHandOverByShard.getOrDefault(shard, 0L) != token;
    }

    /**
     * Whether the sidecar is shutting down, as shown by any shard's hand-over having begun for that reason. It is
     * tracked here because a shard's election reports the state {@code Stopping} only after the shard's release.
     */
    boolean isStopping() {
        return isStopping;
    }

    /** Runs the action after each burst of events, until the call completes. */
    public void listen(Call call, Runnable action) {
        Subscriber subscriber = new Subscriber(call, action);
        subscribers.add(subscriber);
        call.onCompletion(() -> subscribers.remove(subscriber));
    }

    /**
     * An event stream's subscription. At most one run of its action is queued at a time, because shards change in
     * bursts, and the queued run will see all changes.
     */
    private static final class Subscriber {
        private final Call call;
        private final Runnable action;
        private @Nullable CompletableFuture<?> queuedRun;

        Subscriber(Call call, Runnable action) {
            this.call = call;
            this.action = action;
        }

        synchronized CompletableFuture<?> scheduleRun() {
            if (queuedRun == null) {
                queuedRun = call.runOnEventLoop(() -> {
                    clearQueuedRun();
                    action.run();
                });
            }
            return queuedRun;
        }

        private synchronized void clearQueuedRun() {
            queuedRun = null;
        }
    }
}
