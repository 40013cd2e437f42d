package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One acquire request with its retries, which all have the same request ID. Only one thread uses it.
 *
 * <p>A request whose response was lost may have acquired its keys. But if the sidecar has no record of it, an unchanged
 * retry would wait for the full time again. So a request with a timed wait is first retried with a zero wait. If the
 * sidecar knows the original request, it rejects that retry as a duplicate, because the ID is the same but the wait
 * differs. The caller then repeats the original request, to which the sidecar responds at once.
 */
final class AcquireRequest implements Supplier<CompletableFuture<Response>> {

    private final Function<WaitOptions, CompletableFuture<Response>> sender;
    private final WaitOptions waitOptions;
    private @Nullable CompletableFuture<Response> lastAttempt;

    AcquireRequest(Function<WaitOptions, CompletableFuture<Response>> sender, WaitOptions waitOptions) {
        this.sender = sender;
        this.waitOptions = waitOptions;
    }

    /** Sends the request, or its next retry. */
    @Override
    public CompletableFuture<Response> get() {
        lastAttempt = sender.apply(
                hasLastAttemptFailed() && !waitOptions.hasWaitForCondition()
                        ? waitOptions.withoutWaiting()
                        : waitOptions);
        return lastAttempt;
    }

    /**
     * Cancels an interrupted request in the sidecar, asynchronously, and passes its lease to {@code release} if it has
     * one. Closing the connection is not enough, because the HTTP client may already have read the grant and dropped
     * it.
     */
    CompletableFuture<Void> cancelInSidecarAndReleaseLease(Consumer<Held> release) {
        if (!hasLastAttemptFailed()) {
            return CompletableFuture.completedFuture(null);
        }
        return sendWithTimeout(waitOptions.asCancellation(), Holdfast.DEFAULT_RETRY_TIMEOUT)
                .thenAccept(response -> {
                    if (response instanceof Held held) {
                        release.accept(held);
                    }
                });
    }

    private CompletableFuture<Response> sendWithTimeout(WaitOptions options, Duration timeout) {
        CompletableFuture<Response> call = sender.apply(options);
        // A future that times out leaves its connection open, while a cancelled one closes it. So put the timeout on a
        // copy of the future, and cancel the original when the copy completes.
        call.copy()
                .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
                .whenComplete((response, failure) -> call.cancel(true));
        return call;
    }

    private boolean hasLastAttemptFailed() {
        return lastAttempt != null && lastAttempt.isCompletedExceptionally();
    }
}
