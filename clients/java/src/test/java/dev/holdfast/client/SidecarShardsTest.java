package dev.holdfast.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the contract of shards with real sidecars and Redis nodes. */
class SidecarShardsTest extends ShardsContract {

    private static final Duration LEASE = Duration.ofSeconds(10);

    private static RedisCluster cluster;
    private static SidecarProcess a;
    private static SidecarProcess b;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        cluster = new RedisCluster(3, LEASE);
        a = sidecar("pod-a", directory);
        b = sidecar("pod-b", directory);
        await().atMost(Duration.ofSeconds(60))
                .until(() -> a.state().isPresent() && b.state().isPresent());
    }

    private static SidecarProcess sidecar(String pod, Path directory) throws IOException {
        Path config = directory.resolve(pod);
        Files.writeString(
                Files.createDirectories(config.resolve("locks")).resolve("outbox.json"),
                SidecarProcess.config(
                                "outbox",
                                "Shards",
                                LEASE,
                                cluster.set(),
                                cluster.set().nodes())
                        .put("shards", SHARDS)
                        .encode());
        return new SidecarProcess(
                pod,
                "reports",
                LEASE,
                cluster.set(),
                cluster.set().nodes(),
                Map.of(
                        "HOLDFAST_CONFIG",
                        config.toString(),
                        "HOLDFAST_STATE",
                        Files.createDirectory(directory.resolve(pod + "-state")).toString()),
                List.of());
    }

    @AfterAll
    static void stop() {
        a.close();
        b.close();
        cluster.close();
    }

    @Override
    Holdfast connect(String pod) {
        return Holdfast.connect(URI.create((pod.equals("a") ? a : b).baseUrl()));
    }

    @Test
    @Tag("slice-shards")
    void workGoesOnWhileTheSidecarRestarts() throws Exception {
        try (Holdfast one = connect("a")) {
            work("a", one);
            awaitShards(SHARDS, 0);
            Map<Integer, Long> before = tokens();

            a.kill();
            a.restart();

            // After a whole lease, only answers of the new process can have kept the work alive.
            Thread.sleep(LEASE);
            awaitShards(SHARDS, 0);
            assertThat(tokens()).isEqualTo(before);
        }
    }

    @Test
    @Tag("slice-shards")
    void workOfAFrozenSidecarEndsBeforeTheNextOwnerStarts() throws Exception {
        try (Holdfast one = connect("a");
                Holdfast other = connect("b")) {
            work("a", one);
            work("b", other);
            awaitShards(SHARDS / 2, SHARDS / 2);
            Map<Integer, Long> before = tokens();

            a.signal("STOP");
            try {
                awaitShards(0, SHARDS);
            } finally {
                a.signal("CONT");
            }

            assertThat(tokens().values()).filteredOn(before::containsValue).hasSize(SHARDS / 2);
            awaitShards(SHARDS / 2, SHARDS / 2);
        }
    }
}
