package dev.holdfast.operator.webhook;

import static dev.holdfast.operator.webhook.SlowCallers.REQUEST_HEAD;
import static dev.holdfast.operator.webhook.SlowCallers.incompleteRequest;
import static dev.holdfast.operator.webhook.SlowCallers.post;
import static dev.holdfast.operator.webhook.SlowCallers.readResponse;
import static dev.holdfast.operator.webhook.SlowCallers.send;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.operator.certificates.IssuedCertificates;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import dev.holdfast.operator.http.LimitedHttpServer.Limits;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Who gives way at the webhook. Unless a test is about deadlines, none passes while it runs. */
@Timeout(60)
@SuppressWarnings("NullAway.Init") // Each test starts the server with its own limits.
@Tag("slice-webhook")
class WebhookLimitsTest {
    private static final Scenario PLAIN = new Scenario(Scenario.FOLDERS.resolve(Path.of("deployment-pod")));
    private static final Duration NEVER = Duration.ofMinutes(10);
    private static final long BYTES = WebhookServer.DEFAULT_LIMITS.maxBufferedBytes();
    private static final String OK = "HTTP/1.1 200";
    private static final String GET = "GET /mutate HTTP/1.1\r\nHost: webhook\r\n\r\n";

    private final Vertx vertx = Vertx.vertx();
    private final IssuedCertificates certificates = new IssuedCertificates();
    private final BlockingQueue<String> lookedUp = new LinkedBlockingQueue<>();
    private final Semaphore lookups = new Semaphore(0);
    private WebhookServer server;
    private SlowCallers apiServer;
    private SlowCallers pod;

    private void listen(int connections, long bytes, Duration patience) throws Exception {
        AdmissionHandler handler = new AdmissionHandler(Scenario.SETTINGS, new HeldLookups(), (_, _) -> {}, NEVER);
        server = new WebhookServer(vertx, 0, handler, new Limits(connections, bytes, patience));
        ChainAndKey certificate = certificates.first();
        server.setCertificate(certificate.chain(), certificate.key());
        apiServer = new SlowCallers(server.port(), certificates.authority(), "127.0.0.1");
        pod = new SlowCallers(server.port(), certificates.authority(), "127.0.0.2");
    }

    @AfterEach
    void close() throws Exception {
        lookups.release(1000);
        apiServer.close();
        pod.close();
        server.close();
        vertx.close().toCompletionStage().toCompletableFuture().get();
    }

    @Test
    void reviewsOfEachSizeAreAnsweredWhileUnfinishedOnesFillTheRoom() throws Exception {
        listen(512, BYTES, NEVER);
        // From the same address, as behind a proxy.
        Socket oldest = apiServer.connectTls(incompleteRequest(131_000));
        for (int i = 0; i < 16; i++) {
            apiServer.connectTls(incompleteRequest(1_000_000));
            apiServer.connectTls(incompleteRequest(131_000));
            apiServer.connectTls(REQUEST_HEAD + "Transfer-Encoding: chunked\r\n\r\n1\r\n \r\n");
        }

        assertThat(readResponse(oldest)).startsWith("HTTP/1.1 503").contains("16777216 bytes are under way");
        for (int padding : List.of(0, 200_000, 1_500_000)) {
            assertThat(readResponse(apiServer.connectTls(post(" ".repeat(padding) + review()))))
                    .startsWith(OK)
                    .contains("JSONPatch");
        }
    }

    @Test
    void addressWithTheMostBytesGivesWayEvenIfAnotherRequestIsOlder() throws Exception {
        listen(512, 1_000_000, NEVER);
        String request = post(" ".repeat(50_000) + review());
        Socket older = apiServer.connectTls(request.substring(0, 40_000));
        Socket first = pod.connectTls(incompleteRequest(400_000));
        pod.connectTls(incompleteRequest(400_000));
        pod.connectTls(incompleteRequest(400_000));

        assertThat(readResponse(first)).startsWith("HTTP/1.1 503");
        send(older, request.substring(40_000));
        assertThat(readResponse(older)).startsWith(OK);
    }

    @ParameterizedTest
    @ValueSource(strings = {"handshake", "idle", "headers", "body"})
    void addressWithTheMostConnectionsGivesWay(String stopsAt) throws Exception {
        listen(8, BYTES, NEVER);
        Socket pooled = apiServer.connectTls(GET);
        assertThat(readResponse(pooled)).startsWith("HTTP/1.1 405");
        Socket oldest = stop(stopsAt);
        for (int i = 0; i < 12; i++) {
            stop(stopsAt);
        }

        assertThat(readResponse(oldest)).matches(stopsAt.equals("body") ? "(?s)HTTP/1.1 503.*8 connections.*" : "");
        assertThat(readResponse(oldest)).isEmpty();
        send(pooled, post(review()));
        assertThat(readResponse(pooled)).startsWith(OK);
        assertThat(readResponse(apiServer.connectTls(post(review())))).startsWith(OK);
    }

    private Socket stop(String at) throws Exception {
        return switch (at) {
            case "handshake" -> pod.connectPlain("\026\003\001");
            case "idle" -> pod.connectTls("");
            case "headers" -> pod.connectTls(REQUEST_HEAD);
            default -> pod.connectTls(incompleteRequest(1000));
        };
    }

    /** A busy operator reads a large review too slowly. It must not tell that caller to send faster. */
    @Test
    void callerWhoseBytesKeepComingIsToldToTryAgain() throws Exception {
        listen(512, BYTES, Duration.ofSeconds(2));
        Socket fast = apiServer.connectTls(REQUEST_HEAD + "Content-Length: 3000000\r\n\r\n");

        await().pollInterval(Duration.ofMillis(100)).until(() -> {
            boolean isAnswered = hasAnswer(fast);
            if (!isAnswered) {
                send(fast, " ".repeat(64 << 10));
            }
            return isAnswered;
        });

        assertThat(readResponse(fast)).contains("503").contains("try again");
    }

    /** Reads the first byte of the answer, if it has come. */
    private static boolean hasAnswer(Socket socket) throws IOException {
        socket.setSoTimeout(1);
        try {
            return socket.getInputStream().read() >= 0;
        } catch (SocketTimeoutException _) {
            return false;
        } finally {
            socket.setSoTimeout(30_000);
        }
    }

    @Test
    void unfinishedRequestsEndAtTheirDeadlineButIdleConnectionsStay() throws Exception {
        listen(512, BYTES, Duration.ofSeconds(2));
        Socket pooled = apiServer.connectTls(GET);
        assertThat(readResponse(pooled)).startsWith("HTTP/1.1 405");
        Socket handshake = stop("handshake");
        Socket headers = stop("headers");
        Socket dripping = pod.connectTls(REQUEST_HEAD + "Content-Length: 100000\r\n\r\n");
        Socket body = stop("body");
        Thread drip = Thread.ofVirtual()
                .start(() -> await().forever().until(() -> {
                    send(dripping, " ");
                    return dripping.isClosed();
                }));

        assertThat(readResponse(body)).startsWith("HTTP/1.1 408").contains("within 2000 ms");
        assertThat(readResponse(dripping)).doesNotContain(OK);
        assertThat(List.of(readResponse(handshake), readResponse(headers), readResponse(body)))
                .containsOnly("");
        send(pooled, GET);
        assertThat(readResponse(pooled)).startsWith("HTTP/1.1 405");
        dripping.close();
        drip.join();
    }

    @Test
    void completeLargeReviewsWaitForAPlaceAndAddressesTakeTurns() throws Exception {
        listen(512, BYTES, NEVER);
        List<Socket> ofPod = new ArrayList<>();
        for (int i = 0; i < 12; i++) {
            ofPod.add(pod.connectTls(post(held("pod"))));
        }
        for (int i = 0; i < 8; i++) {
            assertThat(lookedUp.take()).isEqualTo("held-pod");
        }
        Socket large = apiServer.connectTls(post(held("api")));

        assertThat(readResponse(apiServer.connectTls(post(review())))).startsWith(OK);
        assertThat(lookedUp).isEmpty();
        lookups.release(2);
        assertThat(List.of(lookedUp.take(), lookedUp.take())).containsExactlyInAnyOrder("held-pod", "held-api");
        lookups.release(1000);
        assertThat(readResponse(large)).startsWith(OK);
        assertThat(ofPod).allSatisfy(socket -> assertThat(readResponse(socket)).startsWith(OK));
    }

    @Test
    void shortReviewOfManyObjectsTakesTheWholeLaneAndOthersWaitUntilTheirDeadline() throws Exception {
        listen(512, BYTES, Duration.ofSeconds(2));
        String objects = "{\"more\":[" + "{},".repeat(40_000) + "{}],";
        Socket running = pod.connectTls(post(objects + held("pod").strip().substring(1)));
        lookedUp.take();

        assertThat(readResponse(pod.connectTls(post(held("pod")))))
                .startsWith("HTTP/1.1 503")
                .contains("too many requests wait");
        lookups.release(1000);
        assertThat(readResponse(running)).startsWith(OK);
    }

    @Test
    void unreadAnswersGiveWay() throws Exception {
        listen(512, 2_500_000, NEVER);
        // The answer repeats the uid.
        String request = post(review().replace(AdmissionReviews.UID, "x".repeat(1_000_000)));
        List<Socket> unread = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            unread.add(pod.connectTls(request));
            assertThat(unread.getLast().getInputStream().read()).isEqualTo('H');
        }

        assertThat(readResponse(unread.getFirst()).length()).isLessThan(1_000_000);
        assertThat(readResponse(unread.getLast()).length()).isGreaterThan(1_000_000);
    }

    @Test
    void requestBeforeTheLastAnswerEndsTheConnection() throws Exception {
        listen(512, BYTES, NEVER);
        Socket hasty = pod.connectTls(post(review()) + GET.repeat(100));

        assertThat(readResponse(hasty)).startsWith(OK);
        assertThat(readResponse(hasty)).isEmpty();
    }

    @Test
    void tooManyHeadersAndTooLongChunkedBodiesAreRefused() throws Exception {
        listen(512, BYTES, NEVER);
        String chunks = "Transfer-Encoding: chunked\r\n\r\n300001\r\n" + " ".repeat(0x300001);

        assertThat(readResponse(pod.connectTls(REQUEST_HEAD + "a:\r\n".repeat(100))))
                .contains(" 431 ");
        assertThat(readResponse(pod.connectTls(REQUEST_HEAD + chunks))).startsWith("HTTP/1.1 413");
    }

    @Test
    void bracesInStringsAreNoEntries() throws Exception {
        listen(512, BYTES, NEVER);
        ObjectNode review = AdmissionReviews.of(PLAIN.pod(), Scenario.NAMESPACE);
        review.withObject("/request/object/metadata/annotations").put("note", "\\\"" + "{}".repeat(6000) + "\\");
        String containers = review.toString().replace("\"containers\":[", "\"containers\":[" + "{},".repeat(6000));
        String utf16 = new String(containers.getBytes(StandardCharsets.UTF_16LE), StandardCharsets.ISO_8859_1);

        assertThat(readResponse(pod.connectTls(post(review.toString())))).startsWith(OK);
        assertThat(readResponse(pod.connectTls(post(containers))))
                .startsWith("HTTP/1.1 400")
                .contains("at most 5000 containers");
        assertThat(readResponse(pod.connectTls(post(utf16))))
                .startsWith("HTTP/1.1 400")
                .contains("UTF-8");
    }

    private static String review() {
        return AdmissionReviews.of(PLAIN.pod(), Scenario.NAMESPACE).toString();
    }

    /** A large review whose lookup waits for the test. */
    private static String held(String name) {
        ObjectNode review = AdmissionReviews.of(PLAIN.pod(), Scenario.NAMESPACE);
        review.withObject("/request/object/metadata/annotations").put("holdfast.dev/locks", "held-" + name);
        return " ".repeat(250_000) + review;
    }

    private final class HeldLookups implements ClusterLookup {
        private final ClusterLookup others = PLAIN.locks();

        @Override
        public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
            if (!name.startsWith("held-")) {
                return others.find(kind, namespace, name);
            }
            lookedUp.add(name);
            lookups.acquireUninterruptibly();
            return Optional.empty();
        }
    }
}
