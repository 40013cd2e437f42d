package dev.holdfast.local;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The HTTP API of one sidecar. The calling thread also reads the answer, and the connection stays open. So the times
 * before and after a call are close to those of the request and the answer, which {@link HolderWatch} needs for its
 * proof.
 */
record SidecarApi(int port) {
    private static final ObjectMapper JSON = new ObjectMapper();

    /** One of a pod's shards. One that is leaving is still its own. */
    record ListedShard(int shard, long fencingToken, boolean leaving) {}

    /**
     * The state of one lock, as a sidecar reports it.
     *
     * @param of how many shards the lock has; 0 unless its mode is Shards
     * @param shards those of this pod, in their order
     */
    record LockAnswer(
            String lock,
            String state,
            boolean held,
            @Nullable Long fencingToken,
            Duration validFor,
            @Nullable String holder,
            int nodesReachable,
            @Nullable Integer slot,
            boolean handingOver,
            int of,
            List<ListedShard> shards) {

        /** The answer about a lock without shards. */
        LockAnswer(
                String lock,
                String state,
                boolean held,
                @Nullable Long fencingToken,
                Duration validFor,
                @Nullable String holder,
                int nodesReachable,
                @Nullable Integer slot,
                boolean handingOver) {
            this(lock, state, held, fencingToken, validFor, holder, nodesReachable, slot, handingOver, 0, List.of());
        }

        boolean isStopping() {
            return state.equals("Stopping");
        }

        boolean lacksQuorum() {
            return state.equals("NoQuorum");
        }

        /** Whether the sidecar has a quorum, and does not lead. */
        boolean isStandingBy() {
            return state.equals("Following") || state.equals("Serving");
        }

        private static LockAnswer read(JsonNode json) {
            var token = json.path("fencingToken");
            var holder = json.path("holder").path("pod");
            return new LockAnswer(
                    json.path("lock").asText(),
                    json.path("state").asText(),
                    json.path("held").asBoolean(),
                    token.isIntegralNumber() ? Long.valueOf(token.asLong()) : null,
                    Duration.ofMillis(json.path("validForMs").asLong()),
                    holder.isTextual() ? holder.asText() : null,
                    json.path("quorum").path("reachable").asInt(),
                    json.has("slot") ? Integer.valueOf(json.path("slot").asInt()) : null,
                    json.path("handingOver").asBoolean(),
                    json.path("of").asInt(),
                    Stream.concat(listed(json.path("shards"), false), listed(json.path("leaving"), true))
                            .sorted(Comparator.comparingInt(ListedShard::shard))
                            .toList());
        }

        private static Stream<ListedShard> listed(JsonNode shards, boolean leaving) {
            return shards.valueStream()
                    .map(each -> new ListedShard(
                            each.path("shard").asInt(),
                            each.path("fencingToken").asLong(),
                            leaving));
        }
    }

    String url() {
        return "http://127.0.0.1:" + port;
    }

    /** Returns if the sidecar responds. It claims nothing. */
    void ping(Duration timeout) throws IOException {
        send("/openapi.yaml", null, timeout);
    }

    /** Unlike {@link #lock}, this claims nothing: it gives no validity, and does not make the pod take part in shards. */
    LockAnswer status(String lock, Duration timeout) throws IOException {
        return LockAnswer.read(JSON.readTree(send("/v1/locks/" + lock + "/status", null, timeout)));
    }

    LockAnswer lock(String lock, Duration timeout) throws IOException {
        return LockAnswer.read(JSON.readTree(send("/v1/locks/" + lock, null, timeout)));
    }

    /** Makes the pod hand over. It releases the lock when its last promise expires. */
    void resign(String lock, Duration timeout) throws IOException {
        send("/v1/locks/" + lock + "/resign", "{}", timeout);
    }

    /** Makes the pod release the lock at once. The token says that the application has stopped its work under it. */
    void resign(String lock, long token, Duration timeout) throws IOException {
        send("/v1/locks/" + lock + "/resign", "{\"fencingToken\":" + token + "}", timeout);
    }

    private String send(String path, @Nullable String body, Duration timeout) throws IOException {
        var uri = URI.create(url() + path);
        var connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
        connection.setConnectTimeout(Math.toIntExact(timeout.toMillis()));
        connection.setReadTimeout(Math.toIntExact(timeout.toMillis()));
        if (body != null) {
            connection.setRequestProperty("Content-Type", "application/json");
            connection.setDoOutput(true);
            // Uses streaming, because Java would otherwise repeat the request when its connection breaks.
            connection.setFixedLengthStreamingMode(body.length());
            try (var output = connection.getOutputStream()) {
                output.write(body.getBytes(StandardCharsets.US_ASCII));
            }
        }
        int status = connection.getResponseCode();
        try (var input = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
            var answer = input == null ? "" : new String(input.readAllBytes(), StandardCharsets.UTF_8);
            if (status / 100 != 2) {
                throw new IOException(uri + " answers " + status + ": " + answer);
            }
            return answer;
        }
    }
}
