package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Wait;
import java.util.concurrent.CompletableFuture;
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

    /** Finds the lease of a cancelled request in the background. The HTTP client may have read its response, and dropped it. */
    void abandon(Consumer<Held> release) {
        if (hasFailed()) {
            sender.apply(wait.withoutWaiting())
                    .thenCompose(answer -> answer instanceof Answer.KnownRequest
                            ? sender.apply(wait)
                            : CompletableFuture.completedFuture(answer))
                    .thenAccept(answer -> {
                        if (answer instanceof Held held) {
                            release.accept(held);
                        }
                    });
        }
    }

    private boolean hasFailed() {
        return last != null && last.isCompletedExceptionally();
    }
}
