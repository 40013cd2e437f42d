package dev.holdfast.operator.trimming;

import dev.holdfast.operator.watches.PingingWatchListener;
import dev.holdfast.operator.watches.WatchTracker;
import java.net.URI;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** A WebSocket listener that trims the events of a watch, and forwards them. Each WebSocket message is one event. */
final class TrimmingWatchListener implements WebSocket.Listener {

    private final ResponseTrimmer trimmer;
    private final WebSocket.Listener delegate;

    private TrimmingWatchListener(ResponseTrimmer trimmer, WebSocket.Listener delegate) {
        this.trimmer = trimmer;
        this.delegate = delegate;
    }

    @Override
    public void onOpen(WebSocket socket) {
        delegate.onOpen(socket);
    }

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean isLast) {
        return forwardEvent(socket, trimmer.read(part.toString()));
    }

    @Override
    public @Nullable CompletionStage<?> onBinary(WebSocket socket, ByteBuffer part, boolean isLast) {
        return forwardEvent(socket, trimmer.read(part));
    }

    private @Nullable CompletionStage<?> forwardEvent(WebSocket socket, String event) {
        if (event.isEmpty()) {
            socket.request(1);
            return null;
        }
        return delegate.onText(socket, event, true);
    }

    @Override
    public @Nullable CompletionStage<?> onClose(WebSocket socket, int status, String reason) {
        return delegate.onClose(socket, status, reason);
    }

    @Override
    public void onError(WebSocket socket, Throwable failure) {
        delegate.onError(socket, failure);
    }

    /** Builds WebSockets that are pinged, and whose events are trimmed. */
    record Builder(WebSocket.Builder delegateBuilder, WatchTracker watchTracker) implements WebSocket.Builder {

        @Override
        public CompletableFuture<WebSocket> buildAsync(URI uri, WebSocket.Listener delegate) {
            return PingingWatchListener.open(
                    delegateBuilder,
                    uri,
                    ResponseTrimmer.forRequest("GET", uri)
                            .<WebSocket.Listener>map(trimmer -> new TrimmingWatchListener(trimmer, delegate))
                            .orElse(delegate),
                    watchTracker);
        }

        @Override
        public WebSocket.Builder header(String name, String value) {
            delegateBuilder.header(name, value);
            return this;
        }

        @Override
        public WebSocket.Builder connectTimeout(Duration timeout) {
            delegateBuilder.connectTimeout(timeout);
            return this;
        }

        @Override
        public WebSocket.Builder subprotocols(String first, String... others) {
            delegateBuilder.subprotocols(first, others);
            return this;
        }
    }
}
