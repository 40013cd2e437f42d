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
final class LockEvents {

    private final Election election;
    private final Set<Listener> listeners = ConcurrentHashMap.newKeySet();
    private final AtomicReference<@Nullable Runnable> onNextRequest = new AtomicReference<>();
    private volatile boolean isAtRisk;

    /** Subscribes to the election. Create it before the election starts, so that it misses no events. */
    LockEvents(Election election) {
        this.election = election;
        election.addListener(event -> {
            switch (event) {
                case ElectionEvent.AtRisk _ -> isAtRisk = true;
                case ElectionEvent.Recovered _, ElectionEvent.Acquired _, ElectionEvent.Lost _ -> isAtRisk = false;
                default -> {}
            }
            return CompletableFuture.allOf(listeners.stream()
                    .map(listener -> listener.call().onEventLoop(listener.action()))
                    .toArray(CompletableFuture[]::new));
        });
    }

    /** Whether this pod holds the lock, but renewals are failing and less than half of the lease is left. */
    boolean isAtRisk() {
        return isAtRisk;
    }

    /**
     * Runs the action that is pending from {@link #whenObserved}, if any. Call it for each request whose response tells
     * the application whether it holds the lock.
     */
    void onRequest() {
        Runnable waiting = onNextRequest.getAndSet(null);
        if (waiting != null) {
            waiting.run();
        }
    }

    /**
     * Runs the action immediately if a call is listening, and otherwise at the application's next request for the lock.
     * See {@link ApiServer#whenObserved}.
     */
    void whenObserved(Runnable action) {
        onNextRequest.set(action);
        if (!listeners.isEmpty()) {
            onRequest();
        }
    }

    Election election() {
        return election;
    }

    /** Runs the action after each election event, until the call completes. */
    void listen(Call call, Runnable action) {
        call.atEnd(listenUntilStopped(call, action));
    }

    /**
     * Runs the action after each election event, for a call that may stop listening before it completes.
     *
     * @return a task that unsubscribes
     */
    Runnable listenUntilStopped(Call call, Runnable action) {
        Listener listener = new Listener(call, action);
        listeners.add(listener);
        onRequest();
        return () -> listeners.remove(listener);
    }

    /**
     * Implements a long poll: runs {@code answer} as soon as the condition holds, or when the timeout expires. The
     * condition is checked again after each election event.
     */
    static void await(Call call, List<LockEvents> elections, BooleanSupplier isMet, Duration timeout, Runnable answer) {
        Runnable check = () -> {
            if (!call.isOver() && isMet.getAsBoolean()) {
                answer.run();
            }
        };
        long timer = call.vertx().setTimer(timeout.toMillis(), _ -> answer.run());
        call.atEnd(() -> call.vertx().cancelTimer(timer));
        elections.forEach(events -> events.listen(call, check));
        check.run();
    }

    private record Listener(Call call, Runnable action) {}
}
