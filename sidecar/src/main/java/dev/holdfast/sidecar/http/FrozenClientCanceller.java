package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Contender;
import dev.holdfast.sidecar.mutex.KeyLease.EndReason;
import dev.holdfast.sidecar.mutex.Mutex.AcquireOptions;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Cancels the waiting acquire requests of a client process that has let a key expire. That process is probably frozen,
 * so each key that it still acquired would stay blocked for a whole lease. A process in another container may have the
 * same pid. Cancelling its requests does no harm, because a live client retries. Thread-safe.
 */
final class FrozenClientCanceller {

    /**
     * The special values of an acquire request's wait timeout that make the request a try-lock. This class never
     * cancels a try-lock, because a try-lock fails by itself as soon as another request gets the key. So a frozen
     * process's try-locks cannot acquire the key one after another.
     */
    private static final Set<Duration> TRY_LOCK_WAIT_TIMEOUTS =
            Set.of(Duration.ZERO, Contender.WHILE_VANISHED, Contender.WHILE_OVERDUE);

    /**
     * The acquire requests that are waiting. The set cannot grow without limit, because a pod may hold or await only a
     * limited number of keys.
     */
    private final Set<Waiter> waiters = ConcurrentHashMap.newKeySet();

    private record Waiter(String pid, Runnable cancel) {}

    void trackAcquireRequest(String pid, AcquireOptions acquireOptions, CompletableFuture<Outcome> request) {
        Waiter waiter = new Waiter(pid, () -> request.complete(new Outcome.Cancelled()));
        if (!TRY_LOCK_WAIT_TIMEOUTS.contains(acquireOptions.waitTimeout())) {
            waiters.add(waiter);
        }
        request.whenComplete((outcome, _) -> {
            waiters.remove(waiter);
            if (outcome instanceof Outcome.Acquired(var lease)) {
                // This callback runs before the key is released, so the process's next request cannot acquire it first.
                lease.whenEnded().thenRun(() -> {
                    if (lease.endReason().equals(Optional.of(EndReason.EXPIRED))) {
                        cancelRequestsOfProcess(pid);
                    }
                });
            }
        });
    }

    private void cancelRequestsOfProcess(String frozenPid) {
        waiters.stream().filter(it -> it.pid.equals(frozenPid)).forEach(it -> it.cancel.run());
    }
}
