package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.redis.FaultProxy;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.redlock.internal.store.FileDamage;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A real sidecar is killed, and the next process finds its state. */
@Tag("slice-sidecar")
@Timeout(120)
class ResumeTest {

    /** Longer than a start on a busy machine. */
    private static final Duration LEASE = Duration.ofSeconds(40);

    private static final Duration PATIENCE = Duration.ofSeconds(40);

    private final List<FaultProxy> proxies = new ArrayList<>();
    private final List<SidecarProcess> sidecars = new ArrayList<>();
    private RedisCluster cluster;

    @TempDir
    private Path state;

    @TempDir
    private Path config;

    @BeforeEach
    void startNodes() throws Exception {
        cluster = new RedisCluster(3, LEASE);
        for (Endpoint node : cluster.set().nodes()) {
            proxies.add(new FaultProxy(node));
        }
    }

    @AfterEach
    void stop() throws Exception {
        sidecars.forEach(SidecarProcess::close);
        for (FaultProxy proxy : proxies) {
            proxy.close();
        }
        cluster.close();
    }

    private List<Endpoint> nodes() {
        return proxies.stream().map(FaultProxy::endpoint).toList();
    }

    private JsonObject leader(String lock) {
        return SidecarProcess.config(lock, "Leader", LEASE, cluster.set(), nodes());
    }

    private void write(JsonObject lock) throws IOException {
        Path locks = Files.createDirectories(config.resolve("locks"));
        Files.writeString(locks.resolve(lock.getString("lock") + ".json"), lock.encode());
    }

    private SidecarProcess start(Duration lease, Map<String, String> more) throws IOException {
        Map<String, String> environment =
                new HashMap<>(Map.of("HOLDFAST_SHARED_MEMORY", state.toString(), "HOLDFAST_CONFIG", config.toString()));
        environment.putAll(more);
        sidecars.add(new SidecarProcess("pod-a", "payments", lease, cluster.set(), nodes(), environment, List.of()));
        return sidecars.getLast();
    }

    private static long awaitToken(SidecarProcess sidecar) throws Exception {
        return sidecar.await(PATIENCE, now -> now.getBoolean("held")).getLong("fencingToken");
    }

    private static JsonObject firstAnswer(SidecarProcess sidecar) throws Exception {
        return sidecar.await(PATIENCE, _ -> true);
    }

    private static JsonObject answer(int status, CompletableFuture<HttpResponse<String>> call) throws Exception {
        HttpResponse<String> response = call.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
        assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
        return new JsonObject(response.body());
    }

    private static JsonObject dapr(SidecarProcess sidecar, String call, String owner) throws Exception {
        JsonObject body = new JsonObject()
                .put("resourceId", "dapr")
                .put("lockOwner", owner)
                .put("expiryInSeconds", LEASE.toSeconds());
        return answer(200, sidecar.send("POST", "/v1.0-alpha1/" + call + "/orders", body.encode()));
    }

    @Test
    void firstAnswersAfterAKillShowTheSameLeases() throws Exception {
        SidecarProcess sidecar = start(LEASE, Map.of());
        long token = awaitToken(sidecar);
        String request = "{\"requestId\":\"r-1\",\"wait\":\"5s\"}";
        JsonObject key = answer(201, sidecar.acquireAsync("a%20b+c%2Fd", request));
        JsonObject before = answer(200, sidecar.leaseAsync(key.getString("leaseId")));
        String released = answer(201, sidecar.acquireAsync("released", "{}")).getString("leaseId");
        assertThat(sidecar.releaseAsync(released).get().statusCode()).isEqualTo(204);
        assertThat(dapr(sidecar, "lock", "me").getBoolean("success")).isTrue();
        String ofStream;
        try (EventReader stream = sidecar.hold("stream")) {
            ofStream = stream.next().data().getString("leaseId");
            sidecar.kill();
        }

        proxies.forEach(FaultProxy::dropAllData); // The resumption must not need a node.
        sidecar.restart();

        JsonObject first = firstAnswer(sidecar);
        assertThat(first.getLong("fencingToken")).as(sidecar.log()).isEqualTo(token);
        assertThat(first.containsKey("handingOver")).isFalse();
        JsonObject after = answer(200, sidecar.leaseAsync(key.getString("leaseId")));
        assertThat(after.getLong("validForMs")).isLessThan(before.getLong("validForMs"));
        assertThat(after.put("validForMs", 0)).isEqualTo(before.put("validForMs", 0));
        proxies.forEach(FaultProxy::heal);
        assertThat(answer(200, sidecar.acquireAsync("a%20b+c%2Fd", request)).getString("leaseId"))
                .isEqualTo(key.getString("leaseId"));
        answer(410, sidecar.leaseAsync(released));
        assertThat(answer(410, sidecar.leaseAsync(ofStream)).getString("reason"))
                .isEqualTo("restarted");
        String renew = "/v1/leases/" + key.getString("leaseId") + "/renew";
        await().atMost(PATIENCE)
                .until(() -> answer(200, sidecar.send("POST", renew, "{}")).getBoolean("renewed"));
        assertThat(dapr(sidecar, "unlock", "another").getInteger("status")).isEqualTo(2);
        assertThat(dapr(sidecar, "unlock", "me").getInteger("status")).isZero();
        assertThat(sidecar.metrics())
                .contains("holdfast_lock_leases_resumed_total{lock=\"payments\"} 1")
                .contains("holdfast_lock_leases_resumed_total{lock=\"orders\"} 3");
        assertThat(sidecar.log()).contains("leases resumed").doesNotContain(key.getString("leaseId"));
    }

    @Test
    void lapsedLeasesAreNotRevived() throws Exception {
        Duration lease = Duration.ofSeconds(2);
        SidecarProcess sidecar = start(lease, Map.of());
        long token = awaitToken(sidecar);
        String request = "{\"autoRenew\":true,\"requestId\":\"r-1\"}";
        JsonObject key = answer(201, sidecar.acquireAsync("key", request));
        sidecar.kill();
        try (InternalRedlock other = cluster.client("pod-b")) {
            assertThat(tokenOf(other.acquire(Lock.named("payments", LEASE), PATIENCE)))
                    .isGreaterThan(token);
            assertThat(tokenOf(other.acquire(Lock.key("orders/key", LEASE), PATIENCE)))
                    .isGreaterThan(key.getLong("fencingToken"));

            sidecar.restart();

            assertThat(firstAnswer(sidecar).getBoolean("held")).isFalse();
            answer(410, sidecar.leaseAsync(key.getString("leaseId")));
            sidecar.await(PATIENCE, now -> TwoSidecars.holderIs(now, "pod-b"));
            answer(409, sidecar.acquireAsync("key", request));
            assertThat(sidecar.metrics()).doesNotContainPattern("leases_resumed_total\\{.*} [1-9]");
        }
    }

    private static long tokenOf(Acquisition acquired) {
        return ((Acquisition.Acquired) acquired).lease().fencingToken();
    }

    @Test
    void releaseWithKeepForIsFinishedAfterAKill() throws Exception {
        SidecarProcess sidecar = start(LEASE, Map.of());
        awaitToken(sidecar);
        String id = answer(201, sidecar.acquireAsync("job", "{}")).getString("leaseId");
        proxies.forEach(FaultProxy::dropAllData);
        answer(503, sidecar.send("DELETE", "/v1/leases/" + id + "?keepFor=1h", ""));
        sidecar.kill();
        proxies.forEach(FaultProxy::heal);
        try (InternalRedlock other = cluster.client("pod-b")) {
            Lock job = Lock.key("orders/job", LEASE);
            assertThat(other.inspect(job, 0).get()).isInstanceOf(Redlock.Inspection.HeldBy.class);

            sidecar.restart();

            firstAnswer(sidecar);
            answer(410, sidecar.leaseAsync(id));
            await().atMost(PATIENCE).until(() -> other.inspect(job, 0).get() instanceof Redlock.Inspection.Kept);
            assertThat(answer(409, sidecar.acquireAsync("job", "{}")).getLong("keptForMs"))
                    .isGreaterThan(Duration.ofMinutes(55).toMillis());
        }
    }

    @Test
    void secondProcessOnTheSameFileResumesNothingAndSpoilsNothing() throws Exception {
        SidecarProcess first = start(LEASE, Map.of());
        long token = awaitToken(first);
        String id = answer(201, first.acquireAsync("key", "{}")).getString("leaseId");

        SidecarProcess second = start(LEASE, Map.of());

        assertThat(firstAnswer(second).getBoolean("held")).isFalse();
        answer(410, second.leaseAsync(id));
        assertThat(second.log()).containsOnlyOnce("leases are not saved");
        second.kill();
        first.kill();
        first.restart();
        assertThat(firstAnswer(first).getLong("fencingToken")).isEqualTo(token);
        answer(200, first.leaseAsync(id));
    }

    @Test
    void resumedLeaderHandsOverOnlyWhenItsHealthCheckHasFailedOftenEnough() throws Exception {
        AtomicInteger status = new AtomicInteger(200);
        AtomicInteger failures = new AtomicInteger();
        HttpServer application = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        application.createContext("/", call -> {
            int now = status.get();
            failures.addAndGet(now == 200 ? 0 : 1);
            call.sendResponseHeaders(now, -1);
            call.close();
        });
        application.start();
        try {
            JsonObject health = new JsonObject()
                    .put("path", "/")
                    .put("port", application.getAddress().getPort())
                    .put("period", "200ms")
                    .put("failureThreshold", 10);
            write(leader("payments").put("appHealth", health));
            SidecarProcess sidecar = start(LEASE, Map.of());
            long token = awaitToken(sidecar);
            sidecar.kill();
            status.set(503);

            sidecar.restart();

            JsonObject leaving = sidecar.await(PATIENCE, now -> now.containsKey("handingOver"));
            assertThat(failures).hasValueGreaterThanOrEqualTo(10);
            assertThat(leaving.getLong("fencingToken")).isEqualTo(token);
        } finally {
            application.stop(0);
        }
    }

    /** A pod of format 2 has its saved leases on a volume, so the volume counts even if both are set. */
    @Test
    void podWithAVolumeResumesFromIt(@TempDir Path volume) throws Exception {
        SidecarProcess sidecar = start(LEASE, Map.of("HOLDFAST_STATE", volume.toString()));
        long token = awaitToken(sidecar);
        sidecar.kill();

        sidecar.restart();

        assertThat(firstAnswer(sidecar).getLong("fencingToken")).isEqualTo(token);
        assertThat(volume.resolve("leases")).isNotEmptyFile();
        assertThat(state).isEmptyDirectory();
    }

    /** With {@code hostIPC}, pods share the directory. The next pod of a StatefulSet even has the same name. */
    @Test
    void podsThatShareTheDirectoryResumeNothingOfEachOtherAndDeleteOnlyAbandonedFiles() throws Exception {
        SidecarProcess first = start(LEASE, Map.of("HOLDFAST_POD_UID", "first"));
        awaitToken(first);
        first.kill();

        SidecarProcess second = start(LEASE, Map.of("HOLDFAST_POD_UID", "second"));

        assertThat(firstAnswer(second).getBoolean("held")).isFalse();
        for (String pod : List.of("first", "second")) {
            Files.setLastModifiedTime(state.resolve(".holdfast-" + pod), FileTime.fromMillis(0));
        }
        firstAnswer(start(LEASE, Map.of("HOLDFAST_POD_UID", "third")));
        assertThat(state.toFile().list()).containsExactlyInAnyOrder(".holdfast-second", ".holdfast-third");
    }

    /** The copy has a key that another pod holds by then. */
    @ParameterizedTest
    @EnumSource(
            value = FileDamage.class,
            names = {"DELETED", "TRUNCATED", "REPLACED_BY_OLD_COPY"})
    void sidecarGoesOnAfterTheApplicationChangesItsFileAndARestartCountsAsACrash(FileDamage damage) throws Exception {
        SidecarProcess sidecar = start(LEASE, Map.of());
        long token = awaitToken(sidecar);
        String released = answer(201, sidecar.acquireAsync("key", "{}")).getString("leaseId");
        Path file = state.resolve(".holdfast-pod-a");
        byte[] copy = Files.readAllBytes(file);
        assertThat(sidecar.releaseAsync(released).get().statusCode()).isEqualTo(204);
        try (InternalRedlock other = cluster.client("pod-b")) {
            tokenOf(other.acquire(Lock.key("orders/key", LEASE), PATIENCE));

            damage.applyTo(file, copy);

            String later = answer(201, sidecar.acquireAsync("later", "{}")).getString("leaseId");
            assertThat(firstAnswer(sidecar).getLong("fencingToken")).isEqualTo(token);
            sidecar.kill();
            sidecar.restart();

            assertThat(firstAnswer(sidecar).getBoolean("held")).isFalse();
            answer(410, sidecar.leaseAsync(released));
            answer(410, sidecar.leaseAsync(later));
            // The promises of the killed process still hold, because its leases stay on the nodes until they expire.
            assertThat(other.inspect(Lock.named("payments", LEASE), 0).get())
                    .isInstanceOf(Redlock.Inspection.HeldBy.class);
            assertThat(other.inspect(Lock.key("orders/later", LEASE), 0).get())
                    .isInstanceOf(Redlock.Inspection.HeldBy.class);
        }
    }

    @Test
    void podThatStartsWhenHeldKeepsAllItsLocks() throws Exception {
        write(leader("accounts"));
        SidecarProcess sidecar = start(LEASE, Map.of("HOLDFAST_START", "WhenHeld"));
        long token = awaitToken(sidecar);
        sidecar.kill();

        sidecar.restart();

        sidecar.await(PATIENCE, now -> now.getJsonObject("quorum").getInteger("reachable") == 3);
        assertThat(firstAnswer(sidecar).getLong("fencingToken")).isEqualTo(token);
        assertThat(sidecar.probe("/startupz").statusCode()).isEqualTo(200);
        assertThat(sidecar.log()).doesNotContain("handing over");
    }
}
