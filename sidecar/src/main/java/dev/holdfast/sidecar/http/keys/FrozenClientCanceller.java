package dev.holdfast.sidecar.http.keys;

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
 * Cancels the waiting acquire requests of a client process that has failed to renew a Mutex key in time. That process
 * is probably frozen. If its waiting requests succeeded, each of their keys would stay locked and unused for a whole
 * lease duration. Thread-safe.
 *
 * <p>Processes are identified by pid, so a healthy process with the same pid in another container may have its requests
 * cancelled too. That does no harm, because a live client retries.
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
            if (outcome instanceof Outcome.Acquired(var lease) && !acquireOptions.isPinned()) {
                // If the client lets this lease expire, cancel its other waiting requests. The callback runs before the
                // key is released in Redis, so none of those requests can acquire the key first.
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
