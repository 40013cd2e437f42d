package dev.holdfast.sidecar.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Dapr's lock API, with the bodies and codes of its reference, in two pods on real nodes. */
@Timeout(60)
class DaprRoutesTest extends TwoPods {

    private HttpResponse<String> post(int port, String verb, JsonObject body) throws Exception {
        return pods.post(port, "/v1.0-alpha1/" + verb + "/orders", body.encode());
    }

    private static JsonObject body(String resource, String owner) {
        return new JsonObject()
                .put("resourceId", resource)
                .put("lockOwner", owner)
                .put("expiryInSeconds", 2);
    }

    private boolean lock(int port, String resource, String owner) throws Exception {
        return isLocked(post(port, "lock", body(resource, owner)));
    }

    private static boolean isLocked(HttpResponse<String> response) {
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return new JsonObject(response.body()).getBoolean("success");
    }

    private int unlock(int port, String resource, String owner) throws Exception {
        HttpResponse<String> response = post(port, "unlock", body(resource, owner));
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return new JsonObject(response.body()).getInteger("status");
    }

    @Test
    void onlyOneOwnerHoldsAResource() throws Exception {
        assertThat(lock(pods.portOfA, "my_file_name", "random_id_abc123")).isTrue();
        assertThat(lock(pods.portOfA, "my_file_name", "random_id_abc123")).isFalse();
        assertThat(lock(pods.portOfB, "my_file_name", "another_owner")).isFalse();
        assertThat(unlock(pods.portOfA, "my_file_name", "another_owner")).isEqualTo(2);
        assertThat(unlock(pods.portOfB, "my_file_name", "random_id_abc123")).isEqualTo(2);
        assertThat(unlock(pods.portOfA, "my_file_name", "random_id_abc123")).isZero();
        assertThat(unlock(pods.portOfA, "my_file_name", "random_id_abc123")).isEqualTo(1);
        assertThat(lock(pods.portOfB, "my_file_name", "another_owner")).isTrue();
        assertThat(unlock(pods.portOfB, "my_file_name", "another_owner")).isZero();
    }

    @Test
    void resourceIsFreeAfterItsExpiry() throws Exception {
        assertThat(lock(pods.portOfA, "expiring", "first")).isTrue();
        await().until(() -> lock(pods.portOfB, "expiring", "second"));
        assertThat(unlock(pods.portOfA, "expiring", "first")).isEqualTo(2);
        assertThat(unlock(pods.portOfB, "expiring", "second")).isZero();
    }

    @Test
    void expiryMayExceedTheLongestLease() throws Exception {
        Duration expiry = ApiFixture.LEASE.plusSeconds(1);
        long asked = System.nanoTime();
        assertThat(isLocked(post(pods.portOfA, "lock", body("long", "a").put("expiryInSeconds", expiry.toSeconds()))))
                .isTrue();

        await().until(() -> lock(pods.portOfB, "long", "b"));

        assertThat(Duration.ofNanos(System.nanoTime() - asked)).isGreaterThanOrEqualTo(expiry);
        assertThat(unlock(pods.portOfB, "long", "b")).isZero();
    }

    /** A call that waited would outlast the lease of this holder, and succeed. */
    @Test
    void callDoesNotWaitForAHolderThatHasDied() throws Exception {
        try (InternalRedlock dying = pods.cluster.client("pod-d")) {
            assertThat(dying.acquire(Lock.key("orders/dead", ApiFixture.LEASE), Duration.ofSeconds(10)))
                    .isInstanceOf(Acquisition.Acquired.class);
        }

        assertThat(lock(pods.portOfB, "dead", "me")).isFalse();

        await().until(() -> lock(pods.portOfB, "dead", "me"));
        assertThat(unlock(pods.portOfB, "dead", "me")).isZero();
    }

    @Test
    void singleCallSucceedsAfterTheLeaseOfAHolderThatHasDied() throws Exception {
        try (InternalRedlock dying = pods.cluster.client("pod-d")) {
            assertThat(dying.acquire(Lock.key("orders/long-dead", ApiFixture.LEASE), Duration.ofSeconds(10)))
                    .isInstanceOf(Acquisition.Acquired.class);
        }
        await().pollDelay(ApiFixture.LEASE.multipliedBy(2)).until(() -> true);

        assertThat(lock(pods.portOfB, "long-dead", "me")).isTrue();
    }

    /** Three pods can each get one of the three nodes. */
    @Test
    void oneOfSimultaneousCallsSucceeds() throws Exception {
        int portOfC = FreePorts.pair();
        try (InternalRedlock redlock = pods.cluster.client("pod-c");
                KeyLeaseRegistry keyLeaseRegistry =
                        new KeyLeaseRegistry(new SystemEnvironment(), Clock.systemUTC(), (_, _) -> {})) {
            Mutex orders =
                    new Mutex(redlock, Lock.named("orders", ApiFixture.LEASE), keyLeaseRegistry, LeaseTiming.MAX_LEASE);
            new ApiServer(
                            pods.vertx,
                            "pod-c",
                            List.of(),
                            List.of(orders),
                            List.of(),
                            keyLeaseRegistry,
                            WorkerSettings.DEFAULT)
                    .listen(portOfC)
                    .await();
            List<Integer> ports = List.of(pods.portOfA, pods.portOfB, portOfC);
            for (int round = 0; round < 20; round++) {
                String resource = "race-" + round;
                List<CompletableFuture<HttpResponse<String>>> calls = ports.stream()
                        .map(port -> pods.postAsync(
                                port,
                                "/v1.0-alpha1/lock/orders",
                                body(resource, "me").encode()))
                        .toList();
                List<Integer> winners = new ArrayList<>();
                for (int i = 0; i < ports.size(); i++) {
                    if (isLocked(calls.get(i).get())) {
                        winners.add(ports.get(i));
                    }
                }
                assertThat(winners).as(resource).hasSize(1);
                assertThat(unlock(winners.getFirst(), resource, "me")).isZero();
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"300,300", "'\"300\"',300", "300.0,300", "3e2,300", "'\"3.6E3\"',3600", "2147483647,2147483647"})
    void readsTheNamesAndNumbersOfProtobuf(String expiry, long seconds) throws Exception {
        String body = "{\"resource_id\":\"proto\",\"lock_owner\":\"me\",\"expiry_in_seconds\":" + expiry + "}";

        assertThat(isLocked(pods.post(pods.portOfA, "/v1.0-alpha1/lock/orders", body)))
                .isTrue();

        assertThat(pods.held().orElseThrow().options().leaseDuration()).isEqualTo(Duration.ofSeconds(seconds));
        assertThat(lock(pods.portOfB, "proto", "you")).isFalse();
        assertThat(unlock(pods.portOfA, "proto", "me")).isZero();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                ":2 | :1.5 | expiryInSeconds is 1.5; give a whole number",
                ":2 | :\"60s\" | expiryInSeconds is the text \"60s\"",
                ":2 | :-1 | from 1 to 2147483647",
                ":2 | :2147483648 | from 1 to 2147483647",
                ":2 | :null | expiryInSeconds is missing",
                "resourceId | ResourceID | resourceId is missing from the fields [ResourceID,",
                "\"x\" | 7 | resourceId is 7; give a text in quotes",
                "\"x\" | \"\\ud83d\" | resourceId is not UTF-8",
                "\"me\" | \"\\udc00\" | lockOwner is not UTF-8"
            })
    void problemNamesTheCause(String part, String instead, String cause) throws Exception {
        HttpResponse<String> response = pods.post(
                pods.portOfA,
                "/v1.0-alpha1/lock/orders",
                body("x", "me").encode().replace(part, instead));

        assertError(response, "ERR_MALFORMED_REQUEST");
        ApiFixture.assertProblem(response, 400, cause);
    }

    @Test
    void resourceIsAKeyOfTheLock() throws Exception {
        JsonObject taken = pods.acquireKey(pods.portOfA, "shared", "");
        assertThat(lock(pods.portOfB, "shared", "me")).isFalse();
        assertThat(unlock(pods.portOfA, "shared", "me")).isEqualTo(2);
        pods.delete(pods.portOfA, "/v1/leases/" + taken.getString("leaseId"));
        assertThat(lock(pods.portOfB, "shared", "me")).isTrue();
        assertThat(unlock(pods.portOfB, "shared", "me")).isZero();
    }

    @Test
    void problemsHaveTheErrorCodesOfDapr() throws Exception {
        assertError(post(pods.portOfA, "lock", body("", "me")), "ERR_MALFORMED_REQUEST");
        assertError(post(pods.portOfA, "lock", body("x", "")), "ERR_MALFORMED_REQUEST");
        assertError(post(pods.portOfA, "lock", body("x", "me").put("expiryInSeconds", 0)), "ERR_MALFORMED_REQUEST");
        assertError(
                pods.post(
                        pods.portOfA,
                        "/v1.0-alpha1/lock/bounded",
                        body("x", "me").put("expiryInSeconds", 60).encode()),
                "ERR_MALFORMED_REQUEST");
        assertError(pods.post(pods.portOfA, "/v1.0-alpha1/lock/orders", "[1]"), "ERR_MALFORMED_REQUEST");
        assertError(
                pods.post(
                        pods.portOfA,
                        "/v1.0-alpha1/unlock/unknown",
                        body("x", "me").encode()),
                "ERR_LOCK_STORE_NOT_FOUND");
        assertThat(unlock(pods.portOfA, "x", "me")).isEqualTo(1);
    }

    /** The third attempt would find both slots held if a refused key were not released. */
    @Test
    void lockWithSeveralHoldersIsRefusedAndReleased() throws Exception {
        for (String owner : List.of("a", "b", "c")) {
            HttpResponse<String> response = pods.post(
                    pods.portOfA,
                    "/v1.0-alpha1/lock/shared",
                    body("file", owner).put("expiryInSeconds", 60).encode());

            assertError(response, "ERR_LOCK_STORE_NOT_FOUND");
            assertThat(response.body()).contains("holders: 1");
        }
    }

    private static void assertError(HttpResponse<String> response, String code) {
        assertThat(response.statusCode()).as(response.body()).isEqualTo(400);
        JsonObject error = new JsonObject(response.body());
        assertThat(error.getString("errorCode")).isEqualTo(code);
        assertThat(error.getString("message")).isEqualTo(error.getString("detail"));
    }
}
