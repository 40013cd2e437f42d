package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A real sidecar in a copy by {@code kubectl debug}, where the kubelet passes an empty value for the missing label. */
@Timeout(120)
@Tag("thorough")
class DebugCopyTest {

    private static final Duration LEASE = Duration.ofSeconds(4);
    private static final Duration PATIENCE = Duration.ofSeconds(40);
    private static final String REASON = "this pod takes no lock, because it lacks the label holdfast.dev/inject";

    private RedisCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE);
    }

    @AfterEach
    void stop() throws Exception {
        cluster.close();
    }

    private SidecarProcess sidecar(String pod, String label, String start) throws IOException {
        return new SidecarProcess(
                pod,
                "payments",
                LEASE,
                cluster.set(),
                cluster.set().nodes(),
                Map.of("HOLDFAST_INJECT_LABEL", label, "HOLDFAST_START", start),
                List.of());
    }

    private SidecarProcess copy(String start) throws IOException {
        SidecarProcess copy = sidecar("copy", "", start);
        await().atMost(PATIENCE).untilAsserted(() -> assertThat(copy.log()).contains(REASON));
        return copy;
    }

    @Test
    void aCopyLeavesTheLockToOthersAndSaysWhy() throws Exception {
        try (SidecarProcess copy = copy("Always");
                SidecarProcess original = sidecar("original", "true", "Always")) {
            original.await(PATIENCE, state -> state.getBoolean("held"));

            for (String path : List.of(
                    "/",
                    "/v1/locks",
                    "/v1/locks/payments?until=held",
                    "/v1/locks/payments/held",
                    "/v1/locks/payments/events",
                    "/v1/locks/orders/keys/7/hold")) {
                assertSaysWhy(copy.apiGet(path));
            }
            assertSaysWhy(copy.acquireAsync("7", "{}").get());
            assertThat(original.acquireAsync("7", "{}").get().statusCode()).isEqualTo(201);
            // The application starts, also if it waits for Dapr's sidecar.
            assertThat(copy.probe("/startupz").statusCode()).isEqualTo(200);
            assertThat(copy.apiGet("/v1.0/healthz/outbound").statusCode()).isEqualTo(204);
            assertThat(copy.terminate()).isZero();
        }
    }

    private static void assertSaysWhy(HttpResponse<String> answer) {
        assertThat(answer.statusCode()).as("%s", answer).isEqualTo(503);
        assertThat(new JsonObject(answer.body()).getString("detail")).contains(REASON, "without --copy-to");
    }

    @Test
    void theApplicationOfAWhenHeldCopyDoesNotStart() throws Exception {
        try (SidecarProcess copy = copy("WhenHeld")) {
            for (String path : List.of("/startupz", "/startupz?wait")) {
                HttpResponse<String> answer = copy.probe(path);
                assertThat(answer.statusCode()).isEqualTo(503);
                assertThat(answer.body()).contains(REASON);
            }
            assertThat(copy.probe("/livez").statusCode()).isEqualTo(200);
            assertThat(copy.log()).contains("the containers of this pod never start");
        }
    }
}
