package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import java.net.ConnectException;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A Job that is over before its sidecar has started. The file of a lock is a pipe, at which the start waits. */
@Timeout(90)
@Tag("thorough")
class EarlyEndTest {

    private static final Duration LEASE = Duration.ofSeconds(4);

    private Path pipe;
    private RedisCluster cluster;
    private SidecarProcess sidecar;
    private Socket hook;

    @BeforeEach
    void startUntilThePipe(@TempDir Path config) throws Exception {
        pipe = Files.createDirectories(config.resolve("locks")).resolve("orders.json");
        CommandLine.of("mkfifo", pipe.toString()).output();
        cluster = new RedisCluster(1, LEASE);
        sidecar = new SidecarProcess(
                "pod",
                "payments",
                LEASE,
                cluster.set(),
                cluster.set().nodes(),
                Map.of("HOLDFAST_CONFIG", config.toString()),
                List.of());
        URI api = URI.create(sidecar.baseUrl());
        hook = await().atMost(Duration.ofSeconds(40))
                .ignoreException(ConnectException.class)
                .until(() -> new Socket(api.getHost(), api.getPort() + 1), Socket::isConnected);
    }

    @AfterEach
    void stop() throws Exception {
        sidecar.close();
        cluster.close();
        hook.close();
    }

    @Test
    void preStopHookWaitsForTheStartAndSucceeds() throws Exception {
        hook.getOutputStream().write("GET /ending HTTP/1.1\r\nHost: pod\r\n\r\n".getBytes(StandardCharsets.US_ASCII));

        Files.writeString(
                pipe,
                SidecarProcess.config(
                                "orders",
                                "Mutex",
                                LEASE,
                                cluster.set(),
                                cluster.set().nodes())
                        .encode());

        assertThat(hook.getInputStream().readNBytes(12))
                .asString(StandardCharsets.US_ASCII)
                .isEqualTo("HTTP/1.1 200");
        assertThat(sidecar.terminate()).isZero();
    }

    @Test
    void signalDuringTheStartIsNoError() throws Exception {
        assertThat(sidecar.terminate()).isZero();
    }
}
