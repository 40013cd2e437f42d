package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The API with real elections on real nodes. */
@Timeout(60)
class ApiServerTest extends TwoPods {

    @Test
    void resigningHandsOverToTheOtherPod() throws Exception {
        pods.awaitHeld(pods.portOfA);
        JsonObject leading =
                new JsonObject(pods.get(pods.portOfA, "/v1/locks/payments").body());
        HttpResponse<String> resigned = pods.post(pods.portOfA, "/v1/locks/payments/resign", "{\"standDown\":\"5s\"}");
        pods.awaitHeld(pods.portOfB);
        JsonObject successor =
                new JsonObject(pods.get(pods.portOfB, "/v1/locks/payments").body());
        HttpResponse<String> refused = pods.post(pods.portOfA, "/v1/locks/payments/resign", "");
        pods.post(pods.portOfB, "/v1/locks/payments/resign", "{\"standDown\":\"20s\"}");
        pods.awaitHeld(pods.portOfA);

        assertThat(leading.fieldNames())
                .containsExactlyInAnyOrder(
                        "lock", "mode", "state", "held", "fencingToken", "validForMs", "holder", "quorum");
        assertThat(leading.getString("state")).isEqualTo("Leading");
        assertThat(leading.getLong("validForMs")).isBetween(1L, ApiFixture.LEASE.toMillis());
        assertThat(leading.getJsonObject("holder").getString("pod")).isEqualTo("pod-a");
        assertThat(Instant.parse(leading.getJsonObject("holder").getString("since")))
                .isBefore(Instant.now());
        assertThat(leading.getJsonObject("quorum"))
                .isEqualTo(new JsonObject().put("nodes", 3).put("reachable", 3).put("needed", 2));
        assertThat(resigned.statusCode()).isEqualTo(202);
        JsonObject leaving = new JsonObject(resigned.body());
        assertThat(leaving.getBoolean("held")).isTrue();
        assertThat(leaving.getBoolean("handingOver")).isTrue();
        assertThat(leaving.getLong("validForMs")).isLessThanOrEqualTo(leading.getLong("validForMs"));
        assertThat(successor.getLong("fencingToken")).isGreaterThan(leading.getLong("fencingToken"));
        assertProblem(refused, 409, "does not hold");
    }

    @Test
    void resigningWithTheTokenReleasesTheLockAtOnce() throws Exception {
        pods.awaitHeld(pods.portOfA);
        long token = new JsonObject(pods.get(pods.portOfA, "/v1/locks/payments").body()).getLong("fencingToken");

        HttpResponse<String> old =
                pods.post(pods.portOfA, "/v1/locks/payments/resign", "{\"fencingToken\":" + (token - 1) + "}");
        HttpResponse<String> resigned =
                pods.post(pods.portOfA, "/v1/locks/payments/resign", "{\"fencingToken\":" + token + "}");

        assertProblem(old, 409, "does not hold payments with fencing token " + (token - 1));
        assertThat(resigned.statusCode()).isEqualTo(200);
        assertThat(new JsonObject(resigned.body()).getBoolean("held")).isFalse();
        pods.makePodALeader();
    }

    @Test
    void followerShowsTheHolder() throws Exception {
        pods.awaitHeld(pods.portOfA);
        JsonObject state =
                new JsonObject(pods.get(pods.portOfB, "/v1/locks/payments").body());
        while (state.getJsonObject("holder") == null) {
            state = new JsonObject(pods.get(pods.portOfB, "/v1/locks/payments").body());
        }
        assertThat(state.getString("state")).isEqualTo("Following");
        assertThat(state.getValue("fencingToken")).isNull();
        assertThat(state.getInteger("validForMs")).isZero();
        assertThat(state.getJsonObject("holder").getString("pod")).isEqualTo("pod-a");
        assertThat(pods.get(pods.portOfB, "/v1/locks/payments/held").statusCode())
                .isEqualTo(423);
        assertThat(new JsonArray(pods.get(pods.portOfB, "/v1/locks").body())
                        .stream().map(each -> ((JsonObject) each).getString("lock")))
                .containsExactly("bounded", "orders", "payments", "shared", "teams");
    }

    @Test
    void problemsSayWhatIsAllowed() throws Exception {
        assertProblem(pods.get(pods.portOfA, "/v1/locks/unknown"), 404, "[bounded, orders, payments, shared, teams]");
        assertProblem(pods.get(pods.portOfA, "/v2"), 404, "/openapi.yaml");
        assertProblem(pods.post(pods.portOfA, "/v1/locks/payments", ""), 405, "POST");
        assertProblem(
                pods.post(pods.portOfA, "/v1/locks/payments/resign", "{\"standdown\":\"1s\"}"),
                400,
                "known: fencingToken, standDown");
        assertProblem(pods.post(pods.portOfA, "/v1/locks/payments/resign", "{\"standDown\":\"soon\"}"), 400, "10s");
        assertProblem(pods.resign(pods.portOfA, "999999999h"), 400, "86400s");
        assertProblem(pods.post(pods.portOfA, "/v1/locks/payments/resign", "[]"), 400, "JSON object");
        assertProblem(pods.post(pods.portOfA, "/v1/locks/payments/resign", "x".repeat(5000)), 413, "4096");
    }

    @Test
    void foreignHostIsRefused() throws Exception {
        for (String host : List.of("evil.example", "host.docker.internal", "192.0.2.1")) {
            assertThat(ask(pods.portOfA, host)).startsWith("HTTP/1.1 403").contains(host);
        }
    }

    @Test
    void onADevelopersMachineContainersAreAdmitted() throws Exception {
        int port = FreePorts.pair();
        new ApiServer(
                        pods.vertx,
                        "pod-c",
                        List.of(),
                        List.of(),
                        List.of(),
                        pods.keyLeaseRegistry,
                        WorkerSettings.DEFAULT)
                .listen(port, Optional.of(InetAddress.ofLiteral("127.0.0.1")))
                .await();

        for (String host : List.of(
                "localhost", "host.docker.internal:4040", "Host.Containers.Internal", "192.0.2.1", "[2001:db8::1]:1")) {
            assertThat(ask(port, host)).as(host).startsWith("HTTP/1.1 200");
        }
        for (String host : List.of(
                "evil.example",
                "host.docker.internal.evil.example",
                "192.0.2.1.evil.example",
                "host.docker.internal\r\nOrigin: https://evil.example")) {
            assertThat(ask(port, host)).as(host).startsWith("HTTP/1.1 403");
        }
    }

    /** Sends the name only in the header. */
    private static String ask(int port, String host) throws Exception {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.getOutputStream()
                    .write(("GET /v1/locks HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
        }
    }
}
