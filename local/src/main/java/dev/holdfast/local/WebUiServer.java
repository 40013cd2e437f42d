package dev.holdfast.local;

import static java.net.HttpURLConnection.HTTP_BAD_METHOD;
import static java.net.HttpURLConnection.HTTP_FORBIDDEN;
import static java.net.HttpURLConnection.HTTP_NOT_FOUND;
import static java.net.HttpURLConnection.HTTP_OK;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/**
 * Serves the web UI of {@code kubectl holdfast ui}, and the stream of lock snapshots that it displays, on loopback
 * only.
 */
final class WebUiServer implements AutoCloseable {
    private static final Duration SNAPSHOT_INTERVAL = Duration.ofMillis(250);

    private static final Pattern ALLOWED_HOST_HEADER = Pattern.compile("(?i)(localhost|127\\.0\\.0\\.1)(:\\d+)?");
    private static final Pattern STATIC_FILE_PATH = Pattern.compile("/([a-z-]+\\.(html|css|js|svg))");
    private static final Pattern NAMESPACE_QUERY_PARAMETER = Pattern.compile("(?:^|&)namespace=([^&]+)");
    private static final Map<String, String> CONTENT_TYPE_BY_EXTENSION =
            Map.of("html", "text/html", "css", "text/css", "js", "text/javascript", "svg", "image/svg+xml");

    private final HttpServer server;
    private final Supplier<List<WebUiLock>> lockSnapshots;
    private final ObjectMapper jsonMapper = new ObjectMapper()
            .registerModule(new SimpleModule().addSerializer(Instant.class, ToStringSerializer.instance))
            .setDefaultPropertyInclusion(JsonInclude.Include.NON_NULL);

    /**
     * Starts the server. If the requested port is taken, it uses any free one, because no program depends on this port.
     */
    WebUiServer(int port, Supplier<List<WebUiLock>> lockSnapshots) throws IOException {
        this.lockSnapshots = lockSnapshots;
        server = listen(port);
        server.setExecutor(request -> Thread.ofVirtual().name("page").start(request));
        server.createContext("/", this::handle);
        server.start();
    }

    private static HttpServer listen(int port) throws IOException {
        try {
            return HttpServer.create(new InetSocketAddress(Ports.LOOPBACK, Ports.isFree(port) ? port : 0), 0);
        } catch (BindException _) {
            return HttpServer.create(new InetSocketAddress(Ports.LOOPBACK, 0), 0);
        }
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort() + "/";
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            var headers = exchange.getResponseHeaders();
            headers.set("Cache-Control", "no-store");
            headers.set("X-Content-Type-Options", "nosniff");
            // The rest of the policy is in the page's HTML, but frame-ancestors works only as a header.
            headers.set("Content-Security-Policy", "frame-ancestors 'none'");
            var host = Objects.requireNonNullElse(exchange.getRequestHeaders().getFirst("Host"), "");
            var path = Objects.requireNonNullElse(exchange.getRequestURI().getRawPath(), "");
            var file = STATIC_FILE_PATH.matcher(path.equals("/") ? "/index.html" : path);
            if (!ALLOWED_HOST_HEADER.matcher(host).matches()) {
                // Prevents DNS rebinding, in which a foreign site points its own host name at this machine.
                sendError(exchange, HTTP_FORBIDDEN, "open the page as " + url());
            } else if (!exchange.getRequestMethod().equals("GET")) {
                headers.set("Allow", "GET");
                sendError(exchange, HTTP_BAD_METHOD, "the page only reads");
            } else if (file.matches()) {
                serveStaticFile(
                        exchange, file.group(1), CONTENT_TYPE_BY_EXTENSION.get(file.group(2)) + "; charset=utf-8");
            } else if (path.equals("/pictures")) {
                streamSnapshots(exchange);
            } else {
                sendNotFound(exchange);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private void serveStaticFile(HttpExchange exchange, String name, String type) throws IOException {
        try (var content = WebUiServer.class.getResourceAsStream("page/" + name)) {
            if (content == null) {
                sendNotFound(exchange);
            } else {
                send(exchange, HTTP_OK, type, content.readAllBytes());
            }
        }
    }

    /**
     * Streams snapshots of the locks, one line of JSON each. Runs until the browser or this server closes the
     * connection, which causes an IOException.
     */
    private void streamSnapshots(HttpExchange exchange) throws IOException, InterruptedException {
        var namespaceMatcher = NAMESPACE_QUERY_PARAMETER.matcher(
                Objects.requireNonNullElse(exchange.getRequestURI().getRawQuery(), ""));
        var namespace = namespaceMatcher.find() ? namespaceMatcher.group(1) : null;
        exchange.getResponseHeaders().set("Content-Type", "application/x-ndjson");
        exchange.sendResponseHeaders(HTTP_OK, 0);
        var out = exchange.getResponseBody();
        while (true) {
            var byKey = new TreeMap<String, WebUiLock>();
            for (var lock : lockSnapshots.get()) {
                if (namespace == null || namespace.equals(lock.namespace())) {
                    byKey.put(lock.namespace() + "/" + lock.name(), lock);
                }
            }
            out.write(jsonMapper.writeValueAsBytes(Map.of("now", Instant.now(), "locks", byKey)));
            out.write('\n');
            out.flush();
            Thread.sleep(SNAPSHOT_INTERVAL);
        }
    }

    private void sendNotFound(HttpExchange exchange) throws IOException {
        sendError(exchange, HTTP_NOT_FOUND, "this port serves only the page; open " + url());
    }

    private static void sendError(HttpExchange exchange, int code, String message) throws IOException {
        send(exchange, code, "text/plain; charset=utf-8", message.getBytes(StandardCharsets.UTF_8));
    }

    private static void send(HttpExchange exchange, int code, String type, byte[] body) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", type);
        // HttpServer logs a warning if the response to HEAD has a content length.
        boolean withBody = !exchange.getRequestMethod().equals("HEAD");
        exchange.sendResponseHeaders(code, withBody ? body.length : -1);
        if (withBody) {
            exchange.getResponseBody().write(body);
        }
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
