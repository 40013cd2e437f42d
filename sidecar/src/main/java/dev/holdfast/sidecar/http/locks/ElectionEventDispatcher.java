package dev.holdfast.sidecar.http.locks;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.http.server.Call;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * Dispatches an election's events to the long polls and event streams that wait for them, each on its own event loop.
 * Thread-safe.
 */
public final class ElectionEventDispatcher {

    private final InternalElection election;
    private final Set<Listener> listeners = ConcurrentHashMap.newKeySet();
    private volatile boolean isLeaseAtRiskOfExpiry;

    /** Subscribes to the election. Create it before the election starts, so that it misses no events. */
    public ElectionEventDispatcher(InternalElection election) {
        this.election = election;
        election.addListener(event -> {
            switch (event) {
                case ElectionEvent.AtRisk _ -> isLeaseAtRiskOfExpiry = true;
                case ElectionEvent.Recovered _, ElectionEvent.Acquired _, ElectionEvent.Lost _ ->
                    isLeaseAtRiskOfExpiry = false;
                default -> {}
            }
            return CompletableFuture.allOf(listeners.stream()
                    .map(listener -> listener.call().runOnEventLoop(listener.action()))
                    .toArray(CompletableFuture[]::new));
        });
    }

    /** Whether this pod holds the lock, but renewals are failing and less than half of the lease is left. */
    public boolean isLeaseAtRiskOfExpiry() {
        return isLeaseAtRiskOfExpiry;
    }

    public InternalElection election() {
        return election;
    }

    /** Runs the action after each election event, until the call completes. */
    public void listen(Call call, Runnable action) {
        Listener listener = new Listener(call, action);
        listeners.add(listener);
        call.onCompletion(() -> listeners.remove(listener));
    }

    /**
     * Implements a long poll: runs {@code respond} as soon as the condition holds, or when the timeout expires. The
     * condition is checked again after each election event.
     */
    public static void longPoll(
            Call call,
            List<ElectionEventDispatcher> elections,
            BooleanSupplier condition,
            Duration timeout,
            Runnable respond) {
        Runnable check = () -> {
            if (!call.isCompleted() && condition.getAsBoolean()) {
                respond.run();
            }
        };
        long timer = call.vertx().setTimer(timeout.toMillis(), _ -> respond.run());
        call.onCompletion(() -> call.vertx().cancelTimer(timer));
        elections.forEach(events -> events.listen(call, check));
        check.run();
    }

    private record Listener(Call call, Runnable action) {}
}
