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
 * Enforces the {@link ConnectionLimits} of one HTTP server. It never closes a busy connection. Set it as the server's
 * connection handler, and use it on the server's event loop only.
 *
 * @param <C> the server's connection type
 */
public abstract class ConnectionLimiter<C extends LimitedConnection> implements Handler<HttpConnection> {

    /**
     * The number of periodic checks after which a timeout expires. Timeouts count checks instead of elapsed time, so
     * that a pause of this process does not count against its clients.
     */
    private static final int CHECKS = 12;

    private static final Duration WARN_EVERY = Duration.ofMinutes(1);

    protected final ConnectionLimits limits;

    private final Vertx vertx;

    /** The open connections, least recently used first. */
    private final Map<HttpConnection, C> open = new LinkedHashMap<>(16, 0.75f, true);

    /** The buffered bytes of each connection that has any, in the order in which they began buffering. */
    private final SequencedMap<C, Long> keeping = new LinkedHashMap<>();

    private long keptBytes;
    private boolean checksIdle;
    private boolean checksUnfinished;
    private boolean freesBytes;
    private long quietUntil = System.nanoTime();

    protected ConnectionLimiter(Vertx vertx, ConnectionLimits limits) {
        this.vertx = vertx;
        this.limits = limits;
    }

    /** Returns the server options that the limiter requires. */
    public static HttpServerOptions serverOptions() {
        return new HttpServerOptions()
                .setHandle100ContinueAutomatically(true)
                // Disable HTTP/2: one connection could carry many requests, and would be counted only after its first
                // bytes.
                .setHttp2ClearTextEnabled(false)
                // The server has no WebSockets, but every request would pass through their compression handlers.
                .setPerFrameWebSocketCompressionSupported(false)
                .setPerMessageWebSocketCompressionSupported(false);
    }

    /** Wraps a new connection, from which nothing has been read yet. */
    protected abstract C accept(HttpConnection http);

    /**
     * Closes one of the candidates, because the connection limit is exceeded. None of them is busy, and the least
     * recently used one comes first.
     */
    protected abstract void freeConnection(List<C> candidates);

    /**
     * Frees the buffered bytes of one of the candidates, because the memory limit is exceeded, and returns that
     * candidate. The one that has been buffering for longest comes first.
     */
    protected abstract C freeBytes(SequencedCollection<C> candidates);

    /** Closes a connection that has reached the idle timeout or the request timeout. */
    protected abstract void timeOut(C connection);

    /** Looks up a connection, and marks it as the most recently used. Returns null if it has just been closed. */
    protected final @Nullable C use(HttpConnection http) {
        return open.get(http);
    }

    protected final Collection<C> open() {
        return open.values();
    }

    /**
     * Rate-limits warnings: returns true at most once a minute, so that a flood of connections does not fill the log.
     */
    protected final boolean mayWarn() {
        long now = System.nanoTime();
        if (now - quietUntil < 0) {
            return false;
        }
        quietUntil = now + WARN_EVERY.toNanos();
        return true;
    }

    @Override
    public final void handle(HttpConnection http) {
        assert Context.isOnEventLoopThread();
        C connection = accept(http);
        open.put(http, connection);
        connection.attach(() -> onChange(connection));
        if (!checksIdle) {
            checksIdle = true;
            vertx.setPeriodic(limits.idleTimeout().dividedBy(CHECKS).toMillis(), _ -> checkIdle());
        }
        Channel listener = connection.channel().parent();
        if (listener.pipeline().get(AcceptPace.class) == null) {
            listener.pipeline().addFirst(new AcceptPace(connection.channel().eventLoop()));
        }
        onChange(connection);
        if (open.size() > limits.connections()) {
            // The list is never empty, because the new connection is not busy.
            freeConnection(open.values().stream().filter(it -> !it.isBusy()).toList());
        }
    }

    private void onChange(C connection) {
        assert Context.isOnEventLoopThread();
        if (connection.isDropped()) {
            open.remove(connection.http());
        } else if (!checksUnfinished && connection.isUnfinished()) {
            checksUnfinished = true;
            vertx.setPeriodic(limits.requestTimeout().dividedBy(CHECKS).toMillis(), this::checkUnfinished);
        }
        // Guard against re-entry: rejecting a request writes a response, which calls this method again.
        if (count(connection) > 0 && keptBytes > limits.bytes() && !freesBytes) {
            freesBytes = true;
            try {
                keepWithinBytes();
            } finally {
                freesBytes = false;
            }
        }
    }

    private void keepWithinBytes() {
        // Recount first, because no event reports that a client has read part of its responses.
        List.copyOf(keeping.keySet()).forEach(this::count);
        // Never evict the last connection, so that a response of any size can be delivered.
        while (keptBytes > limits.bytes() && keeping.size() > 1) {
            count(freeBytes(keeping.sequencedKeySet()));
        }
    }

    /** Updates the accounting of a connection's buffered bytes, and returns their number. */
    private long count(C connection) {
        long bytes = connection.isDropped() ? 0 : connection.bytes();
        if (bytes > 0 || !keeping.isEmpty()) {
            @Nullable Long before = bytes > 0 ? keeping.put(connection, bytes) : keeping.remove(connection);
            keptBytes += bytes - (before == null ? 0 : before);
        }
        return bytes;
    }

    private void checkUnfinished(long timer) {
        List<C> unfinished =
                open.values().stream().filter(LimitedConnection::isUnfinished).toList();
        unfinished.stream().filter(it -> it.unfinishedChecks++ >= CHECKS).forEach(this::timeOut);
        if (unfinished.isEmpty()) { // Stop the timer, so that an idle process does not wake up.
            checksUnfinished = false;
            vertx.cancelTimer(timer);
        }
    }

    private void checkIdle() {
        List.copyOf(open.values()).stream()
                .filter(it -> !it.isBusy() && it.idleChecks++ >= CHECKS)
                .forEach(this::timeOut);
    }

    /**
     * Applies backpressure to the listening socket, so that it accepts connections no faster than the event loop
     * registers them. Vert.x accepts on another thread, so connections would otherwise pile up in memory while the
     * event loop is busy.
     */
    private static final class AcceptPace extends ChannelInboundHandlerAdapter {
        private static final int AT_A_TIME = 32;

        private final EventLoop counting;
        private int accepted;

        AcceptPace(EventLoop counting) {
            this.counting = counting;
        }

        @Override
        public void channelRead(ChannelHandlerContext listener, Object connection) {
            listener.fireChannelRead(connection);
            if (++accepted % AT_A_TIME == 0) {
                listener.channel().config().setAutoRead(false);
                counting.execute(() -> listener.channel().config().setAutoRead(true));
            }
        }
    }
}
