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

/** Serves probes and metrics. No call harms a good lease, because the whole network can call it. */
public final class HealthServer {

    /** This is many times what a kubelet and Prometheus need. */
    private static final int MOST_CONNECTIONS = 500;

    /**
     * A kubelet sends one startup probe at a time. The limit is for other callers, because each waiting call keeps its
     * connection.
     */
    private static final int MOST_WAITING = 10;

    /** For unfinished requests and unread answers. */
    private static final int MOST_BYTES = 1 << 20;

    /** Shorter than the timeout of the kubelet's startup probe. */
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(25);

    private final List<LockEvents> awaited;
    private Supplier<Optional<String>> obstacle = Optional::empty;
    private Supplier<Optional<String>> whyRestart = Optional::empty;
    private final Routes routes;
    private Optional<WorkGuard> guard = Optional.empty();

    /**
     * Creates a server that does not listen yet. Call it before the elections start, or the server misses events.
     *
     * @param awaited the locks that this pod must hold before its application may start
     * @param metrics returns the current metrics in the Prometheus text format
     */
    public HealthServer(Vertx vertx, List<Election> awaited, Supplier<String> metrics) {
        this.awaited = awaited.stream().map(LockEvents::new).toList();
        Connections connections =
                new Connections(vertx, new Connections.Limits(MOST_CONNECTIONS, MOST_WAITING, MOST_BYTES));
        // Unreachable nodes fail no probe for long, because they are no reason for a restart or to stop a rollout.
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

    /** Fails the liveness probe and the startup probe, each while there is a reason. Call it before {@link #listen}. */
    public HealthServer failWhile(Supplier<Optional<String>> liveness, Supplier<Optional<String>> startup) {
        whyRestart = liveness;
        obstacle = startup;
        return this;
    }

    /** Lets the guard decide whether the application may start and go on. Call it before {@link #listen}. */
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
     * Answers whether the application may start. With {@code ?wait}, the answer comes as soon as it may. Otherwise a
     * kubelet that polls every second would start it up to a second late.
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
        if (may) { // The application starts after this answer, and relies on its locks.
            awaited.forEach(lock -> lock.election().promise());
        }
        call.response().setStatusCode(may ? 200 : 503).end(may ? "ok\n" : "this pod does not hold all its locks yet\n");
    }

    /** Serves the sidecar's {@code preStop} hook. The observer must not trust the call. Call it before {@link #listen}. */
    public HealthServer onEnding(Runnable observer) {
        routes.get(ProbePaths.ENDING, call -> {
            observer.run();
            call.response().end("ok\n");
        });
        return this;
    }

    /** Tells load balancers whether this cluster holds a lock of that server. Call it before {@link #listen}. */
    public HealthServer serveHere(ApiServer api) {
        api.here().addToPublic(routes);
        return this;
    }

    /** Listens on this address. Fails if the port is in use. */
    public Future<HttpServer> listen(String address, int port) {
        return routes.listen(address, port);
    }
}
