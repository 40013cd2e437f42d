package dev.holdfast.sidecar.http;

import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.http.keys.DaprRoutes;
import dev.holdfast.sidecar.http.keys.LeaseRoutes;
import dev.holdfast.sidecar.http.keys.MutexRoutes;
import dev.holdfast.sidecar.http.leader.ClusterHolderRoutes;
import dev.holdfast.sidecar.http.leader.LeaderElectorRoutes;
import dev.holdfast.sidecar.http.leader.LeaderRoutes;
import dev.holdfast.sidecar.http.leader.ProcessRoutes;
import dev.holdfast.sidecar.http.locks.Locks;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import dev.holdfast.sidecar.http.server.Connections;
import dev.holdfast.sidecar.http.server.HostHeaderPolicy;
import dev.holdfast.sidecar.http.server.Problem;
import dev.holdfast.sidecar.http.server.Routes;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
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
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** The HTTP server for the application's lock API. In a pod, it listens on the loopback address only. */
public final class ApiServer {

    /** The maximum number of concurrent long polls and event streams. A typical pod needs far fewer. */
    static final int MAX_WAITING_CALLS = 1000;

    /**
     * The memory limit for incomplete requests and unread responses. It fits one typical request on every connection at
     * once.
     */
    private static final int MAX_BUFFERED_BYTES = 3 << 20;

    private static final String LOOPBACK = "127.0.0.1";
    private static final String OPENAPI_RESOURCE = "openapi.yaml";

    /**
     * The paths that are served even if the pod uses no locks. They include two Dapr paths, because Dapr's SDKs block
     * the application's startup until these respond.
     */
    private static final Set<String> LOCK_INDEPENDENT_PATHS =
            Set.of("/" + OPENAPI_RESOURCE, DaprRoutes.METADATA_PATH, DaprRoutes.HEALTH_PATH);

    private final Connections connectionLimiter;
    private final Routes routes;
    private final ClusterHolderRoutes clusterHolderRoutes;
    private volatile HostHeaderPolicy hostHeaderPolicy = HostHeaderPolicy.POD;

    /**
     * Creates a server that does not listen yet. Create it before the elections start, so that it misses no events.
     * Create it after the leases of a previous sidecar process are resumed, so that it knows their request ids and Dapr
     * owners. Call {@link #listen} on the same thread.
     *
     * @param pod this pod's name
     */
    public ApiServer(
            Vertx vertx,
            String pod,
            List<InternalElection> elections,
            List<Mutex> mutexes,
            List<Shards> sharded,
            KeyLeaseRegistry keyLeaseRegistry,
            WorkerSettings workers) {
        this(
                vertx,
                pod,
                Locks.of(vertx, elections, mutexes, sharded, workers),
                elections,
                keyLeaseRegistry,
                MAX_WAITING_CALLS,
                _ -> Optional.empty());
    }

    ApiServer(
            Vertx vertx,
            String pod,
            List<InternalElection> elections,
            List<Mutex> mutexes,
            List<Shards> sharded,
            KeyLeaseRegistry keyLeaseRegistry,
            int maxWaitingCalls) {
        this(
                vertx,
                pod,
                Locks.of(vertx, elections, mutexes, sharded, WorkerSettings.DEFAULT),
                elections,
                keyLeaseRegistry,
                maxWaitingCalls,
                _ -> Optional.empty());
    }

    private ApiServer(
            Vertx vertx,
            String pod,
            Locks locks,
            List<InternalElection> elections,
            KeyLeaseRegistry keyLeaseRegistry,
            int maxWaitingCalls,
            Function<HttpServerRequest, Optional<Problem>> requestFilter) {
        this.connectionLimiter = new Connections(
                vertx, new Connections.Limits(2 * MAX_WAITING_CALLS, maxWaitingCalls, MAX_BUFFERED_BYTES));
        this.routes = new Routes(
                vertx,
                connectionLimiter,
                request -> hostHeaderPolicy.checkRequest(request).or(() -> requestFilter.apply(request)));
        new LeaderRoutes(locks).registerRoutes(routes);
        new ProcessRoutes(locks).registerRoutes(routes);
        this.clusterHolderRoutes = new ClusterHolderRoutes(locks);
        clusterHolderRoutes.registerRoutes(routes);
        MutexRoutes keys = new MutexRoutes(locks);
        keys.registerRoutes(routes);
        new LeaseRoutes(keyLeaseRegistry, locks.mutexesByName().values()).registerRoutes(routes);
        DaprRoutes dapr = new DaprRoutes(pod, locks);
        dapr.registerRoutes(routes);
        keyLeaseRegistry.grants().forEach(keys::registerResumedLease);
        keyLeaseRegistry.heldLeases().forEach(dapr::registerResumedLease);
        new LeaderElectorRoutes(elections.stream()
                        .findFirst()
                        .map(first -> locks.leaderLocksByName().get(first.lock())))
                .registerRoutes(routes);
        routes.get(
                "/" + OPENAPI_RESOURCE,
                call -> call.response()
                        .putHeader(HttpHeaders.CONTENT_TYPE, "application/yaml")
                        .end(loadOpenApiSpec()));
    }

    /**
     * Creates the server for a pod that uses no locks. It rejects lock requests with status 503 and the given reason.
     * Clients already handle that status for a lost quorum, so the application keeps running.
     */
    public static ApiServer withoutLocks(Vertx vertx, String pod, KeyLeaseRegistry keyLeaseRegistry, String reason) {
        Optional<Problem> unavailable = Optional.of(Problem.unavailable(reason));
        return new ApiServer(
                vertx,
                pod,
                Locks.of(vertx, List.of(), List.of(), List.of(), WorkerSettings.DEFAULT),
                List.of(),
                keyLeaseRegistry,
                MAX_WAITING_CALLS,
                request -> LOCK_INDEPENDENT_PATHS.contains(String.valueOf(request.path()))
                        ? Optional.empty()
                        : unavailable);
    }

    ClusterHolderRoutes clusterHolderRoutes() {
        return clusterHolderRoutes;
    }

    /** Returns the method and path pattern of every route, such as {@code GET /v1/locks/:lock}. */
    List<String> routeSignatures() {
        return routes.routeSignatures();
    }

    /**
     * Sets a listener that runs on the event loop for each request of the application, except those to status and list
     * routes. Call it before {@link #listen}.
     */
    public ApiServer onApplicationRequest(Runnable observer) {
        routes.onApplicationRequest(observer);
        return this;
    }

    /** Returns the current number of long polls and event streams. Thread-safe. */
    int waitingCallCount() {
        return connectionLimiter.waitingCallCount();
    }

    /** Listens on 127.0.0.1. Fails if the port is in use. */
    public Future<HttpServer> listen(int port) {
        return routes.listen(LOOPBACK, port);
    }

    /**
     * Listens on 127.0.0.1, and optionally also serves containers on a developer's machine. Fails if the port is in
     * use.
     *
     * @param containerAddress the address at which those containers reach the sidecar, which may be 127.0.0.1; empty in a
     *     pod, where only the pod's own processes are served
     */
    public Future<HttpServer> listen(int port, Optional<InetAddress> containerAddress) {
        if (containerAddress.isEmpty()) {
            return listen(port);
        }
        hostHeaderPolicy = HostHeaderPolicy.DEVELOPER_MACHINE;
        InetAddress address = containerAddress.get();
        Future<HttpServer> first = routes.listen(address.getHostAddress(), port);
        // The second server must start on the event loop of the first, because they share one connection limiter.
        return address.isAnyLocalAddress() || address.getHostAddress().equals(LOOPBACK)
                ? first
                : first.compose(_ -> listen(port));
    }

    /** Loads {@code openapi.yaml} from the classpath. It is not cached, because it is rarely requested. */
    private static Buffer loadOpenApiSpec() {
        try (InputStream resource = ApiServer.class.getResourceAsStream(OPENAPI_RESOURCE)) {
            if (resource == null) {
                throw new IllegalStateException(OPENAPI_RESOURCE + " is not built in");
            }
            return Buffer.buffer(resource.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
