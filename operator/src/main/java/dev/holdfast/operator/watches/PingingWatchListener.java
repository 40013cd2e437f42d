package dev.holdfast.operator.watches;

import java.io.EOFException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Pings the WebSocket of a watch, and fails it if the API server stops responding. The informer then resumes from its
 * last resourceVersion, without a relist. An overloaded API server still sends pongs, because they need neither etcd
 * nor a slot in its request queues.
 *
 * <p>An API server that has lost etcd also sends pongs, but delivers no events. Therefore each watch lasts only 30 to
 * 40 seconds, after which a load balancer can route the next one to another server. The API server sends a bookmark
 * before it ends a watch, so no relist follows.
 */
public final class PingingWatchListener implements WebSocket.Listener {

    /** Timeout of the WebSocket handshake. Fabric8 sets none for the first handshake of a watch. */
    public static final Duration HANDSHAKE_TIMEOUT = Duration.ofSeconds(30);

    private static final int ABNORMAL_CLOSURE_STATUS = 1006;

    private final WatchTracker watchTracker;
    private final String path;
    private final WebSocket.Listener delegate;
    private final IdleTimeout idleTimeout = new IdleTimeout();
    private volatile WatchTracker.@Nullable TrackedWatch watch;

    private PingingWatchListener(WatchTracker watchTracker, String path, WebSocket.Listener delegate) {
        this.watchTracker = watchTracker;
        this.path = path;
        this.delegate = delegate;
    }

    public static CompletableFuture<WebSocket> open(
            WebSocket.Builder builder, URI uri, WebSocket.Listener delegate, WatchTracker watchTracker) {
        return builder.buildAsync(
                        IdleTimeoutBodySubscriber.withTimeoutSeconds(
                                ThreadLocalRandom.current().nextInt(30, 41), uri),
                        new PingingWatchListener(watchTracker, uri.getPath(), delegate))
                .whenComplete((_, failure) -> {
                    if (failure != null
                            && failure.getCause() instanceof WebSocketHandshakeException refusal
                            && refusal.getResponse().statusCode() == HttpURLConnection.HTTP_FORBIDDEN) {
                        watchTracker.onForbidden(uri.getPath());
                    }
                });
    }

    @Override
    public void onOpen(WebSocket socket) {
        watch = watchTracker.register(
                path, () -> idleTimeout.isRunning() && !socket.isOutputClosed(), () -> ping(socket));
        delegate.onOpen(socket);
        idleTimeout.start(() -> ping(socket), timeout -> {
            socket.abort();
            delegate.onError(socket, timeout);
        });
    }

    /**
     * Sends a ping with the current time, which the pong echoes. A send failure is ignored, because the idle timeout
     * then fails the connection.
     */
    private void ping(WebSocket socket) {
        var _ = socket.sendPing(ByteBuffer.allocate(Long.BYTES).putLong(0, watchTracker.nowNanos()));
    }

    /**
     * Records that the watch has delivered all events up to the time when the ping was sent, which the pong carries.
     * WebSocket messages arrive in order, and the informer requests one at a time, so it has read every event that
     * preceded this pong.
     */
    @Override
    public @Nullable CompletionStage<?> onPong(WebSocket socket, ByteBuffer message) {
        idleTimeout.reset();
        if (message.remaining() == Long.BYTES) {
            Objects.requireNonNull(watch).confirmDeliveredUpTo(message.getLong());
        }
        socket.request(1);
        return null;
    }

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket socket, CharSequence part, boolean isLast) {
        idleTimeout.reset();
        return delegate.onText(socket, part, isLast);
    }

    @Override
    public @Nullable CompletionStage<?> onBinary(WebSocket socket, ByteBuffer part, boolean isLast) {
        idleTimeout.reset();
        return delegate.onBinary(socket, part, isLast);
    }

    @Override
    public @Nullable CompletionStage<?> onClose(WebSocket socket, int status, String reason) {
        if (status == ABNORMAL_CLOSURE_STATUS) {
            // The connection broke without a Close frame. Report that to Fabric8 as an error. On a close, Fabric8 would
            // try to send this status code back, and would relist if the watch had only just started.
            socket.abort();
            onError(socket, new EOFException("the connection of a watch was closed"));
        } else {
            Objects.requireNonNull(watch).confirmDeliveredUpTo(watchTracker.nowNanos());
        }
        return idleTimeout.stop() ? delegate.onClose(socket, status, reason) : null;
    }

    @Override
    public void onError(WebSocket socket, Throwable failure) {
        if (idleTimeout.stop()) {
            delegate.onError(socket, failure);
        }
    }
}
