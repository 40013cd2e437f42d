package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.mutex.Leases;
import dev.holdfast.sidecar.mutex.Mutex;
import dev.holdfast.sidecar.workers.WorkerReport;
import dev.holdfast.sidecar.workers.Workers;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerRequest;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Function;

/** The API for the application, in a pod on loopback only. */
public final class ApiServer {

    /** How many calls may wait or stream at once. One pod needs far fewer. */
    static final int MOST_WAITING = 1000;

    /** For unfinished requests and unread answers. A usual request on each connection at once fits. */
    private static final int MOST_BYTES = 3 << 20;

    private static final String LOOPBACK = "127.0.0.1";
    private static final String DESCRIPTION = "openapi.yaml";

    /** Dapr's SDKs do not let the application start before its two paths answer. */
    private static final Set<String> NOT_ABOUT_LOCKS =
            Set.of("/" + DESCRIPTION, DaprRoutes.METADATA, DaprRoutes.HEALTH);

    private final Connections connections;
    private final Routes routes;
    private final HereRoutes here;
    private final Locks locks;
    private volatile HostCheck hosts = HostCheck.POD;

    /**
     * What workers need from the rest of the sidecar.
     *
     * @param ofLeaderLocks what becomes of the term of a Leader lock when its worker has gone
     * @param histories what an earlier sidecar of this pod has saved, by the name of the lock
     * @param whyUnhealthy the failure of {@code appHealth}, by the name of the lock
     * @param onReport receives the name of a lock and each change, on the event loop
     */
    public record WorkerSettings(
            Workers.Kind ofLeaderLocks,
            Map<String, WorkerReport.History> histories,
            BooleanSupplier lacksCpu,
            Function<String, Optional<String>> whyUnhealthy,
            BiConsumer<String, WorkerReport> onReport) {
        static final WorkerSettings DEFAULT =
                new WorkerSettings(Workers.Kind.LEADER, Map.of(), () -> false, _ -> Optional.empty(), (_, _) -> {});
    }

    /**
     * Creates a server that does not listen yet. Call it before the elections start, or the server misses events.
     * Call it after the leases are resumed, or it does not recognize their callers. Call {@link #listen} on the same thread.
     *
     * @param pod this pod's name
     */
    public ApiServer(
            Vertx vertx,
            String pod,
            List<Election> elections,
            List<Mutex> mutexes,
            List<Shards> sharded,
            Leases leases,
            WorkerSettings workers) {
        this(
                vertx,
                pod,
                Locks.of(vertx, elections, mutexes, sharded, workers),
                elections,
                leases,
                MOST_WAITING,
                _ -> Optional.empty());
    }

    ApiServer(
            Vertx vertx,
            String pod,
            List<Election> elections,
            List<Mutex> mutexes,
            List<Shards> sharded,
            Leases leases,
            int mostWaiting) {
        this(
                vertx,
                pod,
                Locks.of(vertx, elections, mutexes, sharded, WorkerSettings.DEFAULT),
                elections,
                leases,
                mostWaiting,
                _ -> Optional.empty());
    }

    private ApiServer(
            Vertx vertx,
            String pod,
            Locks locks,
            List<Election> elections,
            Leases leases,
            int mostWaiting,
            Function<HttpServerRequest, Optional<Problem>> guard) {
        this.connections = new Connections(vertx, new Connections.Limits(2 * MOST_WAITING, mostWaiting, MOST_BYTES));
        this.routes =
                new Routes(vertx, connections, request -> hosts.refusal(request).or(() -> guard.apply(request)));
        new LeaderRoutes(locks).addTo(routes);
        new ProcessRoutes(locks).addTo(routes);
        this.locks = locks;
        this.here = new HereRoutes(locks);
        here.addTo(routes);
        MutexRoutes keys = new MutexRoutes(locks);
        keys.addTo(routes);
        new LeaseRoutes(leases).addTo(routes);
        DaprRoutes dapr = new DaprRoutes(pod, locks);
        dapr.addTo(routes);
        leases.grants().forEach(keys::resume);
        leases.held().forEach(dapr::resume);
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
                Locks.of(vertx, List.of(), List.of(), List.of(), WorkerSettings.DEFAULT),
                List.of(),
                leases,
                MOST_WAITING,
                request -> NOT_ABOUT_LOCKS.contains(String.valueOf(request.path())) ? Optional.empty() : unavailable);
    }

    HereRoutes here() {
        return here;
    }

    /** All routes, such as {@code GET /v1/locks/:lock}. */
    List<String> calls() {
        return routes.calls();
    }

    /** Runs this for each call of the application, on the event loop. Call it before {@link #listen}. */
    public ApiServer onCall(Runnable observer) {
        routes.onCall(observer);
        return this;
    }

    /**
     * Runs an action as soon as the application shows that it would notice the loss of a Leader lock: now if it follows the events, or else
     * at its next request about the lock. A later action replaces one that still waits. It runs on any thread, and must not block.
     */
    public void whenObserved(String lock, Runnable action) {
        Optional.ofNullable(locks.leaders().get(lock))
                .ifPresent(leader -> leader.events().whenObserved(action));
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
     * Listens on 127.0.0.1, and also admits the containers of a developer's machine. Fails if the port is in use.
     *
     * @param forContainers another address to listen on, or 127.0.0.1; empty in a pod, which admits only its own programs
     */
    public Future<HttpServer> listen(int port, Optional<InetAddress> forContainers) {
        if (forContainers.isEmpty()) {
            return listen(port);
        }
        hosts = HostCheck.MACHINE;
        InetAddress address = forContainers.get();
        Future<HttpServer> first = routes.listen(address.getHostAddress(), port);
        // The second server starts on the event loop of the first, because both use the same connections.
        return address.isAnyLocalAddress() || address.getHostAddress().equals(LOOPBACK)
                ? first
                : first.compose(_ -> listen(port));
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
