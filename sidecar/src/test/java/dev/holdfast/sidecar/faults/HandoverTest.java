package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A pod's annotation requests a hand-over to one of the waiting pods. */
@Tag("slice-rollouts")
@Timeout(120)
class HandoverTest {

    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private RedisCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private SidecarProcess sidecar(String pod) throws IOException {
        return new SidecarProcess(
                pod, "payments", LEASE, cluster.set(), cluster.set().nodes());
    }

    private static SidecarProcess following(SidecarProcess sidecar, String holder) throws Exception {
        sidecar.await(
                PATIENCE,
                state -> state.getJsonObject("holder") != null
                        && holder.equals(state.getJsonObject("holder").getString("pod")));
        return sidecar;
    }

    @Test
    void annotationHandsOverToTheNamedPod() throws Exception {
        try (SidecarProcess a = sidecar("pod-a")) {
            long token = a.await(PATIENCE, state -> state.getBoolean("held")).getLong("fencingToken");
            try (SidecarProcess b = following(sidecar("pod-b"), "pod-a");
                    SidecarProcess c = following(sidecar("pod-c"), "pod-a")) {
                a.annotate("payments", token + " pod-c");

                JsonObject next = c.await(PATIENCE, state -> state.getBoolean("held"));
                // Without the reservation, pod-b would have acquired the lock first.
                assertThat(a.log()).contains("HANDED_OVER");
                assertThat(b.log()).doesNotContain("leading");
                assertThat(next.getLong("fencingToken")).isGreaterThan(token);
                following(b, "pod-c");

                // The named pod does not wait for the lock, so another waiter acquires it.
                a.terminate();
                c.annotate("payments", next.getLong("fencingToken") + " pod-gone");
                b.await(PATIENCE, state -> state.getBoolean("held"));
            }
        }
    }

    @Test
    void annotationWithAnOldTokenOrInvalidTextHasNoEffect() throws Exception {
        try (SidecarProcess a = sidecar("pod-a")) {
            long token = a.await(PATIENCE, state -> state.getBoolean("held")).getLong("fencingToken");
            try (SidecarProcess b = following(sidecar("pod-b"), "pod-a")) {
                a.annotate("payments", (token - 1) + " pod-b");
                await().atMost(PATIENCE).until(() -> a.log().contains("hand-over requested"));
                a.annotate("payments", "now");
                await().atMost(PATIENCE).until(() -> a.log().contains("<fencing token> <pod>"));
                assertThat(a.state().orElseThrow().getLong("fencingToken")).isEqualTo(token);
                assertThat(b.log()).doesNotContain("leading");
            }
        }
    }

    @Test
    void whenHeldPodThatNothingWouldStopRefusesToHandOver() throws Exception {
        try (SidecarProcess a = new SidecarProcess(
                "pod-a",
                "payments",
                LEASE,
                cluster.set(),
                cluster.set().nodes(),
                Map.of("HOLDFAST_START", "WhenHeld"),
                List.of())) {
            long token = a.await(PATIENCE, state -> state.getBoolean("held")).getLong("fencingToken");
            try (SidecarProcess b = following(sidecar("pod-b"), "pod-a")) {
                a.annotate("payments", token + " pod-b");

                await().atMost(PATIENCE).until(() -> a.log().contains("hand-over refused"));
                await().during(LEASE).atMost(PATIENCE).until(() -> a.isHolder() && !b.isHolder());
            }
        }
    }
}
