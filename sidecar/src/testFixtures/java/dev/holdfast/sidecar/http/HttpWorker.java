package dev.holdfast.sidecar.http;

import static org.awaitility.Awaitility.await;

import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * Sends the requests of one worker.
 *
 * @param path of the lock
 */
record HttpWorker(ApiFixture pods, int port, String path, String id) {

    HttpResponse<String> get(String rest, long... tokens) throws Exception {
        String list = LongStream.of(tokens).mapToObj(Long::toString).collect(Collectors.joining(","));
        return send(request(rest).header("Holdfast-Tokens", list));
    }

    JsonObject poll(long... tokens) throws Exception {
        return new JsonObject(get("", tokens).body());
    }

    JsonObject pollUntil(Predicate<JsonObject> wanted, long... tokens) throws Exception {
        JsonObject state = poll(tokens);
        while (!wanted.test(state)) {
            Thread.sleep(20);
            state = poll(tokens);
        }
        return state;
    }

    /** Polls until it leads, and returns its token. */
    long lead() throws Exception {
        return pollUntil(state -> state.getBoolean("held")).getLong("fencingToken");
    }

    HttpResponse<String> resign(String body) throws Exception {
        return send(request("/resign").POST(BodyPublishers.ofString(body)));
    }

    /** Returns when the sidecar knows the connection. */
    DedicatedConnection connect() throws IOException {
        DedicatedConnection connection = new DedicatedConnection(ApiFixture.uri(port, path + "/events"), id);
        await().pollInterval(Duration.ofMillis(5)).until(connection::hasEvent);
        return connection;
    }

    private HttpRequest.Builder request(String rest) {
        return HttpRequest.newBuilder(ApiFixture.uri(port, path + rest)).header("Holdfast-Worker", id);
    }

    private HttpResponse<String> send(HttpRequest.Builder request) throws Exception {
        return pods.client.send(request.build(), BodyHandlers.ofString());
    }
}
