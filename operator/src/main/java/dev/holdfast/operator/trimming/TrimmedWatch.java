package dev.holdfast.operator.trimming;

import dev.holdfast.operator.watches.PingedWatch;
import dev.holdfast.operator.watches.Watches;
import java.net.URI;
import java.net.http.WebSocket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** A WebSocket listener that trims the events of a watch, and forwards them. Each WebSocket message is one event. */
final class TrimmedWatch implements WebSocket.Listener {

    private final Trimmer trimmer;
    private final WebSocket.Listener reader;

    private TrimmedWatch(Trimmer trimmer, WebSocket.Listener reader) {
        this.trimmer = trimmer;
        this.reader = reader;
    }

    @Override
    public void onOpen(WebSocket socket) {
        reader.onOpen(socket);
    }

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean isLast) {
        return pass(socket, trimmer.read(part.toString()));
    }

    @Override
    public @Nullable CompletionStage<?> onBinary(WebSocket socket, ByteBuffer part, boolean isLast) {
        return pass(socket, trimmer.read(part));
    }

    private @Nullable CompletionStage<?> pass(WebSocket socket, String event) {
        if (event.isEmpty()) {
            socket.request(1);
            return null;
        }
        return reader.onText(socket, event, true);
    }

    @Override
    public @Nullable CompletionStage<?> onClose(WebSocket socket, int status, String reason) {
        return reader.onClose(socket, status, reason);
    }

    @Override
    public void onError(WebSocket socket, Throwable failure) {
        reader.onError(socket, failure);
    }

    /** Builds WebSockets that are pinged, and whose events are trimmed. */
    record Builder(WebSocket.Builder plain, Watches watches) implements WebSocket.Builder {

        @Override
        public CompletableFuture<WebSocket> buildAsync(URI uri, WebSocket.Listener reader) {
            return PingedWatch.open(
                    plain,
                    uri,
                    Trimmer.of("GET", uri)
                            .<WebSocket.Listener>map(trimmer -> new TrimmedWatch(trimmer, reader))
                            .orElse(reader),
                    watches);
        }

        @Override
        public WebSocket.Builder header(String name, String value) {
            plain.header(name, value);
            return this;
        }

        @Override
        public WebSocket.Builder connectTimeout(Duration timeout) {
            plain.connectTimeout(timeout);
            return this;
        }

        @Override
        public WebSocket.Builder subprotocols(String first, String... others) {
            plain.subprotocols(first, others);
            return this;
        }
    }
}
