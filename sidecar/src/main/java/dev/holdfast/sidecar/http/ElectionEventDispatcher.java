package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.ElectionEvent;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Dispatches an election's events to the long polls and event streams that wait for them, each on its own event loop.
 * Thread-safe.
 */
final class ElectionEventDispatcher {

    private final Election election;
    private final Set<Listener> listeners = ConcurrentHashMap.newKeySet();
    private final AtomicReference<@Nullable Runnable> actionToRunOnNextApplicationRequest = new AtomicReference<>();
    private volatile boolean isLeaseAtRiskOfExpiry;

    /** Subscribes to the election. Create it before the election starts, so that it misses no events. */
    ElectionEventDispatcher(Election election) {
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
    boolean isLeaseAtRiskOfExpiry() {
        return isLeaseAtRiskOfExpiry;
    }

    /**
     * Runs the action that {@link #runWhenApplicationWatches} has deferred until the application's next request, if
     * there is one. Call this method for each request whose response tells the application whether it holds the lock.
     */
    void onApplicationRequest() {
        Runnable waiting = actionToRunOnNextApplicationRequest.getAndSet(null);
        if (waiting != null) {
            waiting.run();
        }
    }

    /**
     * Runs the action immediately if a long poll or event stream is open for this lock, and otherwise at the
     * application's next request for the lock. See {@link ApiServer#runWhenApplicationWatches}.
     */
    void runWhenApplicationWatches(Runnable action) {
        actionToRunOnNextApplicationRequest.set(action);
        if (!listeners.isEmpty()) {
            onApplicationRequest();
        }
    }

    Election election() {
        return election;
    }

    /** Runs the action after each election event, until the call completes. */
    void listen(Call call, Runnable action) {
        call.onCompletion(listenUntilStopped(call, action));
    }

    /**
     * Runs the action after each election event, for a call that may stop listening before it completes.
     *
     * @return a task that unsubscribes
     */
    Runnable listenUntilStopped(Call call, Runnable action) {
        Listener listener = new Listener(call, action);
        listeners.add(listener);
        onApplicationRequest();
        return () -> listeners.remove(listener);
    }

    /**
     * Implements a long poll: runs {@code respond} as soon as the condition holds, or when the timeout expires. The
     * condition is checked again after each election event.
     */
    static void longPoll(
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
