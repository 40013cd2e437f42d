package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Callers that hang up or repeat their request before they know whether they hold a key. */
@Timeout(60)
@Tag("slice-keys")
class UnreadAnswersTest extends TwoPods {

    private static final String ACQUIRE = "/v1/locks/orders/keys/%s/acquire";
    private static final Duration LEASE = Duration.ofSeconds(4);

    /** Keys with a longer lease survive a pause of this machine. */
    @Override
    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture(ApiFixture.MAX_WAITING_CALLS, ApiFixture.MAX_KEYS, LEASE);
    }

    @AfterEach
    void releaseAll() throws Exception {
        while (pods.held().isPresent()) {
            pods.delete(pods.portOfA, "/v1/leases/" + pods.held().orElseThrow().id());
        }
    }

    private Socket ask(String key) throws IOException {
        return ask(key, "");
    }

    private Socket ask(String key, String header) throws IOException {
        return ask(key, header, "{\"autoRenew\":true}");
    }

    private Socket ask(String key, String header, String body) throws IOException {
        Socket caller = new Socket(InetAddress.getLoopbackAddress(), pods.portOfA);
        caller.getOutputStream()
                .write(("POST " + ACQUIRE.formatted(key) + " HTTP/1.1\r\nHost: localhost\r\n" + header
                                + "Content-Length: " + body.length() + "\r\n\r\n" + body)
                        .getBytes(StandardCharsets.US_ASCII));
        return caller;
    }

    /** An answer takes one to three milliseconds. Some callers hang up before it is written, and some afterwards. */
    @Test
    void callerThatHangsUpBeforeReadingTheAnswerLeavesNoKey() throws Exception {
        for (int i = 0; i < 100; i++) {
            try (Socket _ = ask("unread")) {
                LockSupport.parkNanos(i * 50_000L);
            }
        }

        await().untilAsserted(() -> assertThat(pods.held()).isEmpty());
    }

    /** Many programs end their sending direction first. On a busy machine, the other direction follows much later. */
    @Test
    void callerThatHangsUpInTwoStepsLeavesNoKey() throws Exception {
        try (Socket caller = ask("slowly")) {
            await().until(() -> pods.held().isPresent());
            caller.shutdownOutput();
            Thread.sleep(600);
            assertThat(pods.held()).isPresent();
        }

        await().untilAsserted(() -> assertThat(pods.held()).isEmpty());
    }

    @Test
    void callerWithConnectionCloseLeavesNoKey() throws Exception {
        for (int i = 0; i < 100; i++) {
            try (Socket _ = ask("unread", "Connection: close\r\n")) {
                LockSupport.parkNanos(i * 50_000L);
            }
        }

        await().untilAsserted(() -> assertThat(pods.held()).isEmpty());
    }

    @Test
    void callerThatReadTheAnswerKeepsTheKey() throws Exception {
        try (Socket caller = ask("read")) {
            assertThat(read(caller)).startsWith("HTTP/1.1 201").endsWith("}");
        }

        await().during(LEASE).untilAsserted(() -> assertThat(pods.held()).isPresent());
    }

    @Test
    void callerThatReadsUntilTheConnectionEndsKeepsTheKey() throws Exception {
        try (Socket caller = ask("read", "Connection: close\r\n")) {
            assertThat(caller.getInputStream().readAllBytes()).asString().startsWith("HTTP/1.1 201");
        }

        await().during(LEASE).untilAsserted(() -> assertThat(pods.held()).isPresent());
    }

    @Test
    void callerThatReadsAndThenHangsUpInTwoStepsKeepsTheKey() throws Exception {
        try (Socket caller = ask("read")) {
            assertThat(read(caller)).startsWith("HTTP/1.1 201").endsWith("}");
            caller.shutdownOutput();
            Thread.sleep(600);
        }

        await().during(LEASE).untilAsserted(() -> assertThat(pods.held()).isPresent());
    }

    /** Some callers send a request again while they still wait for the answer, and read only one of the answers. */
    @Test
    void callerThatReadOneOfTwoAnswersKeepsTheKey() throws Exception {
        String twice = "{\"autoRenew\":true,\"requestId\":\"twice\",\"wait\":\"20s\"}";
        String ofB = pods.acquireKey(pods.portOfB, "twice", "").getString("leaseId");
        Socket first = ask("twice", "", twice);
        try (Socket second = ask("twice", "", twice)) {
            Thread.sleep(200);
            pods.delete(pods.portOfB, "/v1/leases/" + ofB);
            assertThat(read(second)).startsWith("HTTP/1.1 20");
            first.close();

            await().during(LEASE).untilAsserted(() -> assertThat(pods.held()).isPresent());
        }
    }

    @Test
    void requestCanBeRepeatedAfterAnUnreadAnswer() throws Exception {
        String body = "{\"requestId\":\"late\",\"leaseDuration\":\"1s\"}";
        try (Socket _ = ask("late", "", body)) {
            await().until(() -> pods.held().isPresent());
            await().until(() -> pods.held().isEmpty());
        }

        // The sidecar notices a moment later that the answer was not read.
        await().until(() ->
                pods.post(pods.portOfA, ACQUIRE.formatted("late"), body).statusCode() == 201);
    }

    @Test
    void requestCanBeRepeatedAfterTheFirstCallerHungUpWhileItWaited() throws Exception {
        String body = "{\"requestId\":\"hung\",\"wait\":\"20s\"}";
        String ofB = pods.acquireKey(pods.portOfB, "hung", "").getString("leaseId");
        Socket first = ask("hung", "", body);
        try (Socket second = ask("hung", "", body)) {
            Thread.sleep(200);
            first.close();
            Thread.sleep(200);
            pods.delete(pods.portOfB, "/v1/leases/" + ofB);

            assertThat(read(second)).startsWith("HTTP/1.1 201");
        }
    }

    private static String read(Socket caller) throws IOException {
        StringBuilder answer = new StringBuilder();
        while (answer.indexOf("}") < 0) {
            answer.append((char) caller.getInputStream().read());
        }
        return answer.toString();
    }

    private String cancel(String key, String body) throws IOException {
        try (Socket caller = ask(key, "Holdfast-Cancel: true\r\nConnection: close\r\n", body)) {
            return new String(caller.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
        }
    }

    @Test
    void cancellationReleasesTheKeyOfItsRequest() throws Exception {
        pods.acquireKey(pods.portOfA, "cancelled", "{\"requestId\":\"job-1\",\"autoRenew\":true}");

        assertThat(cancel("cancelled", "{\"requestId\":\"job-2\"}")).startsWith("HTTP/1.1 204");
        assertThat(pods.held()).isPresent();
        assertThat(cancel("cancelled", "{\"requestId\":\"job-1\"}")).startsWith("HTTP/1.1 204");
        assertThat(pods.held()).isEmpty();
    }

    @Test
    void requestThatArrivesAfterItsCancellationAcquiresNothing() throws Exception {
        String body = "{\"requestId\":\"job-3\"}";
        cancel("overtaken", body);

        assertThat(pods.post(pods.portOfA, ACQUIRE.formatted("overtaken"), body).statusCode())
                .isEqualTo(409);
        assertThat(pods.held()).isEmpty();
        assertThat(cancel("overtaken", "{}")).contains(" 400 ", "needs the requestId");
    }

    @Test
    void repeatedRequestGetsTheSameLease() throws Exception {
        String body = "{\"requestId\":\"job-7\",\"leaseDuration\":\"1s\"}";
        HttpResponse<String> first = pods.post(pods.portOfA, ACQUIRE.formatted("again"), body);
        HttpResponse<String> second = pods.post(pods.portOfA, ACQUIRE.formatted("again"), body);

        assertThat(first.statusCode()).isEqualTo(201);
        assertThat(second.statusCode()).isEqualTo(200);
        assertThat(new JsonObject(second.body()).getString("leaseId"))
                .isEqualTo(new JsonObject(first.body()).getString("leaseId"));
        assertProblem(
                pods.post(pods.portOfA, ACQUIRE.formatted("again"), "{\"requestId\":\"job-7\"}"),
                409,
                "other parameters");
        assertProblem(pods.post(pods.portOfA, ACQUIRE.formatted("again"), "{\"requestId\":\"job 7\"}"), 400, "1 to 64");
        // The sidecar forgets the request id one lease duration after the key is released.
        await().until(() ->
                pods.post(pods.portOfA, ACQUIRE.formatted("again"), body).statusCode() == 201);
    }
}
