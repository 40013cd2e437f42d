package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.operator.certificates.IssuedCertificates;
import dev.holdfast.operator.certificates.ServingCertificate.ChainAndKey;
import dev.holdfast.operator.http.LimitedHttpServer.Limits;
import dev.holdfast.operator.webhook.AdmissionHandler.ClusterLookup;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.vertx.core.Vertx;
import java.net.Socket;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The endpoint over real HTTPS. */
class WebhookServerTest {
    private static final Scenario PLAIN = new Scenario(Scenario.FOLDERS.resolve(Path.of("deployment-pod")));
    private static final IssuedCertificates CERTIFICATES = new IssuedCertificates();

    private final Vertx vertx = Vertx.vertx();
    private final List<String> counted = Collections.synchronizedList(new ArrayList<>());
    private final CountDownLatch slow = new CountDownLatch(1);
    private final ClusterLookup lookup = new SlowOrBroken(PLAIN.locks(), slow);
    private WebhookServer server =
            new WebhookServer(vertx, 0, new AdmissionHandler(Scenario.SETTINGS, lookup, this::count));

    private void count(String decision, String reason) {
        counted.add(decision + ' ' + reason);
    }

    @BeforeEach
    void listen() {
        present(CERTIFICATES.first());
    }

    @AfterEach
    void close() throws Exception {
        slow.countDown();
        server.close();
        vertx.close().toCompletionStage().toCompletableFuture().get();
    }

    @Test
    void podIsInjected() throws Exception {
        // When
        HttpsReply reply = client().post("/mutate", "application/json", review().toString());

        // Then
        assertThat(reply.status()).isEqualTo(200);
        JsonNode response = AdmissionReviews.response(reply.body());
        assertThat(response.path("uid").asText()).isEqualTo(AdmissionReviews.UID);
        assertThat(response.path("patchType").asText()).isEqualTo("JSONPatch");
        assertThat(AdmissionReviews.patched(PLAIN.pod(), response)).isEqualTo(PLAIN.yaml("expected.yaml"));
        assertThat(counted).containsExactly("inject opted-in");
    }

    @Test
    void aTakenPortIsReportedUntilItIsFree() {
        int port = server.port();
        WebhookServer first = server;
        // Servers of one Vertx would share the port.
        Vertx other = Vertx.vertx();
        try {
            server = new WebhookServer(other, port, new AdmissionHandler(Scenario.SETTINGS, lookup, this::count));

            assertThatThrownBy(() -> present(CERTIFICATES.first())).isInstanceOf(IllegalStateException.class);
            assertThat(server.listenFailure().orElseThrow()).contains("port " + port, "webhook.port");

            first.close();
            present(CERTIFICATES.first());
            assertThat(server.listenFailure()).isEmpty();
        } finally {
            server.close();
            server = new WebhookServer(vertx, 0, new AdmissionHandler(Scenario.SETTINGS, lookup, this::count));
            other.close();
        }
    }

    @Test
    void contentTypeMayNameACharset() throws Exception {
        assertThat(client().post("/mutate", "Application/JSON; charset=utf-8", review().toString())
                        .status())
                .isEqualTo(200);
    }

    @Test
    void certificateOfAnotherCaIsNotTrusted() {
        // Given
        HttpsClient client = new HttpsClient(server.port(), new IssuedCertificates().authority());

        // Then
        assertThatThrownBy(() -> client.post("/mutate", "application/json", "{}"))
                .isInstanceOf(SSLException.class);
    }

    @Test
    void renewedCertificateIsPresentedAtTheNextConnection() throws Exception {
        // Given
        X509Certificate before = client().serverCertificate();

        // When
        present(CERTIFICATES.renewed());

        // Then
        assertThat(client().serverCertificate()).isNotEqualTo(before);
        assertThat(client().post("/mutate", "application/json", review().toString())
                        .status())
                .isEqualTo(200);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "text/plain", "application/x-www-form-urlencoded", "multipart/form-data; boundary=x"})
    void otherContentTypesAreRefused(String type) throws Exception {
        assertThat(client().post("/mutate", type, review().toString()))
                .isEqualTo(new HttpsReply(415, "send application/json\n"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "no json",
                "{",
                "{} {}",
                "[]",
                "null",
                "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1beta1\",\"request\":{\"uid\":\"1\"}}",
                "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\"}",
                "{\"kind\":\"AdmissionReview\",\"apiVersion\":\"admission.k8s.io/v1\",\"request\":[]}"
            })
    void bodyThatIsNoReviewIsRefused(String body) throws Exception {
        assertThat(client().post("/mutate", "application/json", body).status()).isEqualTo(400);
    }

    @Test
    void deepNestingIsRefused() throws Exception {
        assertThat(client().post("/mutate", "application/json", "[".repeat(1_000_000))
                        .status())
                .isEqualTo(400);
    }

    @Test
    void bodyBeyondTheLimitIsRefused() throws Exception {
        assertThat(client().post("/mutate", "application/json", " ".repeat((3 << 20) + 1))
                        .status())
                .isEqualTo(413);
        assertThat(client().post("/mutate", "application/json", " ".repeat(3 << 20))
                        .status())
                .isEqualTo(400);
    }

    /** Each container would be hundreds of bytes in memory. */
    @Test
    void aPodOfAMillionEmptyContainersIsRefused() throws Exception {
        String review = review().toString().replace("\"containers\":[", "\"containers\":[" + "{},".repeat(1_000_000));

        assertThat(client().post("/mutate", "application/json", review).status())
                .isEqualTo(400);
    }

    @Test
    void unfinishedLargeReviewsBlockNoOthers() throws Exception {
        // Given
        List<Socket> unfinished = new ArrayList<>();
        String padded = " ".repeat(200_000) + review();
        try {
            for (int i = 0; i < 16; i++) {
                unfinished.add(client().sendIncompleteRequest("/mutate", padded));
            }

            // Then
            assertThat(client().post("/mutate", "application/json", review().toString())
                            .status())
                    .isEqualTo(200);
            assertThat(client().post("/mutate", "application/json", padded).status())
                    .isEqualTo(200);
        } finally {
            for (Socket socket : unfinished) {
                socket.close();
            }
        }
    }

    @Test
    void otherPathsAndMethodsAreRefused() throws Exception {
        assertThat(client().post("/", "application/json", "{}").status()).isEqualTo(404);
        assertThat(client().get("/mutate").status()).isEqualTo(405);
    }

    @Test
    void onlyNewPodsAreChanged() throws Exception {
        // Given
        ObjectNode update = review();
        update.withObject("/request").put("operation", "UPDATE");
        ObjectNode deployment = review();
        deployment.withObject("/request/kind").put("group", "apps").put("kind", "Deployment");
        ObjectNode binding = review();
        binding.withObject("/request").put("subResource", "binding");

        for (ObjectNode review : List.of(update, deployment, binding)) {
            // When
            JsonNode response =
                    AdmissionReviews.response(client().post("/mutate", "application/json", review.toString())
                            .body());

            // Then
            assertThat(response.path("allowed").asBoolean()).isTrue();
            assertThat(response.has("patch")).isFalse();
        }
        assertThat(counted).containsOnly("skip not-a-new-pod");
    }

    @ParameterizedTest
    @CsvSource({"broken, log says why", "slow, timed out after 500 ms"})
    void failureDeniesThePodWithAMessage(String lock, String message) throws Exception {
        // Given
        server.close();
        server = new WebhookServer(
                vertx, 0, new AdmissionHandler(Scenario.SETTINGS, lookup, this::count, Duration.ofMillis(500)));
        listen();
        ObjectNode review = review();
        review.withObject("/request/object/metadata/annotations").put("holdfast.dev/locks", lock);

        // When
        JsonNode response = AdmissionReviews.response(
                client().post("/mutate", "application/json", review.toString()).body());

        // Then
        assertThat(response.path("allowed").asBoolean()).isFalse();
        assertThat(response.path("status").path("code").asInt()).isEqualTo(500);
        assertThat(response.path("status").path("message").asText()).contains(message);
        assertThat(counted).containsExactly("deny failure");
    }

    @Test
    void podWithoutSpecIsDenied() throws Exception {
        // Given
        ObjectNode review = review();
        review.withObject("/request/object").remove("spec");

        // When
        JsonNode response = AdmissionReviews.response(
                client().post("/mutate", "application/json", review.toString()).body());

        // Then
        assertThat(response.path("allowed").asBoolean()).isFalse();
    }

    @Test
    void slowLookupsDoNotBlockOtherReviews() throws Exception {
        // Given
        ObjectNode review = review();
        review.withObject("/request/object/metadata/annotations").put("holdfast.dev/locks", "slow");
        List<CompletableFuture<HttpsReply>> waiting =
                IntStream.range(0, 20).mapToObj(_ -> post(review)).toList();

        // When
        HttpsReply reply = client().post("/mutate", "application/json", review().toString());

        // Then
        assertThat(AdmissionReviews.response(reply.body()).path("allowed").asBoolean())
                .isTrue();
        assertThat(waiting).allSatisfy(call -> assertThat(call.get().status()).isEqualTo(200));
    }

    /**
     * On a small machine there are more such reviews than processors, so they would block the other review if they took
     * long. More than five of them would not fit the limit of bytes.
     */
    @ParameterizedTest
    @ValueSource(ints = {100_000, 2_500_000})
    @Timeout(30)
    void longListsOfLocksDoNotBlockOtherReviews(int length) throws Exception {
        // Given
        server.close();
        Limits defaults = WebhookServer.DEFAULT_LIMITS;
        // A busy machine may need longer for these requests than the default allows.
        Limits patient = new Limits(defaults.maxConnections(), defaults.maxBufferedBytes(), Duration.ofSeconds(25));
        server = new WebhookServer(vertx, 0, new AdmissionHandler(Scenario.SETTINGS, lookup, this::count), patient);
        present(CERTIFICATES.first());
        String names =
                IntStream.range(0, length / 7).mapToObj("%06d"::formatted).collect(Collectors.joining(","));
        ObjectNode longList = review();
        longList.withObject("/request/object/metadata/annotations").put("holdfast.dev/locks", names);
        List<CompletableFuture<HttpsReply>> others = IntStream.rangeClosed(
                        0, Math.min(4, Runtime.getRuntime().availableProcessors()))
                .mapToObj(_ -> post(longList))
                .toList();

        // When
        JsonNode response = AdmissionReviews.response(post(review()).get().body());

        // Then
        assertThat(response.path("allowed").asBoolean()).isTrue();
        assertThat(others)
                .allSatisfy(
                        call -> assertThat(AdmissionReviews.response(call.get().body())
                                        .path("status")
                                        .path("message")
                                        .asText())
                                .contains("a pod takes part in at most 64 locks"));
    }

    private CompletableFuture<HttpsReply> post(ObjectNode review) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return client().post("/mutate", "application/json", review.toString());
                    } catch (Exception e) {
                        throw new IllegalStateException(e);
                    }
                },
                task -> Thread.ofPlatform().daemon().start(task));
    }

    private void present(ChainAndKey certificate) {
        server.setCertificate(certificate.chain(), certificate.key());
    }

    private HttpsClient client() {
        return new HttpsClient(server.port(), CERTIFICATES.authority());
    }

    private static ObjectNode review() {
        return AdmissionReviews.of(PLAIN.pod(), Scenario.NAMESPACE);
    }

    /** The search for lock {@code slow} takes too long, and that for {@code broken} fails. */
    private record SlowOrBroken(ClusterLookup lookup, CountDownLatch released) implements ClusterLookup {

        @Override
        public <T extends HasMetadata> Optional<T> find(Class<T> kind, String namespace, String name) {
            return switch (name) {
                case "broken" -> throw new IllegalStateException("no API server");
                case "slow" -> {
                    try {
                        released.await();
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                    yield Optional.empty();
                }
                default -> lookup.find(kind, namespace, name);
            };
        }
    }
}
