package dev.holdfast.sidecar.http;

import dev.holdfast.sidecar.request.BadRequestException;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.MultiMap;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One HTTP call, and its answer. Use it on its event loop only, except {@link #onEventLoop}. */
final class Call {

    private static final int LONGEST_PID = 20;

    /** In bytes. This is many times what any call needs. */
    static final int LARGEST_BODY = 4096;

    /** In bytes. This fits the longest list of keys, even if each character is escaped, and the polls of all locks of a pod. */
    static final int LARGEST_BODY_WITH_KEYS = 32 * 1024;

    /** JSON, and the defaults of clients that do not set a type, such as curl. */
    private static final Set<String> BODY_TYPES = Set.of("", "application/json", "application/x-www-form-urlencoded");

    private static final CharSequence JSON = HttpHeaders.createOptimized("application/json");
    private static final Logger log = LoggerFactory.getLogger("http");

    private final Vertx vertx;
    private final Context context;
    private final HttpServerRequest request;
    private final Connections connections;
    private final List<String> path;
    private final List<String> names;
    private final boolean endsConnection;
    private final boolean isFromSupervisor;
    private final boolean reportsKill;
    private final boolean reportsFailedStart;
    private final boolean runsOnce;
    private final boolean cancels;
    private final Optional<String> pid;
    private final List<Runnable> atEnd = new ArrayList<>(4);
    private Optional<WorkerHeaders> worker = Optional.empty();
    private @Nullable Buffer body;
    private boolean awaitsBody;
    private boolean over;

    /**
     * Creates a call that has just begun.
     *
     * @param path the segments of its path, as the caller sent them
     * @param names the segments of its route; those with a colon are parameters
     */
    Call(Vertx vertx, HttpServerRequest request, Connections connections, List<String> path, List<String> names) {
        this.vertx = vertx;
        this.context = vertx.getOrCreateContext();
        this.request = request;
        this.connections = connections;
        this.path = path;
        this.names = names;
        String supervisor = request.getHeader("Holdfast-Supervisor");
        this.isFromSupervisor = supervisor != null;
        this.reportsKill = "killed".equals(supervisor);
        this.reportsFailedStart = request.headers().contains("Holdfast-Failed");
        this.runsOnce = request.headers().contains("Holdfast-Once");
        this.cancels = request.headers().contains("Holdfast-Cancel");
        this.pid = Optional.ofNullable(request.getHeader("Holdfast-Pid")).filter(it -> it.length() <= LONGEST_PID);
        this.endsConnection = request.version() == HttpVersion.HTTP_1_0
                || request.headers().contains(HttpHeaders.CONNECTION, HttpHeaders.CLOSE, true);
        request.response().endHandler(_ -> end()).closeHandler(_ -> end()).exceptionHandler(_ -> end());
    }

    Vertx vertx() {
        return vertx;
    }

    HttpServerRequest request() {
        return request;
    }

    /** Whether the caller expects this side to close the connection after the answer. */
    boolean endsConnection() {
        return endsConnection;
    }

    /** Whether the caller is holdfast-run. It says so in a header, because older sidecars refuse unknown fields. */
    boolean isFromSupervisor() {
        return isFromSupervisor;
    }

    /** Whether holdfast-run's program has ended with SIGKILL, so that its requests may still be running. */
    boolean reportsKill() {
        return reportsKill;
    }

    /** Whether the caller is a holdfast-run that ends after one term. */
    boolean runsOnce() {
        return runsOnce;
    }

    /** Whether a client cancels its earlier request for keys. An older sidecar reads it as a request without a wait. */
    boolean cancels() {
        return cancels;
    }

    /** The process of a client that requests keys. */
    Optional<String> pid() {
        return pid;
    }

    /** Whether the program of holdfast-run has failed at its last start. */
    boolean reportsFailedStart() {
        return reportsFailedStart;
    }

    /** Reads the worker's headers, which are dropped before a body arrives. Throws as {@link WorkerHeaders#of}. */
    void identify() {
        worker = WorkerHeaders.of(request);
    }

    /** Empty for a request without an id. */
    Optional<WorkerHeaders> worker() {
        return worker;
    }

    /** Empty for a request without an id. */
    Optional<String> workerId() {
        return worker.map(WorkerHeaders::id);
    }

    /** For whom the request speaks, in a message. */
    String sender() {
        return worker.isPresent() ? "this worker" : "this pod";
    }

    HttpServerResponse response() {
        return request.response();
    }

    /** The body; empty if there is none. It is dropped when the route's action returns. */
    Buffer body() {
        return body == null ? Buffer.buffer(0) : body;
    }

    /** Whether it cannot run yet, because its body is not complete. */
    boolean awaitsBody() {
        return awaitsBody;
    }

    /** The parameters of the query, decoded. Netty refuses an invalid percent-encoding. */
    MultiMap query() {
        return BadRequestException.ifRefused(request::params);
    }

    /** A parameter of the path, decoded. */
    String parameter(String name) {
        for (int i = 0; i < names.size(); i++) {
            if (names.get(i).length() == name.length() + 1 && names.get(i).endsWith(name)) {
                return Decoding.segment(name, path.get(i));
            }
        }
        throw new IllegalStateException("no parameter " + name + " in " + request.path());
    }

    /** Whether it has been answered, or its caller has hung up. */
    boolean isOver() {
        return over || response().ended();
    }

    /** Runs the action when the whole answer has been sent, or the caller has hung up. */
    void atEnd(Runnable action) {
        assert Context.isOnEventLoopThread();
        if (over) {
            action.run();
        } else {
            atEnd.add(action);
        }
    }

    private void end() {
        if (!over) {
            over = true;
            atEnd.forEach(Runnable::run);
        }
    }

    /** Runs an action. Responds with status 400 if the action refuses the request, and with 500 if it has a bug. */
    void run(Consumer<Call> action) {
        assert Context.isOnEventLoopThread();
        try {
            action.accept(this);
        } catch (BadRequestException e) {
            refuse(new Problem(400, "Bad Request", String.valueOf(e.getMessage())));
        } catch (RuntimeException e) {
            fail(e);
        }
    }

    /**
     * Reads the body, and refuses all types but {@link #BODY_TYPES}. Otherwise this server would ignore their fields
     * and run the call with defaults.
     */
    void readBody(int largest, Runnable next) {
        String type = mediaType(request.getHeader(HttpHeaders.CONTENT_TYPE));
        if (!BODY_TYPES.contains(type) && hasBody()) {
            refuse(new Problem(
                    415,
                    "Unsupported Media Type",
                    "the body is of type \"" + type + "\"; send JSON, with Content-Type: application/json"));
            return;
        }
        awaitsBody = true;
        request.handler(part -> {
            if (isOver()) {
                return;
            }
            body = body == null ? part.copy() : body.appendBuffer(part);
            if (body.length() > largest) {
                refuse(new Problem(413, "Content Too Large", "a body has at most " + largest + " bytes"));
            }
        });
        request.endHandler(_ -> {
            awaitsBody = false;
            if (!isOver()) {
                next.run();
            }
            body = null;
        });
    }

    private static String mediaType(@Nullable String header) {
        return header == null ? "" : header.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
    }

    private boolean hasBody() {
        String length = request.getHeader(HttpHeaders.CONTENT_LENGTH);
        return request.headers().contains(HttpHeaders.TRANSFER_ENCODING)
                || (length != null && !length.strip().equals("0"));
    }

    /**
     * Counts this call as waiting or streaming until it is over. If there are too many such calls, refuses this one and
     * returns false.
     */
    boolean mayWait() {
        if (!connections.mayWait(this)) {
            refuse(new Problem(
                    429,
                    "Too Many Requests",
                    "at most " + connections.mostWaiting()
                            + " calls wait or stream at once; end some, or ask without waiting"));
            return false;
        }
        return true;
    }

    /** Runs an action with the result, unless this call is over by then. */
    <T> void when(CompletionStage<T> result, Consumer<T> action) {
        when(result, action, _ -> {});
    }

    /** @param tooLate receives the result if this call is over by then */
    <T> void when(CompletionStage<T> result, Consumer<T> action, Consumer<T> tooLate) {
        Future.fromCompletionStage(result, context)
                .onSuccess(known -> {
                    if (isOver()) {
                        tooLate.accept(known);
                    } else {
                        run(_ -> action.accept(known));
                    }
                })
                .onFailure(this::fail);
    }

    /**
     * Runs an action on this call's event loop, unless the call is over by then. Thread-safe.
     *
     * @return completes when the action has run or was skipped, or when it cannot run because the process ends
     */
    CompletableFuture<?> onEventLoop(Runnable action) {
        CompletableFuture<?> done = new CompletableFuture<>();
        try {
            context.runOnContext(_ -> {
                try {
                    if (!isOver()) {
                        action.run();
                    }
                } finally {
                    done.complete(null);
                }
            });
        } catch (RejectedExecutionException _) {
            done.complete(null);
        }
        return done;
    }

    /** Answers with JSON; the future fails if the caller has hung up. */
    Future<Void> answer(int status, JsonObject json) {
        return answer(status, json.toBuffer());
    }

    Future<Void> answer(JsonArray json) {
        return answer(200, json.toBuffer());
    }

    private Future<Void> answer(int status, Buffer json) {
        assert Context.isOnEventLoopThread();
        return response()
                .setStatusCode(status)
                .putHeader(HttpHeaders.CONTENT_TYPE, JSON)
                .end(json);
    }

    void refuse(Problem problem) {
        problem.send(response());
    }

    private void fail(Throwable bug) {
        if (bug instanceof CancellationException) {
            return; // The caller has hung up, which cancelled what it waited for.
        }
        log.atError().setCause(bug).addKeyValue("path", request.path()).log("a call failed");
        if (!isOver() && !response().headWritten()) {
            refuse(new Problem(500, "Internal Server Error", "see the sidecar's log"));
        }
    }
}
