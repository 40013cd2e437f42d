package dev.holdfast.sidecar.http.server;

import dev.holdfast.sidecar.mutex.BadRequestException;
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
import java.time.Duration;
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
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One HTTP request and its response. Use it on its event loop only, except for {@link #runOnEventLoop}. */
public final class Call {

    private static final int MAX_PID_LENGTH = 20;
    private static final Pattern MILLISECONDS_PATTERN = Pattern.compile("\\d{1,12}");

    /** The default size limit of a request body. It is many times what a normal request needs. */
    static final int MAX_BODY_BYTES = 4096;

    /**
     * The size limit of a body that lists keys or polls. It fits the longest allowed list of keys, even if every
     * character is escaped. It also fits one poll for each lock of a pod.
     */
    public static final int MAX_BATCH_BODY_BYTES = 32 * 1024;

    /**
     * The accepted media types of a request body: JSON, no type at all, and the form type that clients such as curl
     * send by default.
     */
    private static final Set<String> ACCEPTED_MEDIA_TYPES =
            Set.of("", "application/json", "application/x-www-form-urlencoded");

    private static final CharSequence JSON_MEDIA_TYPE = HttpHeaders.createOptimized("application/json");
    private static final Logger log = LoggerFactory.getLogger("http");

    private final Vertx vertx;
    private final Context context;
    private final HttpServerRequest request;
    private final Connections connectionLimiter;
    private final List<String> pathSegments;
    private final List<String> routePatternSegments;
    private final boolean expectsConnectionClose;
    private final boolean isFromHoldfastRun;
    private final boolean wasChildProcessKilled;
    private final boolean hasChildProcessFailedToStart;
    private final boolean isSingleTermRun;
    private final boolean cancelsEarlierAcquire;
    private final Optional<String> clientPid;
    private final @Nullable String waitedHeader;
    private final List<Runnable> completionHandlers = new ArrayList<>(4);
    private Optional<WorkerHeaders> workerHeaders = Optional.empty();
    private @Nullable Buffer body;
    private boolean awaitsBody;
    private boolean completed;

    /**
     * Creates a call for a request whose headers have just arrived.
     *
     * @param path the segments of the request path, still percent-encoded
     * @param routePatternSegments the segments of the matching route's pattern; those that begin with a colon are parameters
     */
    Call(
            Vertx vertx,
            HttpServerRequest request,
            Connections connectionLimiter,
            List<String> path,
            List<String> routePatternSegments) {
        this.vertx = vertx;
        this.context = vertx.getOrCreateContext();
        this.request = request;
        this.connectionLimiter = connectionLimiter;
        this.pathSegments = path;
        this.routePatternSegments = routePatternSegments;
        String supervisor = request.getHeader("Holdfast-Supervisor");
        this.isFromHoldfastRun = supervisor != null;
        this.wasChildProcessKilled = "killed".equals(supervisor);
        this.hasChildProcessFailedToStart = request.headers().contains("Holdfast-Failed");
        this.isSingleTermRun = request.headers().contains("Holdfast-Once");
        this.cancelsEarlierAcquire = request.headers().contains("Holdfast-Cancel");
        this.clientPid =
                Optional.ofNullable(request.getHeader("Holdfast-Pid")).filter(it -> it.length() <= MAX_PID_LENGTH);
        this.waitedHeader = request.getHeader("Holdfast-Waited-Ms");
        this.expectsConnectionClose = request.version() == HttpVersion.HTTP_1_0
                || request.headers().contains(HttpHeaders.CONNECTION, HttpHeaders.CLOSE, true);
        request.response()
                .endHandler(_ -> markCompleted())
                .closeHandler(_ -> markCompleted())
                .exceptionHandler(_ -> markCompleted());
    }

    public Vertx vertx() {
        return vertx;
    }

    public HttpServerRequest request() {
        return request;
    }

    /** Whether the client expects the sidecar to close the connection after the response. */
    boolean expectsConnectionClose() {
        return expectsConnectionClose;
    }

    /**
     * Whether the request comes from holdfast-run, the wrapper that runs the application as its child process. The header
     * {@code Holdfast-Supervisor} signals this.
     */
    public boolean isFromHoldfastRun() {
        return isFromHoldfastRun;
    }

    /**
     * Whether holdfast-run reports that its child process was killed with SIGKILL. Requests that the process sent to
     * other systems may then still be in flight.
     */
    public boolean wasChildProcessKilled() {
        return wasChildProcessKilled;
    }

    /** Whether the request comes from {@code holdfast-run --once}, which exits after one term. */
    public boolean isSingleTermRun() {
        return isSingleTermRun;
    }

    /**
     * Whether this request cancels the client's earlier acquire request. The header {@code Holdfast-Cancel} signals
     * this.
     */
    public boolean cancelsEarlierAcquire() {
        return cancelsEarlierAcquire;
    }

    /** The process id that a client sends with its acquire requests; empty if the header is missing or too long. */
    public Optional<String> clientPid() {
        return clientPid;
    }

    /**
     * How long the client's call has been waiting in earlier acquire requests, by the header {@code Holdfast-Waited-Ms}.
     *
     * @throws BadRequestException if the header is invalid
     */
    public Duration waitedBefore() {
        if (waitedHeader == null) {
            return Duration.ZERO;
        }
        if (!MILLISECONDS_PATTERN.matcher(waitedHeader).matches()) {
            throw new BadRequestException("Holdfast-Waited-Ms is invalid; send a number of up to 12 digits");
        }
        return Duration.ofMillis(Long.parseLong(waitedHeader));
    }

    /** Whether holdfast-run reports that the last start of its child process failed. */
    public boolean hasChildProcessFailedToStart() {
        return hasChildProcessFailedToStart;
    }

    /**
     * Parses and stores the worker headers. Call it before reading the body, because {@link Routes} clears all headers
     * by then to save memory.
     *
     * @throws BadRequestException if a worker header is invalid
     */
    void parseWorkerHeaders() {
        workerHeaders = WorkerHeaders.of(request);
    }

    /** The worker headers of the request; empty if it has no worker id. */
    public Optional<WorkerHeaders> workerHeaders() {
        return workerHeaders;
    }

    /** The id of the worker that sent the request; empty if it has none. */
    public Optional<String> workerId() {
        return workerHeaders.map(WorkerHeaders::id);
    }

    /** Names the sender for use in an error message: "this worker" or "this pod". */
    public String describeSender() {
        return workerHeaders.isPresent() ? "this worker" : "this pod";
    }

    public HttpServerResponse response() {
        return request.response();
    }

    /** The request body, or an empty buffer if there is none. It is discarded when the route's handler returns. */
    public Buffer body() {
        return body == null ? Buffer.buffer(0) : body;
    }

    /** Whether the request body is still being received, so that the handler cannot run yet. */
    boolean awaitsBody() {
        return awaitsBody;
    }

    /** The decoded query parameters. An invalid percent-encoding causes a {@link BadRequestException}. */
    public MultiMap query() {
        return BadRequestException.wrapValidation(request::params);
    }

    /** Returns the decoded value of the named path parameter. */
    public String pathParameter(String name) {
        for (int i = 0; i < routePatternSegments.size(); i++) {
            if (routePatternSegments.get(i).length() == name.length() + 1
                    && routePatternSegments.get(i).endsWith(name)) {
                return RequestDecoding.decodePathSegment(name, pathSegments.get(i));
            }
        }
        throw new IllegalStateException("no parameter " + name + " in " + request.path());
    }

    /** Whether the response has been sent, or the client has disconnected. */
    public boolean isCompleted() {
        return completed || response().ended();
    }

    /**
     * Runs the action once the whole response has been sent or the client has disconnected, or immediately if that has
     * already happened.
     */
    public void onCompletion(Runnable action) {
        assert Context.isOnEventLoopThread();
        if (completed) {
            action.run();
        } else {
            completionHandlers.add(action);
        }
    }

    private void markCompleted() {
        if (!completed) {
            completed = true;
            completionHandlers.forEach(Runnable::run);
        }
    }

    /**
     * Runs a handler, and maps its exceptions to responses: 400 for a {@link BadRequestException}, and 500 for any
     * other.
     */
    public void runHandler(Consumer<Call> action) {
        assert Context.isOnEventLoopThread();
        try {
            action.accept(this);
        } catch (BadRequestException e) {
            reject(new Problem(400, "Bad Request", String.valueOf(e.getMessage())));
        } catch (RuntimeException e) {
            handleFailure(e);
        }
    }

    /**
     * Reads the request body, and then runs {@code next}. It rejects a body that is too large, or whose media type is
     * not in {@link #ACCEPTED_MEDIA_TYPES}. Otherwise the fields of such a body would be ignored, and the request would
     * run with defaults.
     */
    void readBody(int maxBytes, Runnable next) {
        String type = mediaType(request.getHeader(HttpHeaders.CONTENT_TYPE));
        if (!ACCEPTED_MEDIA_TYPES.contains(type) && hasBody()) {
            reject(new Problem(
                    415,
                    "Unsupported Media Type",
                    "the body is of type \"" + type + "\"; send JSON, with Content-Type: application/json"));
            return;
        }
        awaitsBody = true;
        request.handler(part -> {
            if (isCompleted()) {
                return;
            }
            body = body == null ? part.copy() : body.appendBuffer(part);
            if (body.length() > maxBytes) {
                reject(new Problem(413, "Content Too Large", "a body has at most " + maxBytes + " bytes"));
            }
        });
        request.endHandler(_ -> {
            awaitsBody = false;
            if (!isCompleted()) {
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
    public boolean tryReserveWaitingCallCapacity() {
        if (!connectionLimiter.tryReserveWaitingCallCapacity(this)) {
            reject(new Problem(
                    429,
                    "Too Many Requests",
                    "at most " + connectionLimiter.maxWaitingCalls()
                            + " calls wait or stream at once; end some, or ask without waiting"));
            return false;
        }
        return true;
    }

    /** Runs the action on the event loop when the result is available, unless this call has completed by then. */
    public <T> void whenReady(CompletionStage<T> result, Consumer<T> action) {
        whenReady(result, action, _ -> {});
    }

    /**
     * Runs the action on the event loop when the result is available.
     *
     * @param onLateResult receives the result instead if this call has already completed
     */
    public <T> void whenReady(CompletionStage<T> result, Consumer<T> action, Consumer<T> onLateResult) {
        Future.fromCompletionStage(result, context)
                .onSuccess(value -> {
                    if (isCompleted()) {
                        onLateResult.accept(value);
                    } else {
                        runHandler(_ -> action.accept(value));
                    }
                })
                .onFailure(this::handleFailure);
    }

    /**
     * Runs an action on this call's event loop, unless the call has completed by then. Thread-safe.
     *
     * @return completes when the action has run or was skipped, or when it cannot run because the process is exiting
     */
    public CompletableFuture<?> runOnEventLoop(Runnable action) {
        CompletableFuture<?> done = new CompletableFuture<>();
        try {
            context.runOnContext(_ -> {
                try {
                    if (!isCompleted()) {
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
    public Future<Void> respond(int status, JsonObject json) {
        return respond(status, json.toBuffer());
    }

    public Future<Void> respond(JsonArray json) {
        return respond(200, json.toBuffer());
    }

    private Future<Void> respond(int status, Buffer json) {
        assert Context.isOnEventLoopThread();
        return response()
                .setStatusCode(status)
                .putHeader(HttpHeaders.CONTENT_TYPE, JSON_MEDIA_TYPE)
                .end(json);
    }

    public void reject(Problem problem) {
        problem.send(response());
    }

    private void handleFailure(Throwable cause) {
        if (cause instanceof CancellationException) {
            return; // The client has disconnected, which cancelled the pending operation.
        }
        log.atError().setCause(cause).addKeyValue("path", request.path()).log("a call failed");
        if (!isCompleted() && !response().headWritten()) {
            reject(new Problem(500, "Internal Server Error", "see the sidecar's log"));
        }
    }
}
