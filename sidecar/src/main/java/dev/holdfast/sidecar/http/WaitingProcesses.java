package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.Contender;
import dev.holdfast.sidecar.mutex.KeyLease.Ending;
import dev.holdfast.sidecar.mutex.Mutex.Outcome;
import dev.holdfast.sidecar.mutex.Mutex.Terms;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Cancels the waiting requests of a process that has let a key expire. It is probably frozen, and each of its requests would
 * block a key for another lease. A client that runs sends its requests again, so equal pids in two containers do no harm.
 * Thread-safe.
 */
final class WaitingProcesses {

    /** Such requests end when another one gets the key, so they never get it one after the other. */
    private static final Set<Duration> WITHOUT_WAIT =
            Set.of(Duration.ZERO, Contender.WHILE_VANISHED, Contender.WHILE_OVERDUE);

    /** The limit of keys bounds these. */
    private final Set<Waiter> waiters = ConcurrentHashMap.newKeySet();

    private record Waiter(String pid, Runnable cancel) {}

    void add(String pid, Terms terms, CompletableFuture<Outcome> request) {
        Waiter waiter = new Waiter(pid, () -> request.complete(new Outcome.Cancelled()));
        if (!WITHOUT_WAIT.contains(terms.patience())) {
            waiters.add(waiter);
        }
        request.whenComplete((outcome, _) -> {
            waiters.remove(waiter);
            if (outcome instanceof Outcome.Acquired(var lease)) {
                // This runs before the key is released, so the next request cannot get it first.
                lease.ended().thenRun(() -> {
                    if (lease.ending().equals(Optional.of(Ending.EXPIRED))) {
                        cancelAllOf(pid);
                    }
                });
            }
        });
    }

    private void cancelAllOf(String frozen) {
        waiters.stream().filter(it -> it.pid.equals(frozen)).forEach(it -> it.cancel.run());
    }
}
