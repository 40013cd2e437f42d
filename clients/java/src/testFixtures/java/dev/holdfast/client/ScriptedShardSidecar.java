package dev.holdfast.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * A fake sidecar whose lock {@code orders} reports the shards that the test sets. It records requests, which do not
 * change its state.
 */
final class ScriptedShardSidecar implements AutoCloseable {

    /** Each as its method, its path and query after the lock, and its body. */
    final List<String> requests = new CopyOnWriteArrayList<>();

    private final List<OutputStream> streams = new CopyOnWriteArrayList<>();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private volatile String state = state(16, "", "");

    /** While true, it closes each connection without an answer. */
    volatile boolean isUnavailable;

    ScriptedShardSidecar() throws IOException {
        server.createContext("/v1/locks/orders", this::serve);
        server.setExecutor(threads);
        server.start();
    }

    URI address() {
        return URI.create("http://127.0.0.1:" + server.getAddress().getPort());
    }

    static String shard(int number, long token) {
        return shard(number, token, 60_000);
    }

    static String shard(int number, long token, long validForMs) {
        return "{\"shard\":%d,\"fencingToken\":%d,\"validForMs\":%d,\"shardSelector\":\"shardRange(uid, '%d')\"}"
                .formatted(number, token, validForMs, number);
    }

    static String state(int of, String shards, String leaving) {
        return """
                {"lock":"orders","mode":"Shards","state":"Serving","held":false,"of":%d,"validForMs":1,\
                "shards":[%s],"leaving":[%s],"pollAfterMs":3000,"quorum":{"nodes":3}}""".formatted(of, shards, leaving);
    }

    void setOwnedShards(String... shards) {
        setResponse(state(16, String.join(",", shards), ""));
    }

    /** Changes the answer, and sends an event. */
    synchronized void setResponse(String json) {
        state = json;
        streams.forEach(this::sendEvent);
    }

    /** Returns when the client has handled the current answer, which its second question from now shows. */
    void awaitResponseHandled() throws InterruptedException {
        for (int round = 0; round < 3; round++) {
            long before = pollCount();
            setResponse(state);
            while (pollCount() == before) {
                Thread.sleep(2);
            }
        }
    }

    private long pollCount() {
        return requests.stream()
                .filter(request -> request.matches("GET (\\?.*)?"))
                .count();
    }

    /** The bodies of all resignations. */
    List<String> resignRequestBodies() {
        return requests.stream()
                .filter(request -> request.startsWith("POST /resign"))
                .map(request -> request.substring("POST /resign".length()))
                .toList();
    }

    private void serve(HttpExchange exchange) throws IOException {
        if (isUnavailable) {
            exchange.close();
            return;
        }
        String path = exchange.getRequestURI().toString().substring("/v1/locks/orders".length());
        requests.add(exchange.getRequestMethod()
                + ' '
                + path
                + new String(exchange.getRequestBody().readAllBytes(), UTF_8));
        exchange.sendResponseHeaders(200, 0);
        if (path.equals("/events")) {
            follow(exchange.getResponseBody());
        } else {
            try (OutputStream body = exchange.getResponseBody()) {
                body.write(state.getBytes(UTF_8));
            }
        }
    }

    private synchronized void follow(OutputStream stream) {
        streams.add(stream);
        sendEvent(stream);
    }

    private void sendEvent(OutputStream stream) {
        try {
            stream.write(("event: shards\ndata: " + state + "\n\n").getBytes(UTF_8));
            stream.flush();
        } catch (IOException _) {
            streams.remove(stream);
        }
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }
}
