package dev.holdfast.sidecar.http;

import dev.holdfast.contract.ProbePaths;
import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Leadership;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Serves the kubelet's probes and the metrics. The whole network can reach this port, so no request to it may harm a
 * healthy lease.
 */
public final class HealthServer {

    /** The connection limit of the health port. It is many times what the kubelet and Prometheus need. */
    private static final int MOST_CONNECTIONS = 500;

    /**
     * The maximum number of concurrent long polls. The kubelet sends one startup probe at a time, so this limit is for
     * other clients: each waiting request occupies a connection.
     */
    private static final int MOST_WAITING = 10;

    /** The memory limit for incomplete requests and unread responses. */
    private static final int MOST_BYTES = 1 << 20;

    /** How long a startup probe may be held open. It is shorter than the kubelet's timeout for that probe. */
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(25);

    private final List<LockEvents> awaited;
    private Supplier<Optional<String>> obstacle = Optional::empty;
    private Supplier<Optional<String>> whyRestart = Optional::empty;
    private final Routes routes;
    private Optional<WorkGuard> guard = Optional.empty();

    /**
     * Creates a server that does not listen yet. Create it before the elections start, so that it misses no events.
     *
     * @param awaited the locks that this pod must hold before its application may start
     * @param metrics returns the current metrics in the Prometheus text format
     */
    public HealthServer(Vertx vertx, List<Election> awaited, Supplier<String> metrics) {
        this.awaited = awaited.stream().map(LockEvents::new).toList();
        Connections connections =
                new Connections(vertx, new Connections.Limits(MOST_CONNECTIONS, MOST_WAITING, MOST_BYTES));
        // Unreachable Redis nodes never fail a probe for long, because they are no reason to restart the sidecar or to
        // block a rollout.
        this.routes = new Routes(vertx, connections, _ -> Optional.empty())
                .oneCallEach()
                .get(ProbePaths.LIVE, call -> answer(call, whyRestart.get()))
                .get(ProbePaths.STARTUP, this::start)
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
    public HealthServer failWhile(Supplier<Optional<String>> liveness, Supplier<Optional<String>> startup) {
        whyRestart = liveness;
        obstacle = startup;
        return this;
    }

    /**
     * Lets the guard decide whether the application may start and keep running, and serves the application's liveness
     * probe from it. Call it before {@link #listen}.
     */
    public HealthServer guard(WorkGuard work) {
        guard = Optional.of(work);
        routes.get(
                ProbePaths.HELD,
                call -> work.probe()
                        .ifPresentOrElse(
                                refusal -> call.response()
                                        .setStatusCode(refusal.isFinal() ? 410 : 503)
                                        .end(refusal.reason() + '\n'),
                                () -> call.response().end("ok\n")));
        return this;
    }

    /**
     * Handles the startup probe, which passes when the application may start. With {@code ?wait}, the request is held
     * open until then. Without that, the kubelet's polling would delay the start by up to a second.
     */
    private void start(Call call) {
        Optional<String> why = obstacle.get();
        if (why.isPresent()) {
            answer(call, why);
        } else if (mayStart() || !call.query().contains("wait")) {
            answerStart(call);
        } else if (call.mayWait()) {
            LockEvents.await(call, awaited, this::mayStart, LONGEST_WAIT, () -> {
                guard.ifPresent(WorkGuard::giveBackShortLeases);
                answerStart(call);
            });
        }
    }

    private static void answer(Call call, Optional<String> refusal) {
        call.response().setStatusCode(refusal.isPresent() ? 503 : 200).end(refusal.orElse("ok") + '\n');
    }

    private boolean mayStart() {
        return guard.map(WorkGuard::mayStart).orElse(true)
                && awaited.stream()
                        .allMatch(lock -> lock.election().leadership() instanceof Leadership.Leading leading
                                && !leading.handingOver());
    }

    private void answerStart(Call call) {
        boolean may = mayStart() && guard.map(WorkGuard::start).orElse(true);
        if (may) { // Grant validity, because the application starts now and relies on its locks.
            awaited.forEach(lock -> lock.election().promise());
        }
        call.response().setStatusCode(may ? 200 : 503).end(may ? "ok\n" : "this pod does not hold all its locks yet\n");
    }

    /**
     * Serves the sidecar's {@code preStop} hook, and runs the listener for each request to it. Anyone on the network
     * can send that request, so the listener must not trust it. Call it before {@link #listen}.
     */
    public HealthServer onEnding(Runnable observer) {
        routes.get(ProbePaths.ENDING, call -> {
            observer.run();
            call.response().end("ok\n");
        });
        return this;
    }

    /**
     * Exposes the API server's {@code /here} route on the health port, so that load balancers can check whether this
     * cluster holds a lock. Call it before {@link #listen}.
     */
    public HealthServer serveHere(ApiServer api) {
        api.here().addToPublic(routes);
        return this;
    }

    /** Listens on this address. Fails if the port is in use. */
    public Future<HttpServer> listen(String address, int port) {
        return routes.listen(address, port);
    }
}
