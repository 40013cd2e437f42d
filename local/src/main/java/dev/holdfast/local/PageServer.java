package dev.holdfast.local;

import static java.net.HttpURLConnection.HTTP_BAD_METHOD;
import static java.net.HttpURLConnection.HTTP_FORBIDDEN;
import static java.net.HttpURLConnection.HTTP_NOT_FOUND;
import static java.net.HttpURLConnection.HTTP_OK;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.holdfast.local.ObjectFeed.Changed;
import java.io.IOException;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** Serves the page of {@code kubectl holdfast ui}, and the lists and watches that it reads, to this machine only. */
final class PageServer implements AutoCloseable {
    /** A write is the only way to notice that a browser has closed its watch. */
    private static final Duration BETWEEN_BOOKMARKS = Duration.ofSeconds(10);

    private static final Pattern LOCAL_HOST = Pattern.compile("(?i)(localhost|127\\.0\\.0\\.1)(:\\d+)?");
    private static final Pattern FILE = Pattern.compile("/([a-z-]+\\.(html|css|js|svg))");
    private static final Pattern LIST =
            Pattern.compile("/(?:api/v1|apis/[a-z0-9.]+/v\\w+)(?:/namespaces/([^/]+))?/(\\w+)");
    private static final Pattern VERSION = Pattern.compile("(?:^|&)resourceVersion=(\\d{1,18})(?:&|$)");
    private static final Map<String, String> TYPES =
            Map.of("html", "text/html", "css", "text/css", "js", "text/javascript", "svg", "image/svg+xml");

    private final HttpServer server;
    private final ObjectFeed locks;
    private final ObjectFeed pods;
    private final Supplier<List<ObjectNode>> nodeSets;

    /** Takes any free port if the wanted one is taken, because no program depends on the page's port. */
    PageServer(int port, ObjectFeed locks, ObjectFeed pods, Supplier<List<ObjectNode>> nodeSets) throws IOException {
        this.locks = locks;
        this.pods = pods;
        this.nodeSets = nodeSets;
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
            // The page has the rest of its policy in itself. This part works only as a header.
            headers.set("Content-Security-Policy", "frame-ancestors 'none'");
            var host = Objects.requireNonNullElse(exchange.getRequestHeaders().getFirst("Host"), "");
            var path = Objects.requireNonNullElse(exchange.getRequestURI().getRawPath(), "");
            var file = FILE.matcher(path.equals("/") ? "/index.html" : path);
            var list = LIST.matcher(path);
            if (!LOCAL_HOST.matcher(host).matches()) {
                // A foreign page can make its own name lead to this machine.
                refuse(exchange, HTTP_FORBIDDEN, "open the page as " + url());
            } else if (!exchange.getRequestMethod().equals("GET")) {
                headers.set("Allow", "GET");
                refuse(exchange, HTTP_BAD_METHOD, "the page only reads");
            } else if (file.matches()) {
                file(exchange, file.group(1), TYPES.get(file.group(2)) + "; charset=utf-8");
            } else if (list.matches()) {
                var namespace = list.group(1);
                objects(
                        exchange,
                        list.group(2),
                        object -> namespace == null
                                || object.at("/metadata/namespace").asText().equals(namespace));
            } else {
                notFound(exchange);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private void file(HttpExchange exchange, String name, String type) throws IOException {
        try (var content = PageServer.class.getResourceAsStream("page/" + name)) {
            if (content == null) {
                notFound(exchange);
            } else {
                send(exchange, HTTP_OK, type, content.readAllBytes());
            }
        }
    }

    private void objects(HttpExchange exchange, String kind, Predicate<ObjectNode> wanted)
            throws IOException, InterruptedException {
        switch (kind) {
            case "distributedlocks" -> listOrWatch(exchange, locks, wanted);
            case "pods" -> listOrWatch(exchange, pods, wanted);
            case "redisnodesets" -> list(exchange, new Changed(nodeSets.get(), 0), wanted);
            case "events", "leases" -> list(exchange, new Changed(List.of(), 0), wanted);
            default -> notFound(exchange);
        }
    }

    private static void listOrWatch(HttpExchange exchange, ObjectFeed feed, Predicate<ObjectNode> wanted)
            throws IOException, InterruptedException {
        var query = Objects.requireNonNullElse(exchange.getRequestURI().getRawQuery(), "");
        if (!List.of(query.split("&")).contains("watch=true")) {
            list(exchange, feed.after(0), wanted);
            return;
        }
        var version = VERSION.matcher(query);
        long known = version.find() ? Long.parseLong(version.group(1)) : 0;
        exchange.getResponseHeaders().set("Content-Type", "application/json");
        exchange.sendResponseHeaders(HTTP_OK, 0);
        var out = exchange.getResponseBody();
        // Ends with an IOException when the browser or this server closes the connection.
        while (true) {
            out.flush();
            var changed = feed.await(known, BETWEEN_BOOKMARKS);
            known = changed.version();
            for (var object : changed.objects().stream().filter(wanted).toList()) {
                out.write(event("MODIFIED", object));
            }
            out.write(event("BOOKMARK", versioned(known)));
        }
    }

    private static byte[] event(String type, ObjectNode object) {
        return (JsonNodeFactory.instance.objectNode().put("type", type).set("object", object) + "\n").getBytes(UTF_8);
    }

    private static ObjectNode versioned(long version) {
        var object = JsonNodeFactory.instance.objectNode();
        object.putObject("metadata").put("resourceVersion", Long.toString(version));
        return object;
    }

    private static void list(HttpExchange exchange, Changed all, Predicate<ObjectNode> wanted) throws IOException {
        var list = versioned(all.version());
        list.putArray("items").addAll(all.objects().stream().filter(wanted).toList());
        send(exchange, HTTP_OK, "application/json", list.toString().getBytes(UTF_8));
    }

    private void notFound(HttpExchange exchange) throws IOException {
        refuse(exchange, HTTP_NOT_FOUND, "this port serves only the page; open " + url());
    }

    private static void refuse(HttpExchange exchange, int code, String message) throws IOException {
        var status = JsonNodeFactory.instance
                .objectNode()
                .put("kind", "Status")
                .put("code", code)
                .put("message", message);
        send(exchange, code, "application/json", status.toString().getBytes(UTF_8));
    }

    private static void send(HttpExchange exchange, int code, String type, byte[] body) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", type);
        // The server logs a warning if the answer to HEAD has a length.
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
