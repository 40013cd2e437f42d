package dev.holdfast.sidecar.history;

import dev.holdfast.sidecar.history.History.Client;
import dev.holdfast.sidecar.history.History.Held;
import dev.holdfast.sidecar.history.History.Lease;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;

/**
 * Calls sidecars as applications do, and records in the history what an application may conclude from each response.
 * Thread-safe.
 */
final class Caller {

    private static final Duration TIMEOUT = Duration.ofSeconds(1);

    private final History history;
    private final HttpClient client;
    private final Map<String, String> headers;

    Caller(History history) {
        this(
                history,
                HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .connectTimeout(TIMEOUT)
                        .build(),
                Map.of());
    }

    private Caller(History history, HttpClient client, Map<String, String> headers) {
        this.history = history;
        this.client = client;
        this.headers = headers;
    }

    /** @param token under which the worker works; 0 for none */
    Caller asWorker(String worker, long token) {
        return new Caller(
                history,
                client,
                Map.of("Holdfast-Worker", worker, "Holdfast-Tokens", token == 0 ? "" : Long.toString(token)));
    }

    /** An answer, with the times of the request and of its arrival. */
    record TimedResponse(int status, JsonObject body, long requestedAt, long receivedAt) {

        /** The token of the lease that the answer reports as held; 0 if it reports none. */
        long token() {
            return status < 300 ? Caller.token(body) : 0;
        }
    }

    /** The token in a lock's or a lease's state; 0 if it is not held. */
    static long token(JsonObject state) {
        Long token = state.getLong("fencingToken");
        return token == null ? 0 : token;
    }

    /** The lease in the state of a lock or of a lease. Here, each slot counts as a separate lock. */
    static Lease lease(String lock, JsonObject state) {
        Integer slot = state.getInteger("slot");
        return new Lease(slot == null ? lock : lock + '#' + slot, token(state));
    }

    TimedResponse get(Pod pod, String path) throws IOException, InterruptedException {
        return send(pod, "GET", path, new JsonObject(), TIMEOUT);
    }

    TimedResponse delete(Pod pod, String path) throws IOException, InterruptedException {
        return send(pod, "DELETE", path, new JsonObject(), TIMEOUT);
    }

    TimedResponse post(Pod pod, String path, JsonObject body) throws IOException, InterruptedException {
        return post(pod, path, body, TIMEOUT);
    }

    TimedResponse post(Pod pod, String path, JsonObject body, Duration timeout)
            throws IOException, InterruptedException {
        return send(pod, "POST", path, body, timeout);
    }

    private TimedResponse send(Pod pod, String method, String path, JsonObject body, Duration timeout)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(pod.uri(path))
                .method(
                        method,
                        method.equals("POST")
                                ? HttpRequest.BodyPublishers.ofString(body.encode())
                                : HttpRequest.BodyPublishers.noBody())
                .timeout(timeout);
        headers.forEach(request::header);
        long requestedAt = history.now();
        HttpResponse<String> response = client.send(request.build(), HttpResponse.BodyHandlers.ofString());
        JsonObject answer = response.body().isEmpty() ? new JsonObject() : new JsonObject(response.body());
        return new TimedResponse(response.statusCode(), answer, requestedAt, history.now());
    }

    /** Sends a request without reading the answer. */
    Socket sendWithoutReading(Pod pod, String path, JsonObject body) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), pod.uri("").getPort());
        String text = body.encode();
        socket.getOutputStream()
                .write("POST %s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s"
                        .formatted(path, text.length(), text)
                        .getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    EventReader stream(Pod pod, String path) throws IOException, InterruptedException {
        return new EventReader(client, pod.uri(path));
    }

    /**
     * Records an answer that reports a held lease. The lease counts as held for {@code validForMs} and {@code waitedMs}
     * from the time before the request.
     *
     * @return whether there is time left
     */
    boolean recordLease(Client observer, String lock, TimedResponse timedResponse) {
        if (timedResponse.token() == 0) {
            return false;
        }
        long valid = timedResponse.body.getLong("validForMs") + timedResponse.body.getLong("waitedMs", 0L);
        long until = timedResponse.requestedAt + Duration.ofMillis(valid).toNanos();
        history.add(new Held(
                observer, lease(lock, timedResponse.body), timedResponse.requestedAt, timedResponse.receivedAt, until));
        return until > timedResponse.receivedAt;
    }
}
