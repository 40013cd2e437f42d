package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Acquires locks asynchronously, so that the test does not block. */
public final class AsyncAcquire {

    private AsyncAcquire() {}

    public static CompletableFuture<Acquisition> acquireAsync(Redlock redlock, Lock lock, Duration wait) {
        return acquireAsync(redlock, lock, wait, _ -> {});
    }

    /** If the caller cancels the future, the contender withdraws. */
    public static CompletableFuture<Acquisition> acquireAsync(
            Redlock redlock, Lock lock, Duration wait, Consumer<LeaseEvent> events) {
        CompletableFuture<Acquisition> result = new CompletableFuture<>();
        Contender contender = redlock.contend(lock, wait, new Contender.Listener() {
            @Override
            public void onResult(Acquisition acquisition) {
                result.complete(acquisition);
            }

            @Override
            public void onLease(LeaseEvent event) {
                events.accept(event);
            }
        });
        contender.start();
        result.whenComplete((_, _) -> {
            if (result.isCancelled()) {
                contender.withdraw();
            }
        });
        return result;
    }
}
