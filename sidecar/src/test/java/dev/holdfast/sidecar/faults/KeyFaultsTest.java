package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Keys of sidecars that are killed, frozen or terminated. */
@Tag("slice-keys")
@Timeout(120)
class KeyFaultsTest extends TwoSidecars {

    private static JsonObject acquired(CompletableFuture<HttpResponse<String>> answer) throws Exception {
        HttpResponse<String> response = answer.get(AWAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        assertThat(response.statusCode()).as(response.body()).isEqualTo(201);
        return new JsonObject(response.body());
    }

    private static void assertLarger(JsonObject token, JsonObject than) {
        assertThat(token.getLong("fencingToken")).isGreaterThan(than.getLong("fencingToken"));
    }

    private CompletableFuture<HttpResponse<String>> waiterInB() {
        CompletableFuture<HttpResponse<String>> waiter = b.acquireAsync("key", "{\"wait\":\"40s\"}");
        await().during(Duration.ofMillis(300)).until(() -> !waiter.isDone());
        return waiter;
    }

    @Test
    void keyOfAKilledSidecarIsFreeAfterItsLease() throws Exception {
        JsonObject first = acquired(a.acquireAsync("key", "{\"autoRenew\":true}"));
        CompletableFuture<HttpResponse<String>> waiter = waiterInB();
        a.kill();
        assertLarger(acquired(waiter), first);
    }

    @Test
    void frozenSidecarNeverReportsAnExpiredKeyAsHeld() throws Exception {
        JsonObject first = acquired(a.acquireAsync("key", "{\"autoRenew\":true}"));
        try (EventReader stream = a.hold("held")) {
            assertThat(stream.next().held()).isTrue();
            CompletableFuture<HttpResponse<String>> waiter = waiterInB();
            a.signal("STOP");
            List<CompletableFuture<HttpResponse<String>>> askedWhileFrozen = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                askedWhileFrozen.add(a.leaseAsync(first.getString("leaseId")));
            }
            JsonObject second = acquired(waiter);
            acquired(b.acquireAsync("held", "{\"wait\":\"40s\"}"));
            a.signal("CONT");
            for (CompletableFuture<HttpResponse<String>> answer : askedWhileFrozen) {
                assertThat(answer.get(20, TimeUnit.SECONDS).statusCode()).isEqualTo(410);
            }
            assertThat(stream.await("lost").held()).isFalse();
            stream.awaitEnd();
            assertThat(stream.seen().stream().skip(1)).noneMatch(EventReader.Event::held);
            assertLarger(second, first);
        }
    }

    @Test
    void terminatedSidecarReleasesItsKeysAndAnswersItsWaiters() throws Exception {
        JsonObject first = acquired(a.acquireAsync("key", "{\"autoRenew\":true}"));
        acquired(b.acquireAsync("of-b", "{\"autoRenew\":true}"));
        CompletableFuture<HttpResponse<String>> waiter = waiterInB();
        CompletableFuture<HttpResponse<String>> waiterInA = a.acquireAsync("of-b", "{\"wait\":\"60s\"}");
        await().during(Duration.ofMillis(300)).until(() -> !waiterInA.isDone());
        try (EventReader stream = a.hold("held")) {
            assertThat(stream.next().held()).isTrue();
            assertThat(a.terminate()).isZero();
            assertLarger(acquired(waiter), first);
            awaitHandoverToB("orders");
            assertThat(waiterInA.get(5, TimeUnit.SECONDS).statusCode()).isEqualTo(503);
            assertThat(stream.await("lost").held()).isFalse();
            stream.awaitEnd();
        }
    }

    @Test
    void hungNodeDelaysNeitherTheShutdownNorTheNextHolder() throws Exception {
        JsonObject first = acquired(a.acquireAsync("key", "{\"autoRenew\":true,\"leaseDuration\":\"2s\"}"));
        CompletableFuture<HttpResponse<String>> waiter = waiterInB();
        proxiesOfA.getFirst().dropAllData();
        a.signal("TERM");
        assertLarger(acquired(waiter), first);
        // If the release had waited for the node, the lease would have expired before.
        awaitHandoverToB("orders");
        assertThat(a.terminate()).isZero();
    }
}
