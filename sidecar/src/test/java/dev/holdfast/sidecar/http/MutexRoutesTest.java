package dev.holdfast.sidecar.http;

import static dev.holdfast.sidecar.http.ApiFixture.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.redis.RedisEngines;
import dev.holdfast.sidecar.http.locks.WorkerSettings;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import dev.holdfast.sidecar.mutex.Mutex;
import io.vertx.core.json.JsonObject;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Keys of a Mutex lock, in two pods on real nodes. */
@Timeout(60)
class MutexRoutesTest extends TwoPods {

    @AfterEach
    void releaseAll() throws Exception {
        while (pods.held().isPresent()) {
            pods.delete(pods.portOfA, lease(pods.held().orElseThrow().id()));
        }
    }

    private static String lease(String id) {
        return "/v1/leases/" + id;
    }

    private static String lease(JsonObject taken) {
        return lease(taken.getString("leaseId"));
    }

    private HttpResponse<String> acquireInB(String key, String body) throws Exception {
        return pods.post(pods.portOfB, acquire(key), body);
    }

    private static String acquire(String key) {
        return "/v1/locks/orders/keys/" + key + "/acquire";
    }

    @Test
    void onlyOnePodHoldsAKeyAndTokensRise() throws Exception {
        JsonObject first = pods.acquireKey(pods.portOfA, "invoice-7", "");
        HttpResponse<String> refused = acquireInB("invoice-7", "{\"leaseDuration\":\"100ms\"}");
        JsonObject other = pods.acquireKey(pods.portOfA, "invoice-8", "");
        JsonObject state = new JsonObject(pods.get(pods.portOfA, lease(first)).body());
        HttpResponse<String> released = pods.delete(pods.portOfA, lease(first));
        HttpResponse<String> second = acquireInB("invoice-7", "");
        JsonObject taken = new JsonObject(second.body());
        pods.delete(pods.portOfB, lease(taken));

        assertProblem(refused, 409, "held in pod pod-a");
        JsonObject refusal = new JsonObject(refused.body());
        assertThat(refusal.getJsonObject("holder").getString("pod")).isEqualTo("pod-a");
        // The holder's lease counts, not the requested one.
        assertThat(refusal.getLong("retryAfterMs"))
                .isBetween(ApiFixture.LEASE.toMillis() / 2, ApiFixture.LEASE.toMillis());
        assertThat(state.getBoolean("held")).isTrue();
        assertThat(state.getString("key")).isEqualTo("invoice-7");
        assertThat(state.getLong("fencingToken")).isEqualTo(first.getLong("fencingToken"));
        assertThat(first.getLong("validForMs")).isBetween(1L, ApiFixture.LEASE.toMillis());
        assertThat(released.statusCode()).isEqualTo(204);
        assertThat(second.statusCode()).isEqualTo(201);
        assertThat(second.headers().firstValue("location")).hasValue(lease(taken));
        assertThat(taken.getLong("fencingToken")).isGreaterThan(first.getLong("fencingToken"));
        assertThat(other.getString("leaseId")).isNotEqualTo(first.getString("leaseId"));
        assertProblem(pods.get(pods.portOfA, lease(first)), 410, "released");
    }

    /** After the acquisition, the clock jumps at each step of the call, as if the process froze there. */
    @Test
    void promiseIsNotLongerIfTheProcessFreezesDuringTheAnswer() throws Exception {
        SystemEnvironment system = new SystemEnvironment();
        AtomicLong frozen = new AtomicLong();
        AtomicReference<KeyLeaseRegistry> held = new AtomicReference<>(pods.keyLeaseRegistry);
        Environment freezing = (Environment) Proxy.newProxyInstance(
                Environment.class.getClassLoader(), new Class<?>[] {Environment.class}, (_, method, arguments) -> {
                    if (!method.getName().equals("now")) {
                        return method.invoke(system, arguments);
                    }
                    boolean isAnswer = Thread.currentThread().getName().startsWith("vert.x")
                            && !held.get().heldLeases().isEmpty();
                    return Tick.of(system.now().monotonic() + frozen.addAndGet(isAnswer ? 200_000_000 : 0));
                });
        try (InternalRedlock redlock = RedisEngines.open(
                        pods.cluster.set(), Optional.empty(), "pod-c", freezing, RedlockObserver.NONE)
                .start()) {
            KeyLeaseRegistry keyLeaseRegistry = new KeyLeaseRegistry(freezing, Clock.systemUTC(), (_, _) -> {});
            held.set(keyLeaseRegistry);
            Mutex orders =
                    new Mutex(redlock, Lock.named("orders", ApiFixture.LEASE), keyLeaseRegistry, LeaseTiming.MAX_LEASE);
            int port = FreePorts.pair();
            new ApiServer(
                            pods.vertx,
                            "pod-c",
                            List.of(),
                            List.of(orders),
                            List.of(),
                            keyLeaseRegistry,
                            WorkerSettings.DEFAULT)
                    .listen(port)
                    .toCompletionStage()
                    .toCompletableFuture()
                    .get(10, TimeUnit.SECONDS);

            Tick asked = freezing.now();
            JsonObject taken = pods.acquireKey(port, "frozen", "");
            Duration end = keyLeaseRegistry
                    .heldLeases()
                    .iterator()
                    .next()
                    .validFor()
                    .plusNanos(freezing.now().mostSince(asked));

            assertThat(taken.getLong("waitedMs") + taken.getLong("validForMs")).isLessThan(end.toMillis() + 5);
        }
    }

    @Test
    void releaseLetsTheNextWaiterAcquire() throws Exception {
        JsonObject first = pods.acquireKey(pods.portOfA, "waited-for", "{\"autoRenew\":true}");
        CompletableFuture<HttpResponse<String>> waiter =
                pods.postAsync(pods.portOfB, acquire("waited-for"), "{\"wait\":\"30s\"}");
        // This is longer than a lease, so the key is renewed.
        await().during(ApiFixture.LEASE).until(() -> !waiter.isDone());
        pods.delete(pods.portOfA, lease(first));

        HttpResponse<String> second = waiter.get(10, TimeUnit.SECONDS);
        assertThat(second.statusCode()).isEqualTo(201);
        JsonObject taken = new JsonObject(second.body());
        assertThat(taken.getLong("fencingToken")).isGreaterThan(first.getLong("fencingToken"));
        assertThat(first.getLong("waitedMs")).isLessThan(taken.getLong("waitedMs"));
        assertThat(taken.getLong("waitedMs")).isGreaterThan(ApiFixture.LEASE.toMillis() / 2);
        pods.delete(pods.portOfB, lease(taken));
    }

    @Test
    void keyThatIsNotRenewedInTimeGoesToTheNextWaiter() throws Exception {
        JsonObject first = pods.acquireKey(pods.portOfA, "forgotten", "{\"leaseDuration\":\"1s\"}");
        HttpResponse<String> second = acquireInB("forgotten", "{\"wait\":\"20s\"}");

        assertThat(second.statusCode()).isEqualTo(201);
        HttpResponse<String> gone = pods.get(pods.portOfA, lease(first));
        assertProblem(gone, 410, "not renewed by its holder");
        assertThat(new JsonObject(gone.body()).getString("reason")).isEqualTo("expired");
        assertProblem(pods.post(pods.portOfA, lease(first) + "/renew", ""), 410, "not renewed");
        pods.delete(pods.portOfB, lease(new JsonObject(second.body())));
    }

    @Test
    void waitForAVanishedHolderEndsWhenTheHolderRenews() throws Exception {
        ApiFixture lasting = ApiFixture.withLongLease();
        try {
            lasting.makePodALeader(); // Then both pods are connected.
            JsonObject held = lasting.acquireKey(lasting.portOfA, "alive", "");
            CompletableFuture<HttpResponse<String>> waiter =
                    lasting.postAsync(lasting.portOfB, acquire("alive"), "{\"waitFor\":\"vanished\"}");
            await().during(Duration.ofMillis(300)).until(() -> !waiter.isDone());

            // A renewal counts only if the waiter has read the lease before it.
            await().atMost(Duration.ofSeconds(20)).until(() -> {
                lasting.post(lasting.portOfA, lease(held) + "/renew", "");
                return waiter.isDone();
            });

            assertProblem(waiter.join(), 409, "held in pod pod-a");
        } finally {
            lasting.close();
        }
    }

    @Test
    void invalidWaitForIsRefused() throws Exception {
        assertProblem(acquireInB("alive", "{\"waitFor\":\"me\"}"), 400, "allowed: vanished");
        assertProblem(acquireInB("alive", "{\"waitFor\":\"vanished\",\"wait\":\"5s\"}"), 400, "either wait or waitFor");
    }

    @Test
    void waitForAnOverdueHolderGetsOnlyAFreeKey() throws Exception {
        JsonObject held = pods.acquireKey(pods.portOfA, "tried", "{\"waitFor\":\"overdue\"}");

        assertProblem(acquireInB("tried", "{\"waitFor\":\"overdue\"}"), 409, "held in pod pod-a");

        pods.delete(pods.portOfA, lease(held));
        assertThat(acquireInB("tried", "{\"waitFor\":\"overdue\"}").statusCode())
                .isEqualTo(201);
    }

    @Test
    void renewalKeepsTheKey() throws Exception {
        JsonObject taken = pods.acquireKey(pods.portOfA, "kept", "");
        long renewedUntil = System.nanoTime() + ApiFixture.LEASE.plusSeconds(1).toNanos();
        int renewals = 0;
        while (System.nanoTime() < renewedUntil) {
            HttpResponse<String> renewed = pods.post(pods.portOfA, lease(taken) + "/renew", "");
            assertThat(renewed.statusCode()).as(renewed.body()).isEqualTo(200);
            assertThat(new JsonObject(renewed.body()).getLong("fencingToken")).isEqualTo(taken.getLong("fencingToken"));
            renewals++;
            TimeUnit.MILLISECONDS.sleep(100);
        }
        assertThat(renewals).isGreaterThan(3);
        assertProblem(acquireInB("kept", ""), 409, "pod-a");
    }

    @Test
    void renewalCanExtendTheLeaseDuration() throws Exception {
        JsonObject taken = pods.acquireKey(pods.portOfA, "longer", "{\"leaseDuration\":\"PT0.5S\"}");
        JsonObject renewed =
                new JsonObject(pods.post(pods.portOfA, lease(taken) + "/renew", "{\"leaseDuration\":\"2s\"}")
                        .body());

        assertThat(taken.getLong("validForMs")).isBetween(1L, 500L);
        assertThat(renewed.getBoolean("renewed")).isTrue();
        assertThat(renewed.getLong("validForMs")).isBetween(501L, 2000L);
        assertThat(acquireInB("longer", "{\"wait\":\"800ms\"}").statusCode()).isEqualTo(409);
        assertProblem(
                pods.post(pods.portOfA, lease(taken) + "/renew", "{\"leaseDuration\":\"1h\"}"), 400, "100ms to 600s");
    }

    @Test
    void keyCanBeInspectedWithoutAcquiringIt() throws Exception {
        JsonObject free = key("seen");
        JsonObject taken = pods.acquireKey(pods.portOfA, "seen", "");
        JsonObject held = key("seen");

        assertThat(free)
                .isEqualTo(new JsonObject()
                        .put("lock", "orders")
                        .put("key", "seen")
                        .put("held", false)
                        .putNull("holder")
                        .putNull("fencingToken")
                        .put("keptForMs", 0));
        assertThat(held.getBoolean("held")).isTrue();
        assertThat(held.getJsonObject("holder").getString("pod")).isEqualTo("pod-a");
        assertThat(held.getLong("fencingToken")).isEqualTo(taken.getLong("fencingToken"));
    }

    private JsonObject key(String key) throws Exception {
        return new JsonObject(
                pods.get(pods.portOfB, "/v1/locks/orders/keys/" + key).body());
    }

    @Test
    void keyReleasedWithKeepForIsRefusedToAll() throws Exception {
        JsonObject taken = pods.acquireKey(pods.portOfA, "nightly", "");
        assertThat(pods.delete(pods.portOfA, lease(taken) + "?keepFor=3s").statusCode())
                .isEqualTo(204);

        HttpResponse<String> refused = acquireInB("nightly", "{\"waitFor\":\"vanished\"}");
        assertProblem(refused, 409, "released the key with keepFor");
        assertThat(new JsonObject(refused.body()).getLong("keptForMs")).isBetween(1L, 3000L);
        assertThat(key("nightly").getLong("keptForMs")).isBetween(1L, 3000L);
        assertThat(key("nightly").getBoolean("held")).isFalse();
        HttpResponse<String> next = acquireInB("nightly", "{\"wait\":\"20s\"}");
        assertThat(next.statusCode()).isEqualTo(201);
        pods.delete(pods.portOfB, lease(new JsonObject(next.body())));
        assertProblem(pods.delete(pods.portOfA, lease(taken) + "?keepFor=25h"), 410, "released");
    }

    /** Otherwise the caller would believe that its work cannot run again soon. */
    @Test
    void callerLearnsThatTooFewNodesConfirmedKeepFor() throws Exception {
        JsonObject taken = pods.acquireKey(pods.portOfA, "unsaved", "");
        pods.cluster.server(0).freeze();
        pods.cluster.server(1).freeze();
        try {
            assertProblem(pods.delete(pods.portOfA, lease(taken) + "?keepFor=3s"), 503, "too few Redis nodes");
            assertThat(pods.get(pods.portOfA, lease(taken)).statusCode()).isEqualTo(410);
        } finally {
            pods.cluster.server(0).thaw();
            pods.cluster.server(1).thaw();
            for (int port : List.of(pods.portOfA, pods.portOfB)) { // The next test needs the nodes.
                await().until(() ->
                        pods.get(port, "/v1/locks/orders/keys/unsaved").statusCode() == 200);
            }
        }
    }

    @Test
    void acquisitionAndRenewalReportMaxHold() throws Exception {
        JsonObject unbounded = pods.acquireKey(pods.portOfA, "unlimited", "");
        assertThat(unbounded.fieldNames()).doesNotContain("maxHoldMs");
        pods.delete(pods.portOfA, lease(unbounded));

        JsonObject taken = pods.acquireKey(pods.portOfA, "bounded", "limited", "");
        JsonObject renewed = new JsonObject(
                pods.post(pods.portOfA, lease(taken) + "/renew", "").body());
        pods.delete(pods.portOfA, lease(taken));

        assertThat(taken.getLong("maxHoldMs")).isEqualTo(ApiFixture.MAX_HOLD.toMillis());
        assertThat(renewed.getLong("maxHoldMs")).isEqualTo(ApiFixture.MAX_HOLD.toMillis());
    }

    @Test
    void keyIsReleasedAfterMaxHold() throws Exception {
        JsonObject taken = pods.acquireKey(pods.portOfA, "bounded", "hoarded", "{\"autoRenew\":true}");
        JsonObject next = pods.acquireKey(pods.portOfB, "bounded", "hoarded", "{\"wait\":\"30s\"}");
        HttpResponse<String> gone = pods.get(pods.portOfA, lease(taken));
        assertThat(new JsonObject(gone.body()).getString("reason")).isEqualTo("max-hold");
        pods.delete(pods.portOfB, lease(next));
    }

    @Test
    void callerThatHangsUpWhileItWaitsAcquiresNothing() throws Exception {
        JsonObject first = pods.acquireKey(pods.portOfA, "left", "{\"autoRenew\":true}");
        try (Socket caller = new Socket(InetAddress.getLoopbackAddress(), pods.portOfB)) {
            String body = "{\"wait\":\"60s\",\"autoRenew\":true}";
            caller.getOutputStream()
                    .write(("POST " + acquire("left") + " HTTP/1.1\r\nHost: localhost\r\nContent-Length: "
                                    + body.length() + "\r\n\r\n" + body)
                            .getBytes(StandardCharsets.US_ASCII));
            // This call waits for 300 ms. By then, the first call is in the queue.
            assertProblem(acquireInB("left", "{\"wait\":\"300ms\"}"), 409, "pod-a");
        }
        // The sidecar notices shortly afterwards that the caller has hung up.
        await().untilAsserted(() -> assertThat(pods.waitersInB()).isZero());
        pods.delete(pods.portOfA, lease(first));
        // The wait is shorter than a lease, so the caller that hung up never held the key.
        JsonObject next = pods.acquireKey(pods.portOfA, "left", "{\"wait\":\"1500ms\"}");
        assertThat(next.getLong("fencingToken")).isGreaterThan(first.getLong("fencingToken"));
    }

    @Test
    void anyTextCanBeAKey() throws Exception {
        JsonObject slash = pods.acquireKey(pods.portOfA, "a%2Fb", "");
        JsonObject other = pods.acquireKey(pods.portOfA, "a%252Fb", "");
        JsonObject unicode = pods.acquireKey(pods.portOfA, "Rechnung%20%C3%84%20%F0%9F%94%92", "");

        assertThat(keyOf(slash)).isEqualTo("a/b");
        assertThat(keyOf(other)).isEqualTo("a%2Fb");
        assertThat(keyOf(unicode)).isEqualTo("Rechnung Ä 🔒");
        assertProblem(acquireInB("a%2Fb", ""), 409, "pod-a");
    }

    @Test
    void longKeyIsTheKeyOfItsHash() throws Exception {
        String hashed = keyOf(pods.acquireKey(pods.portOfA, "x".repeat(3000), ""));

        assertThat(hashed).startsWith("sha256:");
        assertProblem(acquireInB(hashed, ""), 409, "pod-a");
    }

    @Test
    void keyMeansTheSameWithoutPercentEncoding() throws Exception {
        assertThat(raw("POST " + acquire("Käferà…") + " HTTP/1.1\r\nHost: LocalHost\r\nConnection: close\r\n\r\n"))
                .startsWith("HTTP/1.1 201");

        assertProblem(acquireInB("K%C3%A4fer%C3%A0%E2%80%A6", ""), 409, "pod-a");
    }

    @Test
    void problemNamesTheMistakeInAKey() throws Exception {
        assertProblem(acquireInB("K%E4fer", ""), 400, "the key is not UTF-8");
        assertProblem(acquireInB("frontend/signin", ""), 404, "\"frontend/signin\" contains a slash; write");
        assertProblem(acquireInB("/etc/x/", ""), 404, "\"/etc/x/\" contains a slash");
        assertProblem(acquireInB("", ""), 404, "the key is empty");
        assertProblem(acquireInB("page?id=7", ""), 405, "%3F");
        assertProblem(pods.get(pods.portOfB, "/v1/locks/orders/keys/"), 404, "the key is empty");
        assertProblem(pods.get(pods.portOfB, "/v1/locks/orders/keys//hold"), 404, "the key is empty");
        assertProblem(pods.get(pods.portOfB, "/v1/locks/orders/keys/a/b"), 404, "%2F");
        assertProblem(pods.get(pods.portOfB, "/v1/locks/orders/keys/a/Hold"), 404, "only /acquire or /hold");
        assertProblem(pods.get(pods.portOfB, "/v1/locks//keys/a"), 404, "two slashes");
        assertProblem(pods.get(pods.portOfB, "//v1/locks"), 404, "ends with a slash");
    }

    @Test
    void leaseDurationMayHaveAFraction() throws Exception {
        assertThat(pods.acquireKey(pods.portOfA, "fraction", "{\"leaseDuration\":\"1.5s\",\"wait\":0}")
                        .getLong("validForMs"))
                .isBetween(1L, 1500L);
        assertThat(pods.held().orElseThrow().options().leaseDuration()).isEqualTo(Duration.ofMillis(1500));
    }

    private String keyOf(JsonObject taken) throws Exception {
        return new JsonObject(pods.get(pods.portOfA, lease(taken)).body()).getString("key");
    }

    @Test
    void numberOfKeysIsLimited() throws Exception {
        JsonObject first = pods.acquireKey(pods.portOfA, "0", "{\"autoRenew\":true}");
        for (int i = 1; i < ApiFixture.MAX_KEYS; i++) {
            pods.acquireKey(pods.portOfA, Integer.toString(i), "{\"autoRenew\":true}");
        }
        assertProblem(pods.post(pods.portOfA, acquire("more"), ""), 429, "at most " + ApiFixture.MAX_KEYS);
        pods.delete(pods.portOfA, lease(first));
        pods.acquireKey(pods.portOfA, "more", "");
    }

    @Test
    void problemsSayWhatIsAllowed() throws Exception {
        assertProblem(acquireInB("x", "{\"leaseDuration\":\"5m\"}"), 400, "\"autoRenew\":true");
        assertProblem(acquireInB("x", "{\"leaseDuration\":\"5m\"}"), 400, "spec.maxLeaseDuration");
        assertProblem(acquireInB("x", "{\"leaseDuration\":\"1h\"}"), 400, "/renew");
        assertProblem(acquireInB("x", "{\"leaseDuration\":\"1ms\"}"), 400, "100ms to 2s");
        assertProblem(acquireInB("x", "{\"leaseDuration\":10}"), 400, "10s");
        assertProblem(acquireInB("x", "{\"wait\":\"10m\"}"), 400, "0ms to 300s");
        assertProblem(acquireInB("x", "{\"autoRenew\":\"yes\"}"), 400, "allowed: true, false");
        assertProblem(acquireInB("x", "{\"ttl\":1}"), 400, "known: leaseDuration, wait, waitFor, autoRenew, requestId");
        assertProblem(acquireInB("x", "{"), 400, "JSON object");
        assertProblem(pods.get(pods.portOfB, acquire("x")), 405, "allowed: POST");
        assertProblem(pods.get(pods.portOfB, "/v1/locks/orders/held"), 404, "mode Mutex");
        assertProblem(pods.post(pods.portOfB, "/v1/locks/payments/keys/x/acquire", ""), 404, "mode Leader");
        assertProblem(pods.get(pods.portOfB, "/v1/leases/short"), 404, "leaseId");
    }

    @Test
    void requestLineAndHeadersAreLimited() throws Exception {
        assertThat(raw("GET /v1/locks/orders/keys/%zz/hold HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"))
                .contains(" 400 ", "application/problem+json", "percent");
        assertThat(raw("GET /v1/locks HTTP/1.1\r\nHost: localhost\r\nX: " + "x".repeat(5000) + "\r\n\r\n"))
                .contains(" 431 ", "application/problem+json", "4096 bytes");
        assertThat(raw("GET /v1/" + "x".repeat(5000) + " HTTP/1.1\r\nHost: localhost\r\n\r\n"))
                .contains(" 414 ", "application/problem+json", "4096 bytes");
    }

    @Test
    void browserCannotAcquireAKeyForAForeignPage() throws Exception {
        for (String header :
                new String[] {"Origin: https://evil.example", "Origin: null", "Sec-Fetch-Site: cross-site"}) {
            assertThat(raw("POST " + acquire("browsed") + " HTTP/1.1\r\nHost: 127.0.0.1\r\n" + header
                            + "\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"))
                    .startsWith("HTTP/1.1 403");
        }
        assertThat(raw("POST " + acquire("browsed")
                        + " HTTP/1.1\r\nHost: 127.0.0.1\r\nOrigin: http://localhost:3000\r\nContent-Length: 0\r\n"
                        + "Connection: close\r\n\r\n"))
                .startsWith("HTTP/1.1 201");
    }

    private String raw(String request) throws Exception {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), pods.portOfA)) {
            socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
        }
    }
}
