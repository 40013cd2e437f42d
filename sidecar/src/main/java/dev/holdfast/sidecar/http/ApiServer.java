package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.Leases;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerRequest;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The API for the application, on loopback only. */
public final class ApiServer {

    /** How many calls may wait or stream at once. One pod needs far fewer. */
    static final int MOST_WAITING = 1000;

    /** For unfinished requests and unread answers. A usual request on each connection at once fits. */
    private static final int MOST_BYTES = 3 << 20;

    private static final String LOOPBACK = "127.0.0.1";
    private static final Set<String> LOCAL = Set.of("localhost", LOOPBACK, "::1", "[::1]");
    private static final String DESCRIPTION = "openapi.yaml";

    /** Dapr's SDKs do not let the application start before its two paths answer. */
    private static final Set<String> NOT_ABOUT_LOCKS =
            Set.of("/" + DESCRIPTION, DaprRoutes.METADATA, DaprRoutes.HEALTH);

    private final Connections connections;
    private final Routes routes;

    /**
     * Creates a server that does not listen yet. Call it before the elections start, or the server misses events.
     * Call it after the keys are resumed, or it does not recognize their callers.
     *
     * @param pod this pod's name
     */
    public ApiServer(Vertx vertx, String pod, List<Election> elections, List<Mutex> mutexes, Leases leases) {
        this(vertx, pod, elections, mutexes, leases, MOST_WAITING);
    }

    ApiServer(Vertx vertx, String pod, List<Election> elections, List<Mutex> mutexes, Leases leases, int mostWaiting) {
        this(vertx, pod, elections, mutexes, leases, mostWaiting, ApiServer::refusal);
    }

    private ApiServer(
            Vertx vertx,
            String pod,
            List<Election> elections,
            List<Mutex> mutexes,
            Leases leases,
            int mostWaiting,
            Function<HttpServerRequest, Optional<Problem>> guard) {
        this.connections = new Connections(vertx, new Connections.Limits(2 * MOST_WAITING, mostWaiting, MOST_BYTES));
        this.routes = new Routes(vertx, connections, guard);
        Locks locks = Locks.of(elections, mutexes);
        new LeaderRoutes(locks).addTo(routes);
        MutexRoutes keys = new MutexRoutes(locks);
        keys.addTo(routes);
        new LeaseRoutes(leases).addTo(routes);
        DaprRoutes dapr = new DaprRoutes(pod, locks);
        dapr.addTo(routes);
        for (KeyLease resumed : leases.held()) {
            keys.resume(resumed);
            dapr.resume(resumed);
        }
        new ElectorRoutes(elections.stream()
                        .findFirst()
                        .map(first -> locks.leaders().get(first.lock())))
                .addTo(routes);
        routes.get(
                "/" + DESCRIPTION,
                call -> call.response()
                        .putHeader(HttpHeaders.CONTENT_TYPE, "application/yaml")
                        .end(description()));
    }

    /**
     * Creates the server of a pod that takes no lock. It answers calls about locks with status 503 and the reason.
     * Clients know that status from a lost quorum, so the application keeps running.
     */
    public static ApiServer withoutLocks(Vertx vertx, String pod, Leases leases, String reason) {
        Optional<Problem> unavailable = Optional.of(Problem.unavailable(reason));
        return new ApiServer(
                vertx,
                pod,
                List.of(),
                List.of(),
                leases,
                MOST_WAITING,
                request -> refusal(request)
                        .or(() -> NOT_ABOUT_LOCKS.contains(String.valueOf(request.path()))
                                ? Optional.empty()
                                : unavailable));
    }

    /** All routes, such as {@code GET /v1/locks/:lock}. */
    List<String> calls() {
        return routes.calls();
    }

    /** Runs this for each call, on the event loop. Call it before {@link #listen}. */
    public ApiServer onCall(Runnable observer) {
        routes.onCall(observer);
        return this;
    }

    /** How many calls wait or stream now. Thread-safe. */
    int waiting() {
        return connections.waiting();
    }

    /** Listens on 127.0.0.1. Fails if the port is in use. */
    public Future<HttpServer> listen(int port) {
        return routes.listen(LOOPBACK, port);
    }

    /**
     * Admits only programs in this pod. A browser may send requests for a foreign page. With DNS rebinding,
     * {@code Host} contains the page's own name. Otherwise {@code Origin} contains it, or {@code Sec-Fetch-Site} is
     * {@code cross-site}.
     */
    private static Optional<Problem> refusal(HttpServerRequest request) {
        String host = request.authority() == null ? "" : request.authority().host();
        String origin = request.getHeader(HttpHeaders.ORIGIN);
        if (!LOCAL.contains(host)) {
            return forbidden("Host is \"" + host + "\"");
        }
        if (origin != null) {
            return isLocal(origin) ? Optional.empty() : forbidden("Origin is \"" + origin + "\"");
        }
        return "cross-site".equals(request.getHeader("Sec-Fetch-Site"))
                ? forbidden("Sec-Fetch-Site is \"cross-site\"")
                : Optional.empty();
    }

    private static Optional<Problem> forbidden(String reason) {
        return Optional.of(new Problem(403, "Forbidden", reason + "; use localhost or 127.0.0.1"));
    }

    private static boolean isLocal(String origin) {
        try {
            @Nullable String host = URI.create(origin).getHost();
            return host != null && LOCAL.contains(host);
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    /** Reads the file for each call, because calls are rare and it need not stay in memory. */
    private static Buffer description() {
        try (InputStream resource = ApiServer.class.getResourceAsStream(DESCRIPTION)) {
            if (resource == null) {
                throw new IllegalStateException(DESCRIPTION + " is not built in");
            }
            return Buffer.buffer(resource.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
