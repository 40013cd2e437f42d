package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What ends a pinned key, in two pods on real nodes. The engine's {@code PinTest} has the failures. */
@Timeout(60)
class PinnedKeysTest extends TwoPods {

    private static final String PIN = "{\"pinFor\":\"48h\",\"pinAtLeast\":\"1h\"}";

    private JsonObject state(String lock, String key) throws Exception {
        return new JsonObject(
                pods.get(pods.portOfB, "/v1/locks/" + lock + "/keys/" + key).body());
    }

    private HttpResponse<String> revoke(int port, String key, String field, Object value) throws Exception {
        return pods.post(
                port,
                "/v1/locks/orders/revoke",
                JsonObject.of("key", key, field, value).encode());
    }

    private void awaitKeptForAboutAnHour(String lock, String key) {
        await().untilAsserted(
                        () -> assertThat(state(lock, key).getLong("keptForMs")).isBetween(3_500_000L, 3_600_000L));
    }

    @Test
    void minimumTimeOutlastsAReleaseTheCallersDeathAndMaxHold() throws Exception {
        pods.delete(
                pods.portOfA,
                "/v1/leases/" + pods.acquireKey(pods.portOfA, "released", PIN).getString("leaseId"));
        awaitKeptForAboutAnHour("orders", "released");

        pods.acquireKey(pods.portOfA, "abandoned", PIN);
        pods.held().orElseThrow().releaseAsAbandoned();
        awaitKeptForAboutAnHour("orders", "abandoned");

        pods.acquireKey(pods.portOfA, "bounded", "limited", PIN);
        awaitKeptForAboutAnHour("bounded", "limited");
    }

    @Test
    void extensionReplacesBothTimes() throws Exception {
        String renew =
                "/v1/leases/" + pods.acquireKey(pods.portOfA, "extended", PIN).getString("leaseId") + "/renew";
        ApiFixture.assertProblem(pods.post(pods.portOfA, renew, "{}"), 400, "needs no renewal");

        assertThat(pods.post(pods.portOfA, renew, "{\"pinFor\":\"2s\"}").statusCode())
                .isEqualTo(200);

        await().until(() -> state("orders", "extended"), it -> !it.getBoolean("held") && it.getLong("keptForMs") == 0);
        assertThat(pods.post(pods.portOfA, renew, PIN).statusCode()).isEqualTo(410);
    }

    @Test
    void ownSidecarRevokesAPinOnlyByItsIdAndDoesNotTakeItBack() throws Exception {
        JsonObject lease = pods.acquireKey(pods.portOfA, "own", PIN);

        ApiFixture.assertProblem(
                revoke(pods.portOfA, "own", "fencingToken", lease.getLong("fencingToken")), 409, "told to stop");
        String pinId = state("orders", "own").getString("pinId");
        assertThat(revoke(pods.portOfA, "own", "pinId", pinId).statusCode()).isEqualTo(200);

        await().until(() -> state("orders", "own"), it -> !it.getBoolean("held") && it.getLong("keptForMs") == 0);
        ApiFixture.assertProblem(pods.get(pods.portOfA, "/v1/leases/" + lease.getString("leaseId")), 410, "revoked");
    }

    @Test
    void otherSidecarClearsThePinOfADeadProcess() throws Exception {
        pods.leavePinBehind("left");
        String pinId = state("orders", "left").getString("pinId");

        assertThat(revoke(pods.portOfB, "left", "pinId", "other" + pinId).statusCode())
                .isEqualTo(404);
        assertThat(revoke(pods.portOfB, "left", "pinId", pinId).statusCode()).isEqualTo(200);

        JsonObject next = pods.acquireKey(pods.portOfA, "left", "{\"wait\":\"30s\",\"autoRenew\":true}");
        assertThat(state("orders", "left").fieldNames()).doesNotContain("pinId");
        pods.delete(pods.portOfA, "/v1/leases/" + next.getString("leaseId"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "orders | {\"pinFor\":\"99ms\"} | allowed: 100ms to",
                "orders | {\"pinFor\":\"48h\",\"pinAtLeast\":\"25h\"} | pinAtLeast is 25h",
                "orders | {\"pinFor\":\"1s\",\"pinAtLeast\":\"2s\"} | at least as long",
                "orders | {\"pinAtLeast\":\"2s\"} | needs a pinFor",
                "orders | {\"pinFor\":\"1h\",\"autoRenew\":true} | leave those out",
                "shared | {\"pinFor\":\"1h\"} | holders: 1"
            })
    void problemNamesTheCause(String lock, String body, String cause) throws Exception {
        ApiFixture.assertProblem(pods.post(pods.portOfA, "/v1/locks/" + lock + "/keys/x/acquire", body), 400, cause);
    }
}
