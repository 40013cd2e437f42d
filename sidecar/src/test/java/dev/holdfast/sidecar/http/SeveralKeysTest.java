package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.sidecar.mutex.Key;
import dev.holdfast.sidecar.mutex.KeyGroup;
import io.vertx.core.json.JsonObject;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Requests for several keys, in two pods on real nodes. */
@Timeout(60)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SeveralKeysTest {
    private static final String ACQUIRE = "/v1/locks/orders/acquire";

    private ApiFixture pods;

    @BeforeAll
    void start() throws Exception {
        pods = new ApiFixture(100, 100, ApiFixture.LEASE);
    }

    @AfterAll
    void stop() throws Exception {
        pods.close();
    }

    private static String request(String wait, List<String> keys) {
        return new JsonObject().put("keys", keys).put("wait", wait).encode();
    }

    private JsonObject acquire(int port, List<String> keys) throws Exception {
        HttpResponse<String> response = pods.post(port, ACQUIRE, request("20s", keys));
        assertThat(response.statusCode()).as(response.body()).isEqualTo(201);
        return new JsonObject(response.body());
    }

    private static String path(JsonObject lease) {
        return "/v1/leases/" + lease.getString("leaseId");
    }

    private boolean isHeld(String key) throws Exception {
        return new JsonObject(
                        pods.get(pods.portOfB, "/v1/locks/orders/keys/" + key).body())
                .getBoolean("held");
    }

    @Test
    void callersWithKeysInAnyOrderNeitherDeadlockNorOverlap() throws Exception {
        Set<String> inUse = ConcurrentHashMap.newKeySet();
        Map<String, Long> tokens = new ConcurrentHashMap<>();
        List<Callable<Boolean>> callers = new ArrayList<>();
        for (int caller = 0; caller < 6; caller++) {
            Random random = new Random(caller);
            int port = caller % 2 == 0 ? pods.portOfA : pods.portOfB;
            callers.add(() -> {
                for (int round = 0; round < 20; round++) {
                    List<String> keys = random.ints(0, 6)
                            .distinct()
                            .limit(3)
                            .mapToObj(i -> "k" + i)
                            .toList();
                    JsonObject lease = acquire(port, keys);
                    for (String key : keys) {
                        long token = lease.getJsonObject("fencingTokens").getLong(key);
                        assertThat(inUse.add(key)).isTrue();
                        assertThat(token).isGreaterThan(tokens.getOrDefault(key, 0L));
                        tokens.put(key, token);
                    }
                    Thread.sleep(1);
                    keys.forEach(inUse::remove);
                    assertThat(pods.delete(port, path(lease)).statusCode()).isEqualTo(204);
                }
                return true;
            });
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (var caller : threads.invokeAll(callers)) {
                caller.get();
            }
        }
    }

    @Test
    void refusalNamesTheKeyAndReleasesTheOthers() throws Exception {
        pods.acquireKey(pods.portOfB, "refused-2", "{\"autoRenew\":true}");

        HttpResponse<String> refused =
                pods.post(pods.portOfA, ACQUIRE, request("50ms", List.of("refused-2", "refused-1")));

        assertProblem(refused, 409, "held in pod pod-b");
        assertThat(new JsonObject(refused.body()).getString("key")).isEqualTo("refused-2");
        pods.acquireKey(pods.portOfB, "refused-1", "{\"wait\":\"1s\"}");
    }

    @Test
    void hangUpReleasesTheEarlierKeys() throws Exception {
        pods.acquireKey(pods.portOfB, "hung-2", "{\"autoRenew\":true}");
        var waiting = pods.postAsync(pods.portOfA, ACQUIRE, request("1m", List.of("hung-2", "hung-1")));
        while (!isHeld("hung-1")) {
            Thread.sleep(5);
        }

        waiting.cancel(true);

        pods.acquireKey(pods.portOfB, "hung-1", "{\"wait\":\"1s\"}");
    }

    @Test
    void deadlineStartsWhenAllKeysAreHeld() throws Exception {
        pods.acquireKey(pods.portOfB, "late-2", "{\"leaseDuration\":\"1500ms\"}");

        JsonObject lease = new JsonObject(pods.post(
                        pods.portOfA,
                        ACQUIRE,
                        "{\"keys\":[\"late-1\",\"late-2\"],\"leaseDuration\":\"1s\",\"wait\":\"9s\"}")
                .body());

        assertThat(lease.getLong("validForMs")).isPositive();
        pods.acquireKey(pods.portOfB, "late-1", "{\"wait\":\"9s\"}");
        assertProblem(pods.get(pods.portOfA, path(lease)), 410, "not renewed by its holder");
    }

    @Test
    void sixteenOfTheLongestKeysFit() throws Exception {
        List<String> keys =
                IntStream.range(10, 26).mapToObj(i -> i + "\"".repeat(254)).toList();

        JsonObject lease = acquire(
                pods.portOfA,
                Stream.concat(keys.stream(), Stream.of(keys.getFirst())).toList());

        assertThat(lease.getJsonObject("fencingTokens").fieldNames()).containsExactlyElementsOf(keys);
        assertProblem(pods.delete(pods.portOfA, path(lease) + "?keepFor=1m"), 400, "only for a single key");
        assertThat(pods.delete(pods.portOfA, path(lease)).statusCode()).isEqualTo(204);
    }

    @Test
    void oneKeyInTheBodyHasTheOptionsOfAKeyInThePath() throws Exception {
        String body = "{\"keys\":[\"a+b c\"],\"waitFor\":\"overdue\"}";
        JsonObject bounded = new JsonObject(
                pods.post(pods.portOfA, "/v1/locks/bounded/acquire", body).body());
        assertThat(bounded.getLong("maxHoldMs")).isEqualTo(ApiFixture.MAX_HOLD.toMillis());
        assertThat(bounded.getLong("fencingToken"))
                .isEqualTo(bounded.getJsonObject("fencingTokens").getLong("a+b c"));
        assertThat(pods.post(pods.portOfA, path(bounded) + "/renew", "").body())
                .contains("\"fencingToken\":" + bounded.getLong("fencingToken"));

        assertThat(pods.delete(pods.portOfA, path(bounded) + "?keepFor=1m").statusCode())
                .isEqualTo(204);
        JsonObject refusal = new JsonObject(pods.post(pods.portOfB, "/v1/locks/bounded/keys/a%2Bb%20c/acquire", "")
                .body());
        assertThat(refusal.getMap())
                .containsKey("keptForMs")
                .containsEntry("lock", "bounded")
                .containsEntry("key", "a+b c");

        JsonObject shared = new JsonObject(
                pods.post(pods.portOfA, "/v1/locks/shared/acquire", body).body());
        assertThat(shared.getInteger("slot")).isBetween(0, 1);
    }

    @Test
    void keyInTheBodyCanBeHeldByAStreamThatSaysWhyItEnds() throws Exception {
        CompletableFuture<HttpResponse<String>> stream =
                pods.postAsync(pods.portOfA, ACQUIRE, "{\"keys\":[\"a\"],\"hold\":true}");
        await().until(() -> pods.held().isPresent());

        pods.post(
                pods.portOfA,
                "/v1/locks/orders/revoke",
                "{\"key\":\"a\",\"fencingToken\":" + pods.held().orElseThrow().fencingToken() + "}");

        assertThat(stream.get().body()).containsSubsequence("event: lost", "\"reason\":\"revoked\"");
    }

    @Test
    void orderIsThatOfTheStoredBytes() {
        assertThat(KeyGroup.inAcquisitionOrder(
                        Stream.of("a", "ä", "B", "!", " ").map(Key::new).toList()))
                .extracting(Key::text)
                .containsExactly("!", " ", "ä", "B", "a");
    }

    @Test
    void mistakesSayWhatIsAllowed() throws Exception {
        Map<String, String> mistakes = Map.of(
                "{\"keys\":\"a\"}",
                "list of texts",
                "{\"keys\":[1]}",
                "list of texts",
                "{\"keys\":[]}",
                "1 to 16",
                "{\"keys\":[\"\"]}",
                "empty",
                "{\"keys\":[\"a\"],\"keepFor\":\"1m\"}",
                "unknown field",
                "{\"keys\":[\"a\",\"b\"],\"hold\":true}",
                "send one key",
                request("0s", List.of("abcdefghijklmnopq".split(""))),
                "1 to 16");
        for (var mistake : mistakes.entrySet()) {
            assertProblem(pods.post(pods.portOfA, ACQUIRE, mistake.getKey()), 400, mistake.getValue());
        }
        assertProblem(
                pods.post(pods.portOfA, "/v1/locks/shared/acquire", request("0s", List.of("a", "b"))),
                400,
                "holders: 1");
    }
}
