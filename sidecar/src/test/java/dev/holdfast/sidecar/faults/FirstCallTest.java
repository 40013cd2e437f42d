package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.json.JsonObject;
import java.io.Writer;
import java.net.ConnectException;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** An application that starts beside its sidecar, and calls it only once. */
@Timeout(90)
@Tag("thorough")
class FirstCallTest {

    private static final Duration LEASE = Duration.ofSeconds(4);

    /** The file of a lock is a pipe here, so the sidecar cannot get beyond its configuration before the call. */
    @Test
    void aCallBeforeTheSidecarHasReadItsLocksWaitsAndGetsItsKey(@TempDir Path config) throws Exception {
        Path file = Files.createDirectories(config.resolve("locks")).resolve("orders.json");
        CommandLine.of("mkfifo", file.toString()).output();
        try (RedisCluster cluster = new RedisCluster(3, LEASE);
                SidecarProcess sidecar = new SidecarProcess(
                        "pod",
                        "payments",
                        LEASE,
                        cluster.set(),
                        cluster.set().nodes(),
                        Map.of("HOLDFAST_CONFIG", config.toString()),
                        List.of());
                Socket call = connect(URI.create(sidecar.baseUrl()))) {
            call.getOutputStream()
                    .write(
                            "POST /v1/locks/orders/keys/7/acquire HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
                                    .getBytes(StandardCharsets.US_ASCII));

            JsonObject orders = SidecarProcess.config(
                    "orders", "Mutex", LEASE, cluster.set(), cluster.set().nodes());
            try (Writer pipe = Files.newBufferedWriter(file)) {
                // The sidecar reads the file again for the addresses of the nodes, and a pipe would block it.
                Files.delete(file);
                Files.writeString(file, orders.encode());
                pipe.write(orders.encode());
            }

            assertThat(new String(call.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                    .startsWith("HTTP/1.1 201")
                    .contains("fencingToken");
        }
    }

    private static Socket connect(URI sidecar) {
        return await().atMost(Duration.ofSeconds(40))
                .ignoreException(ConnectException.class)
                .until(() -> new Socket(sidecar.getHost(), sidecar.getPort()), Socket::isConnected);
    }
}
