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
 * A client for the HTTP API of one sidecar. It reads the response on the calling thread and keeps the connection open.
 * So timestamps taken around a call are close to the real request and response times, which {@link MutualExclusionMonitor} relies
 * on.
 */
record SidecarApiClient(int port) {
    private static final ObjectMapper JSON_MAPPER = new ObjectMapper();

    /**
     * A shard that a pod owns.
     *
     * @param isHandingOver whether the shard is being handed over. The pod still owns it until that completes.
     */
    record OwnedShard(int shard, long fencingToken, boolean isHandingOver) {}

    /**
     * The state of one lock, as a sidecar reports it.
     *
     * @param shardCount the lock's total number of shards; 0 unless its mode is Shards
     * @param shards the shards that this pod owns, sorted by shard number
     */
    record LockStateResponse(
            String lock,
            String state,
            boolean held,
            @Nullable Long fencingToken,
            Duration validFor,
            @Nullable String holder,
            int nodesReachable,
            @Nullable Integer slot,
            boolean handingOver,
            int shardCount,
            List<OwnedShard> shards) {

        /** Creates the state of a lock that has no shards. */
        LockStateResponse(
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

        /** Whether the sidecar reports {@code Following} or {@code Serving}: it has a quorum and is not the leader. */
        boolean isStandingBy() {
            return state.equals("Following") || state.equals("Serving");
        }

        private static LockStateResponse fromJson(JsonNode json) {
            var token = json.path("fencingToken");
            var holder = json.path("holder").path("pod");
            return new LockStateResponse(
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
                    Stream.concat(parseShards(json.path("shards"), false), parseShards(json.path("leaving"), true))
                            .sorted(Comparator.comparingInt(OwnedShard::shard))
                            .toList());
        }

        private static Stream<OwnedShard> parseShards(JsonNode shards, boolean isHandingOver) {
            return shards.valueStream()
                    .map(each -> new OwnedShard(
                            each.path("shard").asInt(),
                            each.path("fencingToken").asLong(),
                            isHandingOver));
        }
    }

    String url() {
        return "http://127.0.0.1:" + port;
    }

    /** Throws unless the sidecar responds. Has no effect on any lock. */
    void ping(Duration timeout) throws IOException {
        send("/openapi.yaml", null, timeout);
    }

    /**
     * Reads a lock's state without side effects. In contrast, {@link #pollLock} counts as a request from the
     * application. A sidecar that holds the lock then promises to keep it for the {@code validForMs} in its response.
     * In mode Shards, that request also makes the pod a candidate for shards.
     */
    LockStateResponse readLockStateWithoutSideEffects(String lock, Duration timeout) throws IOException {
        return LockStateResponse.fromJson(JSON_MAPPER.readTree(send("/v1/locks/" + lock + "/status", null, timeout)));
    }

    LockStateResponse pollLock(String lock, Duration timeout) throws IOException {
        return LockStateResponse.fromJson(JSON_MAPPER.readTree(send("/v1/locks/" + lock, null, timeout)));
    }

    /**
     * Asks the pod to hand over the lock. The pod releases it only after the {@code validForMs} of its last response to
     * the application has passed, because the application may work until then.
     */
    void resign(String lock, Duration timeout) throws IOException {
        send("/v1/locks/" + lock + "/resign", "{}", timeout);
    }

    /**
     * Asks the pod to release the lock immediately. Passing the token confirms that the work of that term has stopped.
     */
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
            // Streaming mode keeps HttpURLConnection from resending the request if the connection breaks.
            connection.setFixedLengthStreamingMode(body.length());
            try (var output = connection.getOutputStream()) {
                output.write(body.getBytes(StandardCharsets.US_ASCII));
            }
        }
        int status = connection.getResponseCode();
        try (var input = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
            var responseBody = input == null ? "" : new String(input.readAllBytes(), StandardCharsets.UTF_8);
            if (status / 100 != 2) {
                throw new IOException(uri + " answers " + status + ": " + responseBody);
            }
            return responseBody;
        }
    }
}
