package dev.holdfast.client;

import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow.Subscriber;
import java.util.concurrent.Flow.Subscription;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Runs a callback for each event, and at the end of a stream. It ignores the data, which may be old. */
final class SidecarEvents implements Subscriber<String> {

    private final HttpClient client;
    private final HttpRequest request;
    private final Runnable onEvent;
    private @Nullable Subscription subscription;
    private boolean isClosed;

    SidecarEvents(HttpClient client, HttpRequest request, Runnable onEvent) {
        this.client = client;
        this.request = request;
        this.onEvent = onEvent;
    }

    /** Opens the stream, and reopens it one second after it ends. */
    synchronized void open() {
        if (!isClosed) {
            client.sendAsync(request, BodyHandlers.fromLineSubscriber(this))
                    .whenCompleteAsync(
                            (answer, failure) -> open(), CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS));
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
        if (line.startsWith("event:")) {
            onEvent.run();
        }
    }

    @Override
    public void onError(Throwable failure) {
        onEvent.run();
    }

    @Override
    public void onComplete() {
        onEvent.run();
    }
}
