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
 * One acquire request with its retries, which all have the same request ID. Only one thread uses it.
 *
 * <p>A request whose response was lost may have acquired its keys. Repeating it unchanged could double its wait, so a
 * retry first goes without a wait. If the sidecar knows the ID, it rejects that retry as a duplicate, and then responds
 * to the original request at once.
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

    /**
     * Cancels an interrupted request in the sidecar, asynchronously, and passes its lease to {@code release} if it has
     * one. Closing the connection is not enough, because the HTTP client may already have read the grant and dropped
     * it.
     */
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
        // The timeout is on a copy and cancels the original, because only a cancellation closes the connection.
        call.copy()
                .orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS)
                .whenComplete((answer, failure) -> call.cancel(true));
        return call;
    }

    private boolean hasFailed() {
        return last != null && last.isCompletedExceptionally();
    }
}
