package dev.holdfast.sidecar.http;

import dev.holdfast.contract.ProbePaths;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.http.locks.ElectionEventDispatcher;
import dev.holdfast.sidecar.http.server.Call;
import dev.holdfast.sidecar.http.server.Connections;
import dev.holdfast.sidecar.http.server.Routes;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Serves the kubelet's probes and the metrics. The whole network can reach this port, so a request to it must never
 * make this pod lose a lease.
 */
public final class HealthServer {

    /** The connection limit of the health port. It is many times what the kubelet and Prometheus need. */
    private static final int MAX_CONNECTIONS = 500;

    /**
     * The maximum number of startup probe requests that are held open at once. The kubelet sends only one at a time.
     * The limit keeps other clients from occupying all connections.
     */
    private static final int MAX_WAITING_STARTUP_PROBES = 10;

    /** The memory limit for incomplete requests and unread responses. */
    private static final int MAX_BUFFERED_BYTES = 1 << 20;

    /** How long a startup probe may be held open. It is shorter than the kubelet's timeout for that probe. */
    private static final Duration STARTUP_PROBE_WAIT_TIMEOUT = Duration.ofSeconds(25);

    private final List<ElectionEventDispatcher> locksRequiredForStart;
    private Supplier<Optional<String>> startupFailureReason = Optional::empty;
    private Supplier<Optional<String>> livenessFailureReason = Optional::empty;
    private final Routes routes;
    private Optional<StopOnLossGuard> stopOnLossGuard = Optional.empty();

    /**
     * Creates a server that does not listen yet. Create it before the elections start, so that it misses no events.
     *
     * @param locksRequiredForStart the locks that this pod must hold before its application may start
     * @param metrics returns the current metrics in the Prometheus text format
     */
    public HealthServer(Vertx vertx, List<InternalElection> locksRequiredForStart, Supplier<String> metrics) {
        this.locksRequiredForStart =
                locksRequiredForStart.stream().map(ElectionEventDispatcher::new).toList();
        Connections connections = new Connections(
                vertx, new Connections.Limits(MAX_CONNECTIONS, MAX_WAITING_STARTUP_PROBES, MAX_BUFFERED_BYTES));
        // The probes do not check whether Redis is reachable, apart from a limited wait at startup. A Redis outage is
        // no reason to restart the sidecar or to block a rollout.
        this.routes = new Routes(vertx, connections, _ -> Optional.empty())
                .disableKeepAlive()
                .get(ProbePaths.LIVE, call -> respondToProbe(call, livenessFailureReason.get()))
                .get(ProbePaths.STARTUP, this::handleStartupProbe)
                .get(
                        "/metrics",
                        call -> call.response()
                                .putHeader(HttpHeaders.CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")
                                .end(metrics.get()));
    }

    /**
     * Sets additional checks for the liveness and startup probes. A probe fails while its supplier returns a reason.
     * Call it before {@link #listen}.
     */
    public HealthServer withProbeChecks(Supplier<Optional<String>> liveness, Supplier<Optional<String>> startup) {
        livenessFailureReason = liveness;
        startupFailureReason = startup;
        return this;
    }

    /**
     * Enables {@code holdfast.dev/on-lost: Stop}, under which the kubelet stops the application when its pod loses a
     * lock. The guard then decides whether the application may start, and whether its liveness probe, which this server
     * serves, passes. Call it before {@link #listen}.
     */
    public HealthServer withStopOnLossGuard(StopOnLossGuard guard) {
        stopOnLossGuard = Optional.of(guard);
        routes.get(
                ProbePaths.HELD,
                call -> guard.checkLiveness()
                        .ifPresentOrElse(
                                refusal -> call.response()
                                        .setStatusCode(refusal.isFinal() ? 410 : 503)
                                        .end(refusal.reason() + '\n'),
                                () -> call.response().end("ok\n")));
        return this;
    }

    /**
     * Handles the startup probe, which passes when the application may start. With {@code ?wait}, the request is held
     * open until then. Without this long poll, the kubelet's polling would delay the start by up to a second.
     */
    private void handleStartupProbe(Call call) {
        Optional<String> why = startupFailureReason.get();
        if (why.isPresent()) {
            respondToProbe(call, why);
        } else if (mayApplicationStart() || !call.query().contains("wait")) {
            respondToStartupProbe(call);
        } else if (call.tryReserveWaitingCallCapacity()) {
            ElectionEventDispatcher.longPoll(
                    call, locksRequiredForStart, this::mayApplicationStart, STARTUP_PROBE_WAIT_TIMEOUT, () -> {
                        stopOnLossGuard.ifPresent(StopOnLossGuard::handOverLeasesShorterThanStopTimeout);
                        respondToStartupProbe(call);
                    });
        }
    }

    private static void respondToProbe(Call call, Optional<String> refusal) {
        call.response().setStatusCode(refusal.isPresent() ? 503 : 200).end(refusal.orElse("ok") + '\n');
    }

    private boolean mayApplicationStart() {
        return stopOnLossGuard.map(StopOnLossGuard::mayContainersStart).orElse(true)
                && locksRequiredForStart.stream()
                        .allMatch(lock -> lock.election().leadership() instanceof Leadership.Leading leading
                                && !leading.handingOver());
    }

    private void respondToStartupProbe(Call call) {
        boolean mayStart = mayApplicationStart()
                && stopOnLossGuard
                        .map(StopOnLossGuard::tryGrantValidityForContainerStart)
                        .orElse(true);
        // The application starts now and relies on its locks. So guarantee them for the rest of their current validity,
        // which makes any hand-over wait that long.
        if (mayStart) {
            locksRequiredForStart.forEach(lock -> lock.election().promise());
        }
        call.response()
                .setStatusCode(mayStart ? 200 : 503)
                .end(mayStart ? "ok\n" : "this pod does not hold all its locks yet\n");
    }

    /**
     * Serves the sidecar's {@code preStop} hook, and runs the listener for each request to it. Anyone on the network
     * can send that request, so the listener must not take it as proof that the pod is terminating. Call it before
     * {@link #listen}.
     */
    public HealthServer onPreStopHook(Runnable observer) {
        routes.get(ProbePaths.ENDING, call -> {
            observer.run();
            call.response().end("ok\n");
        });
        return this;
    }

    /**
     * Exposes the route {@code /v1/locks/:lock/here} on the health port, so that load balancers can check whether this
     * cluster holds a lock. Call it before {@link #listen}.
     */
    public HealthServer exposeClusterHolderRoute(ApiServer api) {
        api.clusterHolderRoutes().registerHealthPortRoutes(routes);
        return this;
    }

    /** Listens on this address. Fails if the port is in use. */
    public Future<HttpServer> listen(String address, int port) {
        return routes.listen(address, port);
    }
}
