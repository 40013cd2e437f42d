package dev.holdfast.connections;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.vertx.core.Context;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerOptions;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedCollection;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Enforces the {@link ConnectionLimits} of one HTTP server. It never closes a connection whose request is being
 * processed. Set it as the server's connection handler, and use it on the server's event loop only.
 *
 * @param <C> the server's connection type
 */
public abstract class ConnectionLimiter<C extends LimitedConnection> implements Handler<HttpConnection> {

    /**
     * The number of periodic checks after which a timeout expires. A timeout is measured in checks instead of elapsed
     * time, so that clients do not time out because this process was paused.
     */
    private static final int PERIODIC_CHECKS_UNTIL_TIMEOUT = 12;

    private static final Duration MIN_WARNING_INTERVAL = Duration.ofMinutes(1);

    protected final ConnectionLimits limits;

    private final Vertx vertx;

    /** The open connections, least recently used first. */
    private final Map<HttpConnection, C> openConnections = new LinkedHashMap<>(16, 0.75f, true);

    /**
     * The number of buffered bytes per connection. The connection that began buffering first comes first, and
     * connections without buffered bytes are absent.
     */
    private final SequencedMap<C, Long> bufferedBytesByConnection = new LinkedHashMap<>();

    private long totalBufferedBytes;
    private boolean isIdleTimeoutTimerRunning;
    private boolean isRequestTimeoutTimerRunning;
    private boolean isEnforcingMemoryLimit;
    private long nextWarningAtNanos = System.nanoTime();

    protected ConnectionLimiter(Vertx vertx, ConnectionLimits limits) {
        this.vertx = vertx;
        this.limits = limits;
    }

    /** Returns the server options that the limiter requires. */
    public static HttpServerOptions serverOptions() {
        return new HttpServerOptions()
                .setHandle100ContinueAutomatically(true)
                // Disable HTTP/2, because it would bypass the limits. One connection could carry many concurrent
                // requests, and it would be counted only after it has sent its first bytes.
                .setHttp2ClearTextEnabled(false)
                // Disable WebSocket compression. The server has no WebSockets, but every request would still pass
                // through the compression handlers.
                .setPerFrameWebSocketCompressionSupported(false)
                .setPerMessageWebSocketCompressionSupported(false);
    }

    /** Wraps a new connection, from which nothing has been read yet. */
    protected abstract C wrapConnection(HttpConnection http);

    /**
     * Closes one of the candidates, because the connection limit is exceeded. No candidate has a request that is being
     * processed. The least recently used one comes first.
     */
    protected abstract void evictConnection(List<C> candidates);

    /**
     * Frees the buffered bytes of one of the candidates, because the memory limit is exceeded, and returns that
     * candidate. The candidates are ordered by when they began buffering, oldest first.
     */
    protected abstract C evictBufferedBytes(SequencedCollection<C> candidates);

    /** Closes a connection that has reached the idle timeout or the request timeout. */
    protected abstract void closeOnTimeout(C connection);

    /** Looks up a connection, and marks it as the most recently used. Returns null if it has just been closed. */
    protected final @Nullable C findAndMarkRecentlyUsed(HttpConnection http) {
        return openConnections.get(http);
    }

    protected final Collection<C> openConnections() {
        return openConnections.values();
    }

    /**
     * Rate-limits warnings: returns true at most once a minute, so that a flood of connections does not fill the log.
     */
    protected final boolean tryAcquireWarningPermit() {
        long now = System.nanoTime();
        if (now - nextWarningAtNanos < 0) {
            return false;
        }
        nextWarningAtNanos = now + MIN_WARNING_INTERVAL.toNanos();
        return true;
    }

    @Override
    public final void handle(HttpConnection http) {
        assert Context.isOnEventLoopThread();
        C connection = wrapConnection(http);
        openConnections.put(http, connection);
        connection.installInPipeline(() -> onConnectionChanged(connection));
        if (!isIdleTimeoutTimerRunning) {
            isIdleTimeoutTimerRunning = true;
            vertx.setPeriodic(
                    limits.idleTimeout()
                            .dividedBy(PERIODIC_CHECKS_UNTIL_TIMEOUT)
                            .toMillis(),
                    _ -> checkIdleTimeouts());
        }
        Channel listener = connection.channel().parent();
        if (listener.pipeline().get(AcceptThrottle.class) == null) {
            listener.pipeline().addFirst(new AcceptThrottle(connection.channel().eventLoop()));
        }
        onConnectionChanged(connection);
        if (openConnections.size() > limits.maxConnections()) {
            // The list is never empty, because the new connection is not busy.
            evictConnection(openConnections.values().stream()
                    .filter(it -> !it.isProcessingRequest())
                    .toList());
        }
    }

    private void onConnectionChanged(C connection) {
        assert Context.isOnEventLoopThread();
        if (connection.isClosed()) {
            openConnections.remove(connection.http());
        } else if (!isRequestTimeoutTimerRunning && connection.isSubjectToRequestTimeout()) {
            isRequestTimeoutTimerRunning = true;
            vertx.setPeriodic(
                    limits.requestTimeout()
                            .dividedBy(PERIODIC_CHECKS_UNTIL_TIMEOUT)
                            .toMillis(),
                    this::checkRequestTimeouts);
        }
        // Guard against re-entry: rejecting a request writes a response, which calls this method again.
        if (updateBufferedBytes(connection) > 0
                && totalBufferedBytes > limits.maxBufferedBytes()
                && !isEnforcingMemoryLimit) {
            isEnforcingMemoryLimit = true;
            try {
                enforceMemoryLimit();
            } finally {
                isEnforcingMemoryLimit = false;
            }
        }
    }

    private void enforceMemoryLimit() {
        // Recount first, because no event reports that a client has read part of its responses.
        List.copyOf(bufferedBytesByConnection.keySet()).forEach(this::updateBufferedBytes);
        // Never evict the only connection that still buffers, so that a response above the limit can be delivered.
        while (totalBufferedBytes > limits.maxBufferedBytes() && bufferedBytesByConnection.size() > 1) {
            updateBufferedBytes(evictBufferedBytes(bufferedBytesByConnection.sequencedKeySet()));
        }
    }

    /** Updates the accounting of a connection's buffered bytes, and returns their number. */
    private long updateBufferedBytes(C connection) {
        long bytes = connection.isClosed() ? 0 : connection.bufferedBytes();
        if (bytes > 0 || !bufferedBytesByConnection.isEmpty()) {
            @Nullable
            Long before = bytes > 0
                    ? bufferedBytesByConnection.put(connection, bytes)
                    : bufferedBytesByConnection.remove(connection);
            totalBufferedBytes += bytes - (before == null ? 0 : before);
        }
        return bytes;
    }

    private void checkRequestTimeouts(long timer) {
        List<C> unfinished = openConnections.values().stream()
                .filter(LimitedConnection::isSubjectToRequestTimeout)
                .toList();
        unfinished.stream()
                .filter(it -> it.periodicChecksInCurrentRequestPhase++ >= PERIODIC_CHECKS_UNTIL_TIMEOUT)
                .forEach(this::closeOnTimeout);
        if (unfinished.isEmpty()) { // Stop the timer, so that an idle process does not wake up.
            isRequestTimeoutTimerRunning = false;
            vertx.cancelTimer(timer);
        }
    }

    private void checkIdleTimeouts() {
        List.copyOf(openConnections.values()).stream()
                .filter(it ->
                        !it.isProcessingRequest() && it.periodicChecksWhileIdle++ >= PERIODIC_CHECKS_UNTIL_TIMEOUT)
                .forEach(this::closeOnTimeout);
    }

    /**
     * Applies backpressure to the listening socket, so that it accepts connections no faster than the event loop
     * registers them. Vert.x accepts on another thread, so connections would otherwise pile up in memory while the
     * event loop is busy.
     */
    private static final class AcceptThrottle extends ChannelInboundHandlerAdapter {
        private static final int ACCEPT_BATCH_SIZE = 32;

        private final EventLoop serverEventLoop;
        private int acceptedCount;

        AcceptThrottle(EventLoop serverEventLoop) {
            this.serverEventLoop = serverEventLoop;
        }

        @Override
        public void channelRead(ChannelHandlerContext listener, Object connection) {
            listener.fireChannelRead(connection);
            if (++acceptedCount % ACCEPT_BATCH_SIZE == 0) {
                listener.channel().config().setAutoRead(false);
                serverEventLoop.execute(() -> listener.channel().config().setAutoRead(true));
            }
        }
    }
}
