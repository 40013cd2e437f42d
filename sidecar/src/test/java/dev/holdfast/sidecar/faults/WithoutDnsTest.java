package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Java's file of hosts stands for DNS. A named pipe in its place never responds. */
@Timeout(60)
class WithoutDnsTest {

    private static final Duration LEASE = Duration.ofSeconds(2);
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final String HOST = "holdfast-own-0.shop.svc";

    @Test
    void runningSidecarFollowsTheClusterIpOfItsFile(@TempDir Path folder) throws Exception {
        // No server listens at this address.
        Path hosts = Files.writeString(folder.resolve("hosts"), "127.0.0.9 " + HOST + " holdfast-own-0-ip.shop.svc\n");
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            List<Endpoint> byName = cluster.set().nodes().stream()
                    .map(node -> new Endpoint(HOST, node.port()))
                    .toList();
            try (var sidecar = new SidecarProcess(
                    "pod-a",
                    "payments",
                    LEASE,
                    cluster.set(),
                    byName,
                    Map.of(),
                    List.of("-Djdk.net.hosts.file=" + hosts))) {
                sidecar.await(PATIENCE, state -> state.getString("state").equals("NoQuorum"));
                sidecar.changeSettings(file -> {
                    file.getJsonObject("nodeSet").put("clusterIPs", JsonObject.of(HOST, "127.0.0.1"));
                    return file;
                });
                Thread.sleep(LEASE.plusSeconds(1));
                assertThat(sidecar.state().orElseThrow().getString("state")).isEqualTo("NoQuorum");

                CommandLine.of("sh", "-c", "mkfifo pipe && mv pipe hosts")
                        .in(folder)
                        .output();

                sidecar.await(PATIENCE, state -> state.getBoolean("held"));
                assertThat(sidecar.log()).doesNotContain("configuration change ignored");
            }
        }
    }
}
