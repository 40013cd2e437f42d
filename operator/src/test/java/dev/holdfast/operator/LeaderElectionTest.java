package dev.holdfast.operator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.operator.leader.LeaderElection;
import io.fabric8.kubernetes.client.ConfigBuilder;
import io.fabric8.kubernetes.client.KubernetesClient;
import io.fabric8.kubernetes.client.KubernetesClientBuilder;
import io.fabric8.kubernetes.client.KubernetesClientException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The API server is overloaded, not ready, unreachable, or refuses this replica. */
class LeaderElectionTest {

    /** Makes the server close each connection without a response. */
    private static final int NO_RESPONSE = 0;

    @TempDir
    private Path directory;

    private final AtomicInteger requests = new AtomicInteger();
    private HttpServer server;
    private KubernetesClient client;
    private int answer = 503;

    @BeforeEach
    void start() throws IOException {
        serve(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
        client = new KubernetesClientBuilder()
                .withConfig(new ConfigBuilder()
                        .withAutoConfigure(false)
                        .withMasterUrl("http://127.0.0.1:" + server.getAddress().getPort())
                        .build())
                .build();
    }

    private void serve(InetSocketAddress address) throws IOException {
        server = HttpServer.create(address, 0);
        server.createContext("/", call -> {
            requests.incrementAndGet();
            if (answer != NO_RESPONSE) {
                call.sendResponseHeaders(answer, -1);
            }
            call.close();
        });
        server.start();
    }

    @AfterEach
    void stop() {
        client.close();
        server.stop(0);
    }

    /** Its certificate is mounted, so only leader election calls the API server. */
    private OperatorApp replica() {
        return new OperatorApp(Replicas.config(Set.of(), directory.toString()), client, new FakeNodes(_ -> ""));
    }

    @ParameterizedTest
    @ValueSource(ints = {408, 429, 500, 503, 504})
    void aTemporaryErrorIsRetried(int code) throws Exception {
        answer = code;
        try (OperatorApp replica = replica()) {
            replica.start();
            int before = requests.get();

            // The second request is the first retry.
            await().atMost(Duration.ofSeconds(30)).until(() -> requests.get() > before + 1);
            assertThat(replica.isLeading()).isFalse();
        }
    }

    @Test
    void anUnreachableApiServerIsRetried() throws Exception {
        InetSocketAddress address = server.getAddress();
        server.stop(0);
        try (OperatorApp replica = replica()) {
            replica.start();
            answer = NO_RESPONSE;
            serve(address);

            // The HTTP client may repeat a request once by itself, so only the third one proves a retry.
            await().atMost(Duration.ofSeconds(30)).until(() -> requests.get() > 2);
        }
    }

    /** Loops that fail at once would otherwise list all resources again and again. */
    @Test
    void loopsThatFailStartAgainAfterAPause() throws Exception {
        answer = 404; // No replica has created the lease yet.
        AtomicInteger starts = new AtomicInteger();
        LeaderElection leadership = new LeaderElection(
                client,
                "holdfast-system",
                "one",
                _ -> {
                    starts.incrementAndGet();
                    throw new IllegalStateException("the API server refuses the cluster's node set");
                },
                _ -> Optional.empty());
        leadership.start();

        await().until(() -> starts.get() > 1);
        leadership.close();

        assertThat(starts).hasValueLessThan(4);
    }

    @Test
    void aReplicaWhoseTokenHasBecomeInvalidIsNotReadyAndSaysWhatToDo() throws Exception {
        answer = 503;
        try (OperatorApp replica = replica()) {
            replica.start();

            answer = 401;
            await().atMost(Duration.ofSeconds(30))
                    .until(() -> replica.notReadyReasons()
                            .toString()
                            .contains("ServiceAccount was created again; run kubectl rollout restart"));

            answer = 404;
            await().atMost(Duration.ofSeconds(30))
                    .until(() -> !replica.notReadyReasons().toString().contains("token"));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {401, 403})
    void aRefusalEndsTheStart(int code) {
        answer = code;
        try (OperatorApp replica = replica()) {
            assertThatThrownBy(replica::start)
                    .isInstanceOfSatisfying(
                            KubernetesClientException.class,
                            refused -> assertThat(refused.getCode()).isEqualTo(code));
        }
    }
}
