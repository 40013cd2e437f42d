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

/** The HTTP server for the application's lock API. In a pod, it listens on the loopback address only. */
public final class ApiServer {

    /** The maximum number of concurrent long polls and event streams. A typical pod needs far fewer. */
    static final int MOST_WAITING = 1000;

    /**
     * The memory limit for incomplete requests and unread responses. It fits one typical request on every connection at
     * once.
     */
    private static final int MOST_BYTES = 3 << 20;

    private static final String LOOPBACK = "127.0.0.1";
    private static final String DESCRIPTION = "openapi.yaml";

    /**
     * The paths that are served even if the pod takes no locks. They include two Dapr paths, because Dapr's SDKs block
     * the application's startup until these respond.
     */
    private static final Set<String> NOT_ABOUT_LOCKS =
            Set.of("/" + DESCRIPTION, DaprRoutes.METADATA, DaprRoutes.HEALTH);

    private final Connections connections;
    private final Routes routes;
    private final HereRoutes here;
    private final Locks locks;
    private volatile HostCheck hosts = HostCheck.POD;

    /**
     * The settings and callbacks that worker tracking needs from the rest of the sidecar.
     *
     * @param ofLeaderLocks what happens to the term of a Leader lock when its worker is gone
     * @param histories the worker history that a previous sidecar process of this pod has saved, by lock name
     * @param lacksCpu whether the sidecar is currently starved of CPU
     * @param whyUnhealthy returns why the {@code appHealth} check of the named lock fails; empty if it does not
     * @param onReport called on the event loop with the lock name and each changed report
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
     * Creates a server that does not listen yet. Create it before the elections start, so that it misses no events, and
     * after saved leases are resumed, so that it recognizes their callers. Call {@link #listen} on the same thread.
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
     * Creates the server for a pod that takes no locks. It rejects lock requests with status 503 and the given reason.
     * Clients already handle that status for a lost quorum, so the application keeps running.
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

    /** Returns the method and path pattern of every route, such as {@code GET /v1/locks/:lock}. */
    List<String> calls() {
        return routes.calls();
    }

    /**
     * Sets a listener that runs on the event loop for each request of the application, except those to status and list
     * routes. Call it before {@link #listen}.
     */
    public ApiServer onCall(Runnable observer) {
        routes.onCall(observer);
        return this;
    }

    /**
     * Runs an action once the application is known to watch a Leader lock, so that it would notice losing it. That is
     * immediately if the application has an event stream or a long poll open, and otherwise at its next request for the
     * lock. A new action replaces a pending one. The action may run on any thread, and must not block.
     */
    public void whenObserved(String lock, Runnable action) {
        Optional.ofNullable(locks.leaders().get(lock))
                .ifPresent(leader -> leader.events().whenObserved(action));
    }

    /** Returns the current number of long polls and event streams. Thread-safe. */
    int waiting() {
        return connections.waiting();
    }

    /** Listens on 127.0.0.1. Fails if the port is in use. */
    public Future<HttpServer> listen(int port) {
        return routes.listen(LOOPBACK, port);
    }

    /**
     * Listens on 127.0.0.1, and optionally also serves containers on a developer's machine. Fails if the port is in
     * use.
     *
     * @param forContainers the address at which those containers reach the sidecar, which may be 127.0.0.1; empty in a
     *     pod, where only the pod's own processes are served
     */
    public Future<HttpServer> listen(int port, Optional<InetAddress> forContainers) {
        if (forContainers.isEmpty()) {
            return listen(port);
        }
        hosts = HostCheck.MACHINE;
        InetAddress address = forContainers.get();
        Future<HttpServer> first = routes.listen(address.getHostAddress(), port);
        // The second server must start on the event loop of the first, because they share one connection limiter.
        return address.isAnyLocalAddress() || address.getHostAddress().equals(LOOPBACK)
                ? first
                : first.compose(_ -> listen(port));
    }

    /** Loads {@code openapi.yaml} from the classpath. It is not cached, because it is rarely requested. */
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
