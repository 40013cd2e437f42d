package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The whole API works with BusyBox's wget, which sends only GET and POST, and labels each body as a form. */
@Timeout(60)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BusyBoxTest {

    private ApiFixture pods;

    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture();
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
    }

    @Test
    void onlyTheReleaseByDeleteNeedsAnotherMethod() {
        assertThat(pods.api.routeSignatures())
                .filteredOn(call -> !call.startsWith("GET ") && !call.startsWith("POST "))
                .containsExactly("DELETE /v1/leases/:leaseId");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            empty | ''          | ''               | 0
            plain | ''          | {}               | 0
            body  | ''          | {"keepFor":"1h"} | 60
            query | ?keepFor=1h | ''               | 60
            """)
    void wgetAcquiresRenewsAndReleasesAKey(String key, String query, String body, int keptMinutes) throws Exception {
        assumeTrue(Executables.has("busybox"), "needs busybox");
        String path = "/v1/locks/orders/keys/" + key;
        String lease =
                "/v1/leases/" + new JsonObject(wget(path + "/acquire", "{\"autoRenew\":true}")).getString("leaseId");
        assertThat(new JsonObject(wget(lease + "/renew", "")).getBoolean("held"))
                .isTrue();

        wget(lease + "/release" + query, body);

        JsonObject state = new JsonObject(pods.get(pods.portOfB, path).body());
        assertThat(state.getBoolean("held")).isFalse();
        assertThat(Duration.ofMillis(state.getLong("keptForMs")))
                .isCloseTo(Duration.ofMinutes(keptMinutes), Duration.ofMinutes(1));
    }

    @Test
    void releaseWithABadKeepForIsRefusedAndKeepsTheLease() throws Exception {
        String lease = "/v1/leases/"
                + pods.acquireKey(pods.portOfA, "refused", "{\"autoRenew\":true}")
                        .getString("leaseId");

        ApiFixture.assertProblem(
                pods.post(pods.portOfA, lease + "/release?keepFor=1h", "{\"keepFor\":\"2h\"}"), 400, "give it once");
        ApiFixture.assertProblem(
                pods.post(pods.portOfA, lease + "/release", "{\"keepFor\":\"25h\"}"), 400, "keepFor is 25h; allowed");
        ApiFixture.assertProblem(
                pods.post(pods.portOfA, lease + "/release", "keepFor=1h"), 400, "{\"keepFor\":\"5m\"}");

        assertThat(pods.post(pods.portOfA, lease + "/release", "").statusCode()).isEqualTo(204);
    }

    /** Sends a POST, and returns the body of the response. Fails unless wget reports success. */
    private String wget(String path, String body) {
        String url = ApiFixture.uri(pods.portOfA, path).toString();
        return CommandLine.of("busybox", "wget", "-Y", "off", "-qO-", "--post-data", body, url)
                .output();
    }
}
