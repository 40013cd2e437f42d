package dev.holdfast.client;

import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow.Subscriber;
import java.util.concurrent.Flow.Subscription;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A reconnecting subscription to a server-sent event stream of the sidecar. It passes the data of each event to a
 * callback, and an empty string when the stream ends. Thread-safe.
 */
final class SidecarEventStream implements Subscriber<String> {

    private final HttpClient client;
    private final HttpRequest request;
    private final BooleanSupplier shouldConnect;
    private final Consumer<String> onEvent;
    private @Nullable Subscription subscription;
    private boolean isStarted;
    private boolean isClosed;

    SidecarEventStream(
            HttpClient client, HttpRequest request, BooleanSupplier shouldConnect, Consumer<String> onEvent) {
        this.client = client;
        this.request = request;
        this.shouldConnect = shouldConnect;
        this.onEvent = onEvent;
    }

    /**
     * Opens the stream if {@code shouldConnect} is true. It checks again each second while the stream is not open, until
     * {@link #close}. Idempotent.
     */
    synchronized void start() {
        if (!isStarted) {
            isStarted = true;
            connectOrRetryLater();
        }
    }

    private synchronized void connectOrRetryLater() {
        if (!isClosed) {
            CompletableFuture<?> ended = shouldConnect.getAsBoolean()
                    ? client.sendAsync(request, BodyHandlers.fromLineSubscriber(this))
                    : CompletableFuture.completedFuture(false);
            ended.whenCompleteAsync(
                    (answer, failure) -> connectOrRetryLater(), CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS));
        }
    }

    synchronized void close() {
        isClosed = true;
        if (subscription != null) {
            subscription.cancel();
        }
    }

    @Override
    public synchronized void onSubscribe(Subscription opened) {
        subscription = opened;
        if (isClosed) {
            opened.cancel();
        } else {
            opened.request(Long.MAX_VALUE);
        }
    }

    @Override
    public void onNext(String line) {
        if (line.startsWith("data:")) {
            onEvent.accept(line.substring("data:".length()));
        }
    }

    @Override
    public void onError(Throwable failure) {
        onEvent.accept("");
    }

    @Override
    public void onComplete() {
        onEvent.accept("");
    }
}
