package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.Vertx;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(90)
class HealthServerTest {

    private final Vertx vertx = Vertx.vertx();
    private final HttpClient client = HttpClient.newHttpClient();

    @AfterEach
    void stop() throws Exception {
        client.close();
        vertx.close().toCompletionStage().toCompletableFuture().get(10, TimeUnit.SECONDS);
    }

    private int serve(List<InternalElection> awaited) throws Exception {
        return new HealthServer(vertx, awaited, () -> "")
                .listen("127.0.0.1", 0)
                .toCompletionStage()
                .toCompletableFuture()
                .get(10, TimeUnit.SECONDS)
                .actualPort();
    }

    private CompletableFuture<Integer> status(int port, String path) {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                .build();
        return client.sendAsync(request, BodyHandlers.discarding()).thenApply(HttpResponse::statusCode);
    }

    @Test
    void applicationWithoutAwaitedLocksStartsAtOnce() throws Exception {
        int port = serve(List.of());
        assertThat(status(port, "/startupz").get()).isEqualTo(200);
        assertThat(status(port, "/startupz?wait").get()).isEqualTo(200);
        assertThat(status(port, "/livez").get()).isEqualTo(200);
    }

    /**
     * The whole network can open connections. If they blocked the kubelet, it would restart the sidecar, and the pod
     * would lose its locks.
     */
    @ParameterizedTest
    @ValueSource(strings = {"", "GET /livez HTTP/1.1\r\nHost: a", "GET /startupz?wait HTTP/1.1\r\nHost: a\r\n\r\n"})
    void openConnectionsDoNotBlockProbes(String said) throws Exception {
        List<Socket> open = new ArrayList<>();
        try (RedisCluster cluster = new RedisCluster(1, Duration.ofSeconds(2));
                InternalElection never =
                        new InternalElection(cluster.client("pod-a"), Lock.named("payments", Duration.ofSeconds(2)))) {
            int port = serve(List.of(never));
            for (int i = 0; i < 600; i++) {
                Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
                open.add(socket);
                socket.getOutputStream().write(said.getBytes(StandardCharsets.US_ASCII));
            }

            assertThat(status(port, "/livez").get(5, TimeUnit.SECONDS)).isEqualTo(200);
            assertThat(status(port, "/metrics").get(5, TimeUnit.SECONDS)).isEqualTo(200);
        } finally {
            for (Socket socket : open) {
                socket.close();
            }
        }
    }

    @Test
    void waitingStartupProbeSucceedsWhenTheLockIsHeld() throws Exception {
        Lock lock = Lock.named("payments", Duration.ofSeconds(2));
        try (RedisCluster cluster = new RedisCluster(3, Duration.ofSeconds(2));
                InternalElection before = new InternalElection(cluster.client("pod-a"), lock);
                InternalElection election = new InternalElection(cluster.client("pod-b"), lock)) {
            before.start();
            Awaitility.await().until(() -> before.leadership() instanceof Leadership.Leading);
            int port = serve(List.of(election));
            election.start();

            CompletableFuture<Integer> waiting = status(port, "/startupz?wait");
            assertThat(status(port, "/startupz").get()).isEqualTo(503);
            assertThat(status(port, "/livez").get()).isEqualTo(200);
            assertThat(waiting).isNotDone();

            before.handOver(Optional.of(Duration.ofSeconds(30)));

            assertThat(waiting.get(20, TimeUnit.SECONDS)).isEqualTo(200);
            assertThat(status(port, "/startupz").get()).isEqualTo(200);
        }
    }

    @Test
    void startupProbePromisesTheLock() throws Exception {
        Lock lock = Lock.named("payments", Duration.ofSeconds(2));
        try (RedisCluster cluster = new RedisCluster(1, Duration.ofSeconds(2));
                InternalElection election = new InternalElection(cluster.client("pod-a"), lock)) {
            CompletableFuture<Duration> promised = new CompletableFuture<>();
            election.observe(event -> {
                if (event instanceof ElectionEvent.HandingOver handingOver) {
                    promised.complete(handingOver.promised());
                }
            });
            int port = serve(List.of(election));
            election.start();
            assertThat(status(port, "/startupz?wait").get(20, TimeUnit.SECONDS)).isEqualTo(200);

            election.handOver(Optional.empty());

            assertThat(promised.get(10, TimeUnit.SECONDS)).isPositive();
        }
    }
}
