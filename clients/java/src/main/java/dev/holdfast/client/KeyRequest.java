package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Wait;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One request for keys, with its retries. A request without a response may have acquired its keys. Repeating it with its
 * wait could double that wait, so a retry first asks without one. If the sidecar knows the id, it refuses that, and
 * then the original request returns the lease at once. Only one thread uses it.
 */
final class KeyRequest implements Supplier<CompletableFuture<Answer>> {

    private final Function<Wait, CompletableFuture<Answer>> sender;
    private final Wait wait;
    private @Nullable CompletableFuture<Answer> last;

    KeyRequest(Function<Wait, CompletableFuture<Answer>> sender, Wait wait) {
        this.sender = sender;
        this.wait = wait;
    }

    /** Sends the request, or its next retry. */
    @Override
    public CompletableFuture<Answer> get() {
        last = sender.apply(hasFailed() && !wait.onlyForVanished() ? wait.withoutWaiting() : wait);
        return last;
    }

    /** Ends a cancelled request in the background, and finds its lease. The HTTP client may have read its response, and dropped it. */
    CompletableFuture<Void> abandon(Consumer<Held> release) {
        if (!hasFailed()) {
            return CompletableFuture.completedFuture(null);
        }
        // An older sidecar ignores the cancellation. It responds to the original request at once if that has a lease.
        return sendWithin(wait.cancellation(), Holdfast.PATIENCE)
                .thenCompose(answer -> answer instanceof Answer.KnownRequest
                        ? sendWithin(wait, Duration.ofSeconds(1))
                        : CompletableFuture.completedFuture(answer))
                .thenAccept(answer -> {
                    if (answer instanceof Held held) {
                        release.accept(held);
                    }
                });
    }

    private CompletableFuture<Answer> sendWithin(Wait terms, Duration timeout) {
        CompletableFuture<Answer> call = sender.apply(terms);
        // Only a cancellation closes the connection.
        call.copy()
                .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
                .whenComplete((answer, failure) -> call.cancel(true));
        return call;
    }

    private boolean hasFailed() {
        return last != null && last.isCompletedExceptionally();
    }
}
