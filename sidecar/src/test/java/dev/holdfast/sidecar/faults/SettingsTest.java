package dev.holdfast.sidecar.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Settings that change while sidecars run, and health checks of applications. */
@Tag("slice-sidecar")
@Timeout(120)
class SettingsTest {

    private static final Duration LEASE = Duration.ofSeconds(4);
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    @TempDir
    private Path directory;

    private RedisCluster cluster;

    @BeforeEach
    void start() throws Exception {
        cluster = new RedisCluster(3, LEASE.multipliedBy(2));
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private SidecarProcess sidecar(String pod) throws IOException {
        return new SidecarProcess(
                pod, "payments", LEASE, cluster.set(), cluster.set().nodes());
    }

    /** Starts a sidecar that checks the health of an application. */
    private SidecarProcess withHealthCheck(String pod, int port, String start) throws IOException {
        JsonObject config = SidecarProcess.config(
                        "payments",
                        "Leader",
                        LEASE,
                        cluster.set(),
                        cluster.set().nodes())
                .put(
                        "appHealth",
                        new JsonObject()
                                .put("path", "/healthz")
                                .put("port", port)
                                .put("period", "100ms")
                                .put("failureThreshold", 3));
        Path own = Files.createDirectories(directory.resolve(pod));
        Files.writeString(Files.createDirectories(own.resolve("locks")).resolve("payments.json"), config.encode());
        return new SidecarProcess(
                pod,
                "payments",
                LEASE,
                cluster.set(),
                cluster.set().nodes(),
                Map.of("HOLDFAST_CONFIG", own.toString(), "HOLDFAST_START", start),
                List.of());
    }

    private static long validFor(SidecarProcess sidecar) throws InterruptedException {
        return sidecar.state().orElseThrow().getLong("validForMs");
    }

    @Test
    void changedLeaseDurationAppliesWithoutLosingTheLease() throws Exception {
        try (SidecarProcess a = sidecar("pod-a")) {
            JsonObject held = a.await(PATIENCE, state -> state.getBoolean("held"));
            a.changeSettings(settings -> settings.put("leaseDuration", "1h"));
            await().atMost(PATIENCE).until(() -> a.log().contains("maxLeaseDuration"));
            a.changeSettings(settings -> settings.put("leaseDuration", "8s"));
            await().atMost(PATIENCE).until(() -> a.log().contains("settings have changed"));
            assertThat(a.state().orElseThrow().getLong("fencingToken")).isEqualTo(held.getLong("fencingToken"));
            a.changeSettings(settings ->
                    settings.put("nodeSet", settings.getJsonObject("nodeSet").put("uid", "another")));
            await().atMost(PATIENCE).until(() -> a.log().contains("restart the workload's pods to apply"));
            assertThat(a.state().orElseThrow().getLong("fencingToken")).isEqualTo(held.getLong("fencingToken"));

            assertThat(a.resign("1ms")).isEqualTo(202);
            a.await(
                    PATIENCE,
                    state -> state.getBoolean("held")
                            && !state.getLong("fencingToken").equals(held.getLong("fencingToken")));
            assertThat(validFor(a)).isGreaterThan(LEASE.toMillis());
        }
    }

    @Test
    void maxLeaseDurationOfAMutexLimitsAcquisitionsAndRenewals() throws Exception {
        JsonObject config = SidecarProcess.config(
                SidecarProcess.MUTEX,
                "Mutex",
                LEASE,
                cluster.set(),
                cluster.set().nodes());
        Path file = Files.createDirectories(directory.resolve("locks")).resolve(SidecarProcess.MUTEX + ".json");
        Files.writeString(file, config.put("maxLeaseDuration", "6s").encode());
        Map<String, String> environment = Map.of("HOLDFAST_CONFIG", directory.toString());
        try (var a = new SidecarProcess(
                "pod-a", "payments", LEASE, cluster.set(), cluster.set().nodes(), environment, List.of())) {
            a.await(PATIENCE, _ -> true);
            assertThat(a.acquireAsync("k", "{\"leaseDuration\":\"7s\"}").join().body())
                    .contains("100ms to 6s");
            String lease = new JsonObject(a.acquireAsync("k", "{\"leaseDuration\":\"6s\",\"wait\":\"20s\"}")
                            .join()
                            .body())
                    .getString("leaseId");
            String renew = "/v1/leases/" + lease + "/renew";
            assertThat(a.send("POST", renew, "{\"leaseDuration\":\"7s\"}")
                            .join()
                            .statusCode())
                    .isEqualTo(400);

            Files.writeString(file, config.put("maxLeaseDuration", "7s").encode());
            await().atMost(PATIENCE)
                    .until(() -> a.send("POST", renew, "{}").join().statusCode() == 200
                            && a.log().contains("settings have changed"));
            assertThat(a.send("POST", renew, "{\"leaseDuration\":\"7s\"}")
                            .join()
                            .statusCode())
                    .isEqualTo(200);
        }
    }

    @Test
    void newMaxHoldAppliesToTheCurrentHolder() throws Exception {
        try (SidecarProcess a = sidecar("pod-a")) {
            JsonObject held = a.await(PATIENCE, state -> state.getBoolean("held"));
            a.changeSettings(settings -> settings.put("maxHold", "1s"));
            JsonObject next = a.await(
                    PATIENCE,
                    state -> state.getBoolean("held")
                            && !state.getLong("fencingToken").equals(held.getLong("fencingToken")));
            assertThat(next.getLong("fencingToken")).isGreaterThan(held.getLong("fencingToken"));
            assertThat(a.log()).contains("MAX_HOLD");
        }
    }

    @Test
    void podWithAnUnhealthyApplicationHandsOverAndDoesNotCampaign() throws Exception {
        AtomicInteger status = new AtomicInteger(503);
        HttpServer application = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        application.createContext("/healthz", call -> {
            call.sendResponseHeaders(status.get(), -1);
            call.close();
        });
        application.start();
        try (SidecarProcess a =
                withHealthCheck("pod-a", application.getAddress().getPort(), "Always")) {
            a.await(PATIENCE, state -> state.getString("state").equals("Following"));
            await().during(LEASE).until(() -> !a.isHolder());
            status.set(200);
            JsonObject held = a.await(PATIENCE, state -> state.getBoolean("held"));
            try (SidecarProcess b = sidecar("pod-b")) {
                b.await(PATIENCE, state -> state.getJsonObject("holder") != null);
                status.set(500);
                JsonObject next = b.await(PATIENCE, state -> state.getBoolean("held"));
                assertThat(next.getLong("fencingToken")).isGreaterThan(held.getLong("fencingToken"));
                assertThat(a.log()).contains("the application is unhealthy", "status 500");

                assertThat(b.resign("5s")).isEqualTo(202);
                b.await(PATIENCE, state -> !state.getBoolean("held"));
                await().during(Duration.ofSeconds(1)).until(() -> !a.isHolder());
                b.await(PATIENCE, state -> state.getBoolean("held"));
                status.set(204);
                assertThat(b.resign("30s")).isEqualTo(202);
                a.await(PATIENCE, state -> state.getBoolean("held"));

                // Without a health check, the status of the application does not matter.
                b.await(PATIENCE, state -> "pod-a".equals(holder(state)));
                status.set(500);
                a.changeSettings(settings -> {
                    settings.remove("appHealth");
                    return settings;
                });
                a.await(PATIENCE, state -> state.getBoolean("held"));
                await().during(Duration.ofSeconds(1)).until(a::isHolder);
            }
        } finally {
            application.stop(0);
        }
    }

    @Test
    void changedHealthCheckKeepsTheLastResult() throws Exception {
        AtomicInteger status = new AtomicInteger(503);
        HttpServer application = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        application.createContext("/healthz", call -> {
            call.sendResponseHeaders(status.get(), -1);
            call.close();
        });
        application.start();
        try (SidecarProcess a =
                withHealthCheck("pod-a", application.getAddress().getPort(), "Always")) {
            await().atMost(PATIENCE).until(() -> a.log().contains("the application is unhealthy"));
            // So high that this many new failures would take longer than the test.
            changeThreshold(a, 10_000);
            await().atMost(PATIENCE).until(() -> a.log().contains("settings have changed"));
            await().during(LEASE).until(() -> !a.isHolder());
            status.set(200);
            JsonObject held = a.await(PATIENCE, state -> state.getBoolean("held"));

            changeThreshold(a, 3);
            await().atMost(PATIENCE).until(() -> a.log().split("settings have changed", -1).length == 3);
            await().during(LEASE).until(a::isHolder);
            assertThat(a.state().orElseThrow().getLong("fencingToken")).isEqualTo(held.getLong("fencingToken"));
            status.set(500);
            a.await(PATIENCE, state -> !state.getBoolean("held"));
        } finally {
            application.stop(0);
        }
    }

    private static void changeThreshold(SidecarProcess sidecar, int threshold) throws IOException {
        sidecar.changeSettings(settings ->
                settings.put("appHealth", settings.getJsonObject("appHealth").put("failureThreshold", threshold)));
    }

    private static String holder(JsonObject state) {
        JsonObject holder = state.getJsonObject("holder");
        return holder == null ? "" : holder.getString("pod");
    }

    @Test
    void sidecarKeepsTheLockWhileItsApplicationStartsOrRestarts() throws Exception {
        int port = FreePorts.pair();
        try (SidecarProcess a = withHealthCheck("pod-a", port, "WhenHeld")) {
            JsonObject held = a.await(PATIENCE, state -> state.getBoolean("held"));
            await().during(Duration.ofSeconds(1)).until(a::isHolder);
            AtomicInteger asked = new AtomicInteger();
            HttpServer application = application(port, 200, asked);
            await().atMost(PATIENCE).until(() -> asked.get() > 2);
            application.stop(0);
            await().during(Duration.ofSeconds(1)).until(a::isHolder);
            assertThat(a.state().orElseThrow().getLong("fencingToken")).isEqualTo(held.getLong("fencingToken"));

            application = application(port, 500, asked);
            await().during(Duration.ofSeconds(1)).until(a::isHolder);
            application.stop(0);
            asked.set(0);
            application = application(port, 200, asked);
            await().atMost(PATIENCE).until(() -> asked.get() > 2);
            assertThat(a.log()).doesNotContain("the application is unhealthy");
            application.removeContext("/healthz");
            a.await(PATIENCE, state -> !state.getBoolean("held"));
            application.stop(0);
        }
    }

    private static HttpServer application(int port, int status, AtomicInteger asked) throws IOException {
        HttpServer application = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
        application.createContext("/healthz", call -> {
            asked.incrementAndGet();
            call.sendResponseHeaders(status, -1);
            call.close();
        });
        application.start();
        return application;
    }
}
