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

/** One HTTP request and its response. Use it on its event loop only, except for {@link #onEventLoop}. */
final class Call {

    private static final int LONGEST_PID = 20;

    /** The default size limit of a request body. It is many times what a normal request needs. */
    static final int LARGEST_BODY = 4096;

    /**
     * The size limit of a body that lists keys or polls. It fits the longest allowed list of keys even if every
     * character is escaped, and the polls for all locks of a pod.
     */
    static final int LARGEST_BODY_WITH_KEYS = 32 * 1024;

    /**
     * The accepted media types of a request body: JSON, and the defaults of clients such as curl when no type is set.
     */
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
     * Creates a call for a request whose headers have just arrived.
     *
     * @param path the segments of the request path, still percent-encoded
     * @param names the segments of the matching route's pattern; those that begin with a colon are parameters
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

    /** Whether the client expects the sidecar to close the connection after the response. */
    boolean endsConnection() {
        return endsConnection;
    }

    /**
     * Whether the request comes from holdfast-run. A header signals this, because older sidecars reject unknown body
     * fields.
     */
    boolean isFromSupervisor() {
        return isFromSupervisor;
    }

    /**
     * Whether holdfast-run reports that its child process was killed with SIGKILL, so that requests of that process may
     * still be in flight.
     */
    boolean reportsKill() {
        return reportsKill;
    }

    /** Whether the request comes from {@code holdfast-run --once}, which exits after one term. */
    boolean runsOnce() {
        return runsOnce;
    }

    /**
     * Whether this request cancels the client's earlier acquire request. An older sidecar ignores the header, and
     * treats it as an acquire request that does not wait.
     */
    boolean cancels() {
        return cancels;
    }

    /** The process id that a client sends with its acquire requests; empty if the header is missing or too long. */
    Optional<String> pid() {
        return pid;
    }

    /** Whether holdfast-run reports that the last start of its child process failed. */
    boolean reportsFailedStart() {
        return reportsFailedStart;
    }

    /**
     * Parses and stores the worker headers. This must happen early, because all headers are cleared before the body
     * arrives.
     *
     * @throws BadRequestException if a worker header is invalid
     */
    void identify() {
        worker = WorkerHeaders.of(request);
    }

    /** The worker headers of the request; empty if it has no worker id. */
    Optional<WorkerHeaders> worker() {
        return worker;
    }

    /** The id of the worker that sent the request; empty if it has none. */
    Optional<String> workerId() {
        return worker.map(WorkerHeaders::id);
    }

    /** Names the sender for use in an error message: "this worker" or "this pod". */
    String sender() {
        return worker.isPresent() ? "this worker" : "this pod";
    }

    HttpServerResponse response() {
        return request.response();
    }

    /** The request body, or an empty buffer if there is none. It is discarded when the route's handler returns. */
    Buffer body() {
        return body == null ? Buffer.buffer(0) : body;
    }

    /** Whether the request body is still being received, so that the handler cannot run yet. */
    boolean awaitsBody() {
        return awaitsBody;
    }

    /** The decoded query parameters. An invalid percent-encoding causes a {@link BadRequestException}. */
    MultiMap query() {
        return BadRequestException.ifRefused(request::params);
    }

    /** Returns the decoded value of the named path parameter. */
    String parameter(String name) {
        for (int i = 0; i < names.size(); i++) {
            if (names.get(i).length() == name.length() + 1 && names.get(i).endsWith(name)) {
                return Decoding.segment(name, path.get(i));
            }
        }
        throw new IllegalStateException("no parameter " + name + " in " + request.path());
    }

    /** Whether the response has been sent, or the client has disconnected. */
    boolean isOver() {
        return over || response().ended();
    }

    /**
     * Runs the action once the whole response has been sent or the client has disconnected, or immediately if that has
     * already happened.
     */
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

    /**
     * Runs a handler, and maps its exceptions to responses: 400 for a {@link BadRequestException}, and 500 for any
     * other.
     */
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
     * Reads the request body, and then runs {@code next}. It rejects a body that is too large, or whose media type is
     * not in {@link #BODY_TYPES}. The fields of such a type would be ignored, and the request would run with defaults.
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
     * Reserves capacity for this call as a long poll or event stream, until it completes. If the limit is reached,
     * responds with status 429 and returns false.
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

    /** Runs the action on the event loop when the result is available, unless this call has completed by then. */
    <T> void when(CompletionStage<T> result, Consumer<T> action) {
        when(result, action, _ -> {});
    }

    /**
     * Runs the action on the event loop when the result is available.
     *
     * @param tooLate receives the result instead if this call has already completed
     */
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
     * Runs an action on this call's event loop, unless the call has completed by then. Thread-safe.
     *
     * @return completes when the action has run or was skipped, or when it cannot run because the process is exiting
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

    /** Sends a JSON response. The future fails if the client has disconnected. */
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
            return; // The client has disconnected, which cancelled the pending operation.
        }
        log.atError().setCause(bug).addKeyValue("path", request.path()).log("a call failed");
        if (!isOver() && !response().headWritten()) {
            refuse(new Problem(500, "Internal Server Error", "see the sidecar's log"));
        }
    }
}
