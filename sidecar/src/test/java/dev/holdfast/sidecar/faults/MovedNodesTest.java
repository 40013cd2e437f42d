package dev.holdfast.sidecar.faults;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Nodes whose names get new addresses, as after a replacement of their pods. */
@Timeout(60)
@Tag("thorough")
class MovedNodesTest {

    private static final Duration LEASE = Duration.ofSeconds(2);

    /** Much less than the 30 seconds for which Java caches an address by default. */
    private static final Duration PATIENCE = Duration.ofSeconds(10);

    @Test
    void sidecarFindsANewAddressWithinSeconds(@TempDir Path folder) throws Exception {
        Path hosts = folder.resolve("hosts");
        // No server listens at this address.
        Files.writeString(hosts, "127.0.0.9 node.test\n");
        try (RedisCluster cluster = new RedisCluster(3, LEASE)) {
            List<Endpoint> byName = cluster.set().nodes().stream()
                    .map(node -> new Endpoint("node.test", node.port()))
                    .toList();
            try (SidecarProcess sidecar = new SidecarProcess(
                    "pod-a",
                    "payments",
                    LEASE,
                    cluster.set(),
                    byName,
                    Map.of(),
                    List.of("-Djdk.net.hosts.file=" + hosts))) {
                sidecar.await(PATIENCE, state -> state.getString("state").equals("NoQuorum"));
                Files.writeString(hosts, "127.0.0.1 node.test\n");
                sidecar.await(PATIENCE, state -> state.getBoolean("held"));
            }
        }
    }
}
