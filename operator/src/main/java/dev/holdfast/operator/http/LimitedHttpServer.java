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
 * An HTTP/1.1 server that limits the number, memory and duration of its connections. All its state is confined to its
 * event loop.
 *
 * <p>When a limit is reached, the server finds the client IP address that uses the most of that resource. It evicts
 * that client's connection that has been in the same phase (receiving, awaiting the response, or idle) for the longest.
 * So a fast client gets through, however many requests another client leaves unfinished.
 */
public final class LimitedHttpServer extends ConnectionLimiter<ClientConnection> {

    private static final Logger log = LoggerFactory.getLogger(LimitedHttpServer.class);

    private static final Limits PROBE_SERVER_LIMITS = new Limits(128, 4L << 20, Duration.ofSeconds(5));

    /**
     * Idle timeout of a connection. It is longer than clients keep idle connections, so that the server does not close
     * one just as a request is sent.
     */
    private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(5);

    /**
     * After this long without progress, a connection's usage is multiplied by {@link #SLOW_CONNECTION_EVICTION_WEIGHT} when the
     * server chooses one to close. Otherwise a few slow clients could each use less memory than one large
     * AdmissionReview, and the API server's connection would be closed instead of theirs.
     */
    private static final Duration SLOW_CONNECTION_THRESHOLD = Duration.ofSeconds(1);

    private static final int SLOW_CONNECTION_EVICTION_WEIGHT = 4;

    private final String name;
    private final Supplier<Optional<SSLEngine>> tlsEngineFactory;

    private LimitedHttpServer(Vertx vertx, String name, Limits limits, Supplier<Optional<SSLEngine>> tlsEngineFactory) {
        super(
                vertx,
                new ConnectionLimits(
                        limits.maxConnections(),
                        limits.maxBufferedBytes(),
                        IDLE_TIMEOUT,
                        limits.requestPhaseTimeout()));
        this.name = name;
        this.tlsEngineFactory = tlsEngineFactory;
    }

    /** Creates the server for probes and metrics. It does not listen yet. */
    public static HttpServer forProbes(Vertx vertx, Handler<HttpServerRequest> routes) {
        return new LimitedHttpServer(vertx, "probes", PROBE_SERVER_LIMITS, Optional::empty)
                .createServer(vertx, exchange -> routes.handle(exchange.request()));
    }

    /**
     * Creates an HTTPS server that does not listen yet.
     *
     * @param name the server's name in the log
     * @param tlsEngineFactory creates the server-side TLS engine for each new connection
     * @param handler receives each request when its headers are complete, on the event loop
     */
    public static HttpServer withTls(
            Vertx vertx, String name, Limits limits, Supplier<SSLEngine> tlsEngineFactory, Consumer<Exchange> handler) {
        return new LimitedHttpServer(vertx, name, limits, () -> Optional.of(tlsEngineFactory.get()))
                .createServer(vertx, handler);
    }

    /**
     * Creates the Vert.x server. TLS is added to each connection instead of being configured in Vert.x, which would
     * report a connection only after its handshake.
     */
    private HttpServer createServer(Vertx vertx, Consumer<Exchange> handler) {
        return vertx.createHttpServer(serverOptions()).connectionHandler(this).requestHandler(request -> {
            ClientConnection connection = findAndMarkRecentlyUsed(request.connection());
            if (connection != null) {
                handler.accept(connection.beginExchange(request));
            }
        });
    }

    @Override
    protected ClientConnection wrapConnection(HttpConnection http) {
        return ClientConnection.of(http, tlsEngineFactory.get());
    }

    @Override
    protected void evictConnection(List<ClientConnection> candidates) {
        logRefusalAtMostOncePerMinute("too many connections");
        chooseConnectionToEvict(candidates, _ -> 1)
                .close(503, "more than " + limits.maxConnections() + " connections are open; try again");
    }

    @Override
    protected ClientConnection evictBufferedBytes(SequencedCollection<ClientConnection> candidates) {
        logRefusalAtMostOncePerMinute("too many bytes under way");
        ClientConnection chosen = chooseConnectionToEvict(candidates, ClientConnection::bufferedBytes);
        chosen.freeBufferedBytes(
                503, "requests of more than " + limits.maxBufferedBytes() + " bytes are under way; try again");
        return chosen;
    }

    @Override
    protected void closeOnTimeout(ClientConnection connection) {
        Duration allowed = limits.requestTimeout();
        if (connection.isSubjectToRequestTimeout()) {
            logRefusalAtMostOncePerMinute("a request took too long");
        }
        if (connection.isReceivingHandshakeOrRequest() && !connection.hadReadBacklogWithin(allowed.dividedBy(2))) {
            connection.close(408, "send the whole request within " + allowed.toMillis() + " ms");
        } else {
            connection.close(503, "too many requests wait; try again");
        }
    }

    /**
     * Chooses the connection to close when a limit is reached. Sums {@code usage} per client IP address, with slow
     * connections multiplied by {@link #SLOW_CONNECTION_EVICTION_WEIGHT}. Of the address with the highest sum, returns
     * the connection that has gone longest without starting or finishing a request phase (receiving, awaiting the
     * response, idle).
     */
    private static ClientConnection chooseConnectionToEvict(
            Collection<ClientConnection> candidates, ToLongFunction<ClientConnection> usage) {
        long now = System.nanoTime();
        Map<InetAddress, Long> usageByPeer = new HashMap<>();
        for (ClientConnection connection : candidates) {
            int weight = connection.nanosInRequestPhase(now) > SLOW_CONNECTION_THRESHOLD.toNanos()
                    ? SLOW_CONNECTION_EVICTION_WEIGHT
                    : 1;
            usageByPeer.merge(connection.peer(), weight * usage.applyAsLong(connection), Long::sum);
        }
        InetAddress heaviestPeer = Collections.max(usageByPeer.entrySet(), Map.Entry.comparingByValue())
                .getKey();
        return candidates.stream()
                .filter(connection -> connection.peer().equals(heaviestPeer))
                .max(Comparator.comparingLong(connection -> connection.nanosInRequestPhase(now)))
                .orElseThrow();
    }

    private void logRefusalAtMostOncePerMinute(String reason) {
        if (!openConnections().isEmpty() && tryAcquireWarningPermit()) {
            log.atWarn()
                    .addKeyValue("port", name)
                    .addKeyValue("reason", reason)
                    .addKeyValue(
                            "busiestPeer",
                            chooseConnectionToEvict(openConnections(), _ -> 1)
                                    .peer()
                                    .getHostAddress())
                    .log("requests are refused; this is logged at most once a minute");
        }
    }

    /**
     * The resource limits that all clients of a server share.
     *
     * @param maxConnections the maximum number of connections, including those in their TLS handshake
     * @param maxBufferedBytes the maximum total size of request bodies that are not being processed yet, and of responses that
     *     their clients have not read
     * @param requestPhaseTimeout the timeout for each of these steps: the handshake, receiving a request, its wait in the queue,
     *     and the client's read of the response
     */
    public record Limits(int maxConnections, long maxBufferedBytes, Duration requestPhaseTimeout) {}
}
