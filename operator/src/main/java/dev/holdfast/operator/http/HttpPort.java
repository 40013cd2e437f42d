package dev.holdfast.operator.http;

import dev.holdfast.connections.ConnectionLimiter;
import dev.holdfast.connections.ConnectionLimits;
import io.vertx.core.Handler;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerRequest;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedCollection;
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
public final class HttpPort extends ConnectionLimiter<PortConnection> {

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

    private final String name;
    private final Supplier<Optional<SSLEngine>> tls;

    private HttpPort(Vertx vertx, String name, Limits limits, Supplier<Optional<SSLEngine>> tls) {
        super(vertx, new ConnectionLimits(limits.connections(), limits.bytes(), IDLE, limits.patience()));
        this.name = name;
        this.tls = tls;
    }

    /** Creates the server for probes and metrics. It does not listen yet. */
    public static HttpServer forProbes(Vertx vertx, Handler<HttpServerRequest> routes) {
        return new HttpPort(vertx, "probes", PROBES, Optional::empty)
                .server(vertx, exchange -> routes.handle(exchange.request()));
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
        return new HttpPort(vertx, name, limits, () -> Optional.of(tls.get())).server(vertx, handler);
    }

    /** Vert.x does not get the certificate, because it would report a connection only after its handshake. */
    private HttpServer server(Vertx vertx, Consumer<Exchange> handler) {
        return vertx.createHttpServer(serverOptions()).connectionHandler(this).requestHandler(request -> {
            PortConnection connection = use(request.connection());
            if (connection != null) {
                handler.accept(connection.begin(request));
            }
        });
    }

    @Override
    protected PortConnection accept(HttpConnection http) {
        return PortConnection.of(http, tls.get());
    }

    @Override
    protected void freeConnection(List<PortConnection> candidates) {
        warn("too many connections");
        givingWay(candidates, _ -> 1)
                .close(503, "more than " + limits.connections() + " connections are open; try again");
    }

    @Override
    protected PortConnection freeBytes(SequencedCollection<PortConnection> candidates) {
        warn("too many bytes under way");
        PortConnection chosen = givingWay(candidates, PortConnection::bytes);
        chosen.free(503, "requests of more than " + limits.bytes() + " bytes are under way; try again");
        return chosen;
    }

    @Override
    protected void timeOut(PortConnection connection) {
        Duration allowed = limits.requestTimeout();
        if (connection.isUnfinished()) {
            warn("a request took too long");
        }
        if (connection.isReceiving() && !connection.wasAheadWithin(allowed.dividedBy(2))) {
            connection.close(408, "send the whole request within " + allowed.toMillis() + " ms");
        } else {
            connection.close(503, "too many requests wait; try again");
        }
    }

    /** The oldest connection of the address that holds the most. */
    private static PortConnection givingWay(
            Collection<PortConnection> candidates, ToLongFunction<PortConnection> held) {
        long now = System.nanoTime();
        Map<InetAddress, Long> shares = new HashMap<>();
        for (PortConnection connection : candidates) {
            int weight = connection.age(now) > SLOW.toNanos() ? SLOW_WEIGHT : 1;
            shares.merge(connection.peer(), weight * held.applyAsLong(connection), Long::sum);
        }
        InetAddress greediest =
                Collections.max(shares.entrySet(), Map.Entry.comparingByValue()).getKey();
        return candidates.stream()
                .filter(connection -> connection.peer().equals(greediest))
                .max(Comparator.comparingLong(connection -> connection.age(now)))
                .orElseThrow();
    }

    private void warn(String reason) {
        if (!open().isEmpty() && mayWarn()) {
            log.atWarn()
                    .addKeyValue("port", name)
                    .addKeyValue("reason", reason)
                    .addKeyValue("busiestPeer", givingWay(open(), _ -> 1).peer().getHostAddress())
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
}
