package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Real sidecars order themselves by a lock's {@code prefer}, without an operator. */
@Tag("slice-rollouts")
@Timeout(180)
class PreferredHolderTest {

    private static final Duration LEASE = Duration.ofSeconds(4);
    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private final List<SidecarProcess> sidecars = new ArrayList<>();
    private RedisCluster cluster;

    @TempDir
    private Path folder;

    @BeforeEach
    void startNodes() throws Exception {
        cluster = new RedisCluster(3, LEASE);
    }

    @AfterEach
    void stop() {
        sidecars.forEach(SidecarProcess::close);
        cluster.close();
    }

    private void label(String pod, String zone) throws IOException {
        Files.writeString(
                Files.createDirectories(folder.resolve(pod)).resolve("labels"), "app=\"shop\"\nzone=\"" + zone + '"');
    }

    /** Starts a sidecar, and waits until it knows that pod-a holds the lock. */
    private SidecarProcess start(String pod, String start) throws Exception {
        Path locks = Files.createDirectories(folder.resolve(pod).resolve("locks"));
        JsonObject lock = SidecarProcess.config(
                        "payments",
                        "Leader",
                        LEASE,
                        cluster.set(),
                        cluster.set().nodes())
                .put("prefer", JsonArray.of(JsonObject.of("zone", "near"), JsonObject.of("zone", "next")));
        Files.writeString(locks.resolve("payments.json"), lock.encode());
        Map<String, String> environment =
                Map.of("HOLDFAST_CONFIG", folder.resolve(pod).toString(), "HOLDFAST_START", start);
        sidecars.add(new SidecarProcess(
                pod, "payments", LEASE, cluster.set(), cluster.set().nodes(), environment, List.of()));
        sidecars.getLast().await(PATIENCE, state -> TwoSidecars.holderIs(state, "pod-a"));
        return sidecars.getLast();
    }

    @ParameterizedTest
    @ValueSource(strings = {"Always", "WhenHeld"})
    void bestLivingPodTakesOverAlthoughOthersHaveWaitedLonger(String start) throws Exception {
        label("pod-c", "far");
        label("pod-d", "near");
        SidecarProcess a = start("pod-a", start);
        SidecarProcess withoutLabels = start("pod-b", start);
        SidecarProcess relabelled = start("pod-c", start);
        SidecarProcess preferred = start("pod-d", start);
        // A pod must watch a silent holder for a whole lease. All begin that together only after the next renewal.
        await().during(LEASE).atMost(PATIENCE).until(a::isHolder);

        a.kill();
        preferred.await(PATIENCE, state -> state.getBoolean("held"));

        label("pod-c", "near");
        await().atMost(PATIENCE)
                .until(() -> relabelled
                                .log()
                                .lines()
                                .filter(line -> line.contains("new rank"))
                                .count()
                        == 2);
        preferred.kill();
        relabelled.await(PATIENCE, state -> state.getBoolean("held"));
        assertThat(withoutLabels.log())
                .containsOnlyOnce("no file with its labels")
                .doesNotContain("leading");
    }
}
