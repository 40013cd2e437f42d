package dev.holdfast.operator.http;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoop;
import io.vertx.core.Context;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.impl.HttpServerConnection;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import javax.net.ssl.SSLEngine;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An HTTP/1.1 server whose connections are bounded in number, bytes and time. All its state belongs to its event loop.
 *
 * <p>When room is short, the address that holds the most gives way, with its oldest connection. So a prompt caller gets
 * through, however many connections another one leaves unfinished.
 */
public final class HttpPort {

    private static final Logger log = LoggerFactory.getLogger(HttpPort.class);

    private static final Limits PROBES = new Limits(128, 4L << 20, Duration.ofSeconds(5));

    /** Longer than clients keep idle connections, so that this side does not close one just as a request is sent. */
    private static final Duration IDLE = Duration.ofMinutes(5);

    /**
     * What has not moved on for this long counts {@link #SLOW_WEIGHT} times. Otherwise a few addresses with slow
     * requests could each hold less than the API server with one large review.
     */
    private static final Duration SLOW = Duration.ofSeconds(1);

    private static final int SLOW_WEIGHT = 4;
    private static final Duration LOOK_EVERY = Duration.ofMillis(500);
    private static final Duration WARN_EVERY = Duration.ofMinutes(1);

    private final Vertx vertx;
    private final String name;
    private final Limits limits;
    private final Map<HttpConnection, PortConnection> open = new LinkedHashMap<>();
    private boolean looking;
    private boolean makingRoom;
    private long quietUntil = System.nanoTime();

    private HttpPort(Vertx vertx, String name, Limits limits) {
        this.vertx = vertx;
        this.name = name;
        this.limits = limits;
    }

    /** Creates the server for probes and metrics. It does not listen yet. */
    public static HttpServer forProbes(Vertx vertx, Handler<HttpServerRequest> routes) {
        return new HttpPort(vertx, "probes", PROBES)
                .server(Optional::empty, exchange -> routes.handle(exchange.request()));
    }

    /**
     * Creates an HTTPS server that does not listen yet.
     *
     * @param name for the log
     * @param tls returns a server's engine for each new connection
     * @param handler receives each request when its headers are complete, on the event loop
     */
    public static HttpServer withTls(
            Vertx vertx, String name, Limits limits, Supplier<SSLEngine> tls, Consumer<Exchange> handler) {
        return new HttpPort(vertx, name, limits).server(() -> Optional.of(tls.get()), handler);
    }

    /** Vert.x does not get the certificate, because it would report a connection only after its handshake. */
    private HttpServer server(Supplier<Optional<SSLEngine>> tls, Consumer<Exchange> handler) {
        HttpServerOptions options = new HttpServerOptions()
                // With HTTP/2, one connection could carry many requests, and would count only after its first bytes.
                .setHttp2ClearTextEnabled(false)
                .setPerFrameWebSocketCompressionSupported(false)
                .setPerMessageWebSocketCompressionSupported(false)
                .setHandle100ContinueAutomatically(true);
        return vertx.createHttpServer(options)
                .connectionHandler(connection -> accept(connection, tls.get()))
                .requestHandler(request -> {
                    PortConnection connection = open.get(request.connection());
                    if (connection != null) {
                        handler.accept(connection.begin(request));
                    }
                });
    }

    private void accept(HttpConnection accepted, Optional<SSLEngine> tls) {
        assert Context.isOnEventLoopThread();
        Channel channel =
                ((HttpServerConnection) accepted).channelHandlerContext().channel();
        if (channel.parent().pipeline().get(Pace.class) == null) {
            channel.parent().pipeline().addFirst(new Pace(channel.eventLoop()));
        }
        open.put(accepted, PortConnection.on(channel, tls, this::makeRoom, () -> open.remove(accepted)));
        if (open.size() > limits.connections()) {
            warn("too many connections");
            // At least the new connection can give way.
            givingWay(connection -> connection.isWorkedOn() ? 0 : 1)
                    .close(503, "more than " + limits.connections() + " connections are open; try again");
        }
        if (!looking) {
            looking = true;
            vertx.setPeriodic(LOOK_EVERY.toMillis(), this::closeLate);
        }
    }

    /** Call it when a connection keeps more bytes than before. */
    private void makeRoom() {
        assert Context.isOnEventLoopThread();
        if (makingRoom) {
            return; // A refusal is an answer, and so comes here again.
        }
        makingRoom = true;
        try {
            while (open.values().stream().mapToLong(PortConnection::bytes).sum() > limits.bytes()) {
                warn("too many bytes under way");
                givingWay(PortConnection::bytes)
                        .free(503, "requests of more than " + limits.bytes() + " bytes are under way; try again");
            }
        } finally {
            makingRoom = false;
        }
    }

    /** The oldest connection of the address that holds the most. At least one connection must hold something. */
    private PortConnection givingWay(ToLongFunction<PortConnection> held) {
        long now = System.nanoTime();
        Map<InetAddress, Long> shares = new HashMap<>();
        for (PortConnection connection : open.values()) {
            int weight = connection.age(now) > SLOW.toNanos() ? SLOW_WEIGHT : 1;
            shares.merge(connection.peer(), weight * held.applyAsLong(connection), Long::sum);
        }
        InetAddress greediest =
                Collections.max(shares.entrySet(), Map.Entry.comparingByValue()).getKey();
        return open.values().stream()
                .filter(connection -> connection.peer().equals(greediest) && held.applyAsLong(connection) > 0)
                .max(Comparator.comparingLong(connection -> connection.age(now)))
                .orElseThrow();
    }

    private void closeLate(long timer) {
        long now = System.nanoTime();
        for (PortConnection connection : List.copyOf(open.values())) {
            Duration allowed = connection.isIdle() ? IDLE : limits.patience();
            if (connection.isWorkedOn() || connection.age(now) <= allowed.toNanos()) {
                continue;
            }
            if (!connection.isIdle()) {
                warn("a request took too long");
            }
            if (connection.isReceiving() && !connection.wasAheadWithin(allowed.dividedBy(2), now)) {
                connection.close(408, "send the whole request within " + allowed.toMillis() + " ms");
            } else {
                connection.close(503, "too many requests wait; try again");
            }
        }
        if (open.isEmpty()) {
            looking = false;
            vertx.cancelTimer(timer);
        }
    }

    private void warn(String reason) {
        long now = System.nanoTime();
        if (now - quietUntil >= 0 && !open.isEmpty()) {
            quietUntil = now + WARN_EVERY.toNanos();
            log.atWarn()
                    .addKeyValue("port", name)
                    .addKeyValue("reason", reason)
                    .addKeyValue("busiestPeer", givingWay(_ -> 1).peer().getHostAddress())
                    .log("requests are refused; this is logged at most once a minute");
        }
    }

    /**
     * What all callers of a port may hold together.
     *
     * @param connections including those in their TLS handshake
     * @param bytes of bodies that are not worked on yet, and of answers that their callers have not read
     * @param patience for each of these: a handshake, a whole request, its wait for its turn, and reading its answer
     */
    public record Limits(int connections, long bytes, Duration patience) {}

    /**
     * Accepts connections no faster than the event loop counts them. Vert.x accepts on another thread, so they would
     * pile up in memory while the event loop is busy.
     */
    private static final class Pace extends ChannelInboundHandlerAdapter {
        private static final int AT_A_TIME = 32;

        private final EventLoop counting;
        private int accepted;

        Pace(EventLoop counting) {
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
