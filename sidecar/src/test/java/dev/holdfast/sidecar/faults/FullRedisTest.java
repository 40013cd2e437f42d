package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.holdfast.redlock.internal.redis.RedisProcess;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a real sidecar tells its callers and its log while Redis is out of memory. */
@Timeout(90)
@Tag("slice-sidecar")
class FullRedisTest {

    private static final Duration LEASE = Duration.ofSeconds(3);
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    /** The oldest server, which words its errors differently, is the first of {@link RedisProcess#executables}. */
    @ParameterizedTest
    @CsvSource({
        "false, false, true, raise spec.resources.limits.memory",
        "false, false, false, raise spec.resources.limits.memory",
        "true, false, false, raise clusterNodeSet.resources.limits.memory",
        "false, true, false, raise maxmemory",
    })
    void everyRefusalNamesTheCauseAndTheLogDoesOnce(
            boolean functions, boolean external, boolean isOldestServer, String remedy, @TempDir Path directory)
            throws Exception {
        List<Path> servers = RedisProcess.executables().toList();
        assumeFalse(functions && servers.size() == 1, "install Redis 7 or Valkey to run this test");
        try (RedisProcess redis = new RedisProcess(isOldestServer ? servers.getFirst() : servers.getLast())) {
            NodeSet set = new NodeSet(
                    "small",
                    UUID.randomUUID().toString(),
                    List.of(redis.endpoint()),
                    LEASE,
                    false,
                    functions,
                    Security.none(),
                    external);
            if (functions) {
                NodeSetAdmin.loadFunctions(set);
            }
            NodeSetAdmin.create(set);
            Path locks = Files.createDirectories(directory.resolve("locks"));
            JsonObject config = SidecarProcess.config(SidecarProcess.MUTEX, "Mutex", LEASE, set, set.nodes());
            config.getJsonObject("nodeSet").put("functions", functions).put("external", external);
            Files.writeString(locks.resolve(SidecarProcess.MUTEX + ".json"), config.encode());
            Map<String, String> environment =
                    Map.of("HOLDFAST_CONFIG", directory.toString(), "HOLDFAST_LOG_FORMAT", "json");
            try (SidecarProcess sidecar = new SidecarProcess(
                    "pod-a", SidecarProcess.MUTEX, LEASE, set, set.nodes(), environment, List.of())) {
                await().atMost(PATIENCE)
                        .ignoreExceptions()
                        .until(() -> acquire(sidecar, "10s").statusCode() / 100 == 2);

                redis.command("CONFIG SET maxmemory 1");

                for (String wait : List.of("0s", "0s", "1s", "0s", "1s")) {
                    HttpResponse<String> refusal = acquire(sidecar, wait);
                    assertThat(refusal.statusCode()).isEqualTo(503);
                    assertThat(refusal.body()).contains("it is out of memory");
                }
                redis.command("CONFIG SET maxmemory 0");
                assertThat(acquire(sidecar, "20s").statusCode() / 100).isEqualTo(2);
                assertThat(sidecar.terminate()).isZero();
                assertThat(sidecar.log().lines().filter(line -> line.contains("Redis is full")))
                        .singleElement()
                        .asString()
                        .contains("WARN", "small", remedy);
            }
        }
    }

    private static HttpResponse<String> acquire(SidecarProcess sidecar, String wait) throws Exception {
        String path = "/v1/locks/" + SidecarProcess.MUTEX + "/keys/" + UUID.randomUUID() + "/acquire";
        return sidecar.send("POST", path, "{\"wait\":\"" + wait + "\"}").get();
    }
}
