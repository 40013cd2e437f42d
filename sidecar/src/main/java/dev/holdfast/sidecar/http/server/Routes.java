package dev.holdfast.sidecar.http.server;

import dev.holdfast.connections.ConnectionLimiter;
import dev.holdfast.sidecar.mutex.BadRequestException;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServer;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.HttpServerRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * A minimal HTTP router for one server. If a handler throws a {@link BadRequestException}, the response has status 400
 * and the exception's message. Use it on the server's event loop only.
 *
 * <p>The router of Vert.x is not used, because its regular expressions took a quarter of the event loop's time.
 */
public final class Routes {

    private static final int SEND_BUFFER_BYTES = 16 * 1024;

    private final Vertx vertx;
    private final Connections connectionLimiter;
    private final Function<HttpServerRequest, Optional<Problem>> requestFilter;
    private final List<Route> routes = new ArrayList<>();
    private boolean isKeepAliveEnabled = true;
    private Runnable applicationRequestListener = () -> {};

    /**
     * Creates a router without routes.
     *
     * @param requestFilter checks each request, and returns the error response if it must be rejected
     */
    public Routes(
            Vertx vertx, Connections connectionLimiter, Function<HttpServerRequest, Optional<Problem>> requestFilter) {
        this.vertx = vertx;
        this.connectionLimiter = connectionLimiter;
        this.requestFilter = requestFilter;
    }

    /**
     * Registers a GET route.
     *
     * @param path a pattern such as {@code /v1/locks/:lock}, whose parameters the handler reads with
     *     {@link Call#pathParameter}
     */
    public Routes get(String path, Consumer<Call> handler) {
        return add(HttpMethod.GET, path, handler);
    }

    /**
     * Registers a GET route for a list or status that people and monitoring tools read. Its requests do not count as
     * activity of the application. Unlike other routes, it does not match with a trailing slash, because
     * {@code /v1/leases/} is a request for a lease with an empty id.
     */
    public Routes getForMonitoring(String path, Consumer<Call> handler) {
        routes.add(new Route(HttpMethod.GET, path, segments(path), handler, true));
        return this;
    }

    public Routes delete(String path, Consumer<Call> handler) {
        return add(HttpMethod.DELETE, path, handler);
    }

    /** Registers a POST route, whose handler runs once the body has been read. */
    public Routes post(String path, Consumer<Call> handler) {
        return post(path, Call.MAX_BODY_BYTES, handler);
    }

    public Routes post(String path, int maxBodyBytes, Consumer<Call> handler) {
        return add(HttpMethod.POST, path, call -> call.readBody(maxBodyBytes, () -> call.runHandler(handler)));
    }

    /** Disables HTTP keep-alive, so that each connection is closed after its first response. */
    public Routes disableKeepAlive() {
        isKeepAliveEnabled = false;
        return this;
    }

    /**
     * Sets a listener that runs on the event loop for each request, except those to a route that was registered with
     * {@link #getForMonitoring}.
     */
    public void onApplicationRequest(Runnable observer) {
        applicationRequestListener = observer;
    }

    private Routes add(HttpMethod method, String path, Consumer<Call> handler) {
        routes.add(new Route(method, path, segments(path), handler, false));
        return this;
    }

    /** Returns the method and path pattern of every route, such as {@code GET /v1/locks/:lock}. */
    public List<String> routeSignatures() {
        return routes.stream().map(route -> route.method() + " " + route.path()).toList();
    }

    /** Listens on this address. Fails if the port is in use. */
    public Future<HttpServer> listen(String address, int port) {
        HttpServerOptions options = ConnectionLimiter.serverOptions()
                // Strict thread mode is safe, because only the event loop writes to connections. Without it, each
                // connection would allocate a 4 KiB queue for writes from other threads.
                .setStrictThreadMode(true)
                // A small send buffer keeps the kernel from queueing many events for a slow client, which would then
                // read outdated ones.
                .setSendBufferSize(SEND_BUFFER_BYTES);
        return vertx.createHttpServer(options)
                .requestHandler(this::handleRequest)
                .invalidRequestHandler(Routes::rejectMalformedRequest)
                .connectionHandler(connectionLimiter)
                .listen(port, address);
    }

    private void handleRequest(HttpServerRequest request) {
        assert Context.isOnEventLoopThread();
        String requestPath = Objects.requireNonNullElse(request.path(), "");
        List<String> path = segments(requestPath);
        List<Route> matching = new ArrayList<>(2);
        for (Route route : routes) {
            if (route.matches(path) && !(route.isForMonitoring() && requestPath.endsWith("/"))) {
                matching.add(route);
            }
        }
        if (matching.isEmpty() || !matching.getFirst().isForMonitoring()) {
            applicationRequestListener.run();
        }
        // Do not store the segments of an unmatched path in the call, because there may be thousands.
        Call call = matching.isEmpty()
                ? new Call(vertx, request, connectionLimiter, List.of(), List.of())
                : new Call(
                        vertx,
                        request,
                        connectionLimiter,
                        path,
                        matching.getFirst().segments());
        Connection connection = connectionLimiter.beginCall(call);
        if (connection == null) {
            return;
        }
        if (!isKeepAliveEnabled) {
            call.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
            connection.closeAfterResponse();
        }
        dispatch(call, path, matching);
        // Free the headers, which are no longer needed. The headers of a thousand long polls could exhaust the
        // sidecar's memory.
        request.headers().clear();
    }

    private void dispatch(Call call, List<String> path, List<Route> matching) {
        HttpServerRequest request = call.request();
        Optional<Problem> refusal = requestFilter.apply(request);
        if (refusal.isPresent()) {
            call.reject(refusal.get());
            return;
        }
        for (Route route : matching) {
            if (route.method().equals(request.method())) {
                call.runHandler(_ -> {
                    call.parseWorkerHeaders();
                    route.handler().accept(call);
                });
                return;
            }
        }
        if (matching.isEmpty()) {
            call.reject(PathErrorHints.hintForUnknownPath(path)
                    .map(Problem::notFound)
                    .orElseGet(this::noSuchPathProblem));
        } else {
            String allowed = matching.stream()
                    .map(route -> route.method().toString())
                    .sorted()
                    .collect(Collectors.joining(", "));
            call.response().putHeader(HttpHeaders.ALLOW, allowed);
            String advice = PathErrorHints.hintForWrongMethod(path)
                    .map(text -> "; " + text)
                    .orElse("");
            call.reject(new Problem(
                    405,
                    "Method Not Allowed",
                    request.method() + " is not allowed here; allowed: " + allowed + advice));
        }
    }

    private Problem noSuchPathProblem() {
        String paths = routes.stream().map(Route::path).distinct().collect(Collectors.joining(", "));
        return Problem.notFound("no such path; there are " + paths).withCode("NoSuchPath");
    }

    /** Splits a path into segments, ignoring a trailing slash: {@code /a/b} and {@code /a/b/} both give a and b. */
    private static List<String> segments(String path) {
        return List.of(path.substring(path.startsWith("/") ? 1 : 0).split("/"));
    }

    private static void rejectMalformedRequest(HttpServerRequest request) {
        Throwable cause = request.decoderResult().cause();
        Problem problem = switch (cause) {
            case TooLongHttpLineException _ ->
                new Problem(
                        414, "URI Too Long", "the request line has at most " + Connection.MAX_HEADER_BYTES + " bytes");
            case TooLongHttpHeaderException _ ->
                new Problem(
                        431,
                        "Request Header Fields Too Large",
                        "headers have at most " + Connection.MAX_HEADER_BYTES + " bytes together");
            case null, default -> new Problem(400, "Bad Request", "this is not an HTTP request");
        };
        request.response().putHeader(HttpHeaders.CONNECTION, HttpHeaders.CLOSE);
        problem.send(request.response());
        request.headers().clear();
    }

    /**
     * One route: an HTTP method, a path pattern and its handler.
     *
     * @param segments the segments of the pattern; one that begins with a colon matches any non-empty segment
     */
    private record Route(
            HttpMethod method, String path, List<String> segments, Consumer<Call> handler, boolean isForMonitoring) {

        boolean matches(List<String> requestSegments) {
            if (requestSegments.size() != segments.size()) {
                return false;
            }
            // Compares from the end, where paths differ most.
            for (int i = requestSegments.size() - 1; i >= 0; i--) {
                String segment = segments.get(i);
                boolean fits = segment.startsWith(":")
                        ? !requestSegments.get(i).isEmpty()
                        : segment.equals(requestSegments.get(i));
                if (!fits) {
                    return false;
                }
            }
            return true;
        }
    }
}
