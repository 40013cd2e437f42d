package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.Signals;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What holdfast-run needs from a real sidecar. Its own tests have a fake one. */
@Tag("thorough")
@Timeout(120)
class SupervisorTest {
    private static final Duration LEASE = Duration.ofSeconds(6);

    @TempDir
    Path folder;

    private final List<Process> supervisors = new ArrayList<>();

    @SuppressWarnings("NullAway.Init")
    private RedisCluster nodes;

    @SuppressWarnings("NullAway.Init")
    private SidecarProcess sidecar;

    private void start(String setting, Object value) throws Exception {
        CommandLine.bash(
                        Driver.CLIENTS_FOLDER,
                        "CGO_ENABLED=0 go build -C go -o ../conformance/target/holdfast-run ./cmd/holdfast-run")
                .output();
        nodes = new RedisCluster(3, LONG_TIMEOUT);
        Path locks = Files.createDirectory(folder.resolve("locks"));
        Files.writeString(
                locks.resolve("reports.json"),
                SidecarProcess.config(
                                "reports",
                                "Leader",
                                LEASE,
                                nodes.set(),
                                nodes.set().nodes())
                        .put(setting, value)
                        .encode());
        Files.writeString(
                locks.resolve("orders.json"),
                SidecarProcess.config(
                                "orders",
                                "Mutex",
                                LEASE,
                                nodes.set(),
                                nodes.set().nodes())
                        .put("lockDelay", "5m")
                        .encode());
        sidecar = sidecar("pod");
    }

    @AfterEach
    void stop() {
        supervisors.forEach(Process::destroyForcibly);
        sidecar.close();
        nodes.close();
    }

    private SidecarProcess sidecar(String pod) throws IOException {
        return new SidecarProcess(
                pod,
                "reports",
                LEASE,
                nodes.set(),
                nodes.set().nodes(),
                Map.of("HOLDFAST_CONFIG", folder.toString()),
                List.of());
    }

    private Process run(String lock, String script) throws IOException {
        return run(sidecar, lock, script);
    }

    private Process run(SidecarProcess pod, String lock, String script) throws IOException {
        var builder =
                new ProcessBuilder(("target/holdfast-run --once --grace 0s " + lock + " -- sh -c").split(" ", -1));
        builder.command().add(script);
        builder.environment().put("HOLDFAST_URL", pod.baseUrl());
        supervisors.add(builder.start());
        return supervisors.getLast();
    }

    @ParameterizedTest
    @ValueSource(strings = {"reports", "--key k orders"})
    void lockDelayAppliesOnlyAfterSigkill(String lock) throws Exception {
        start("lockDelay", "5m");

        assertThat(run(lock, "true").waitFor()).isZero();
        assertThat(run(lock, "trap '' TERM; sleep 100 &").waitFor()).isZero();

        assertThat(run(lock, "true").waitFor(4, TimeUnit.SECONDS)).isFalse();
        assertThat(nodes.server(0).heldBy("pod"))
                .anyMatch(key -> key.contains(lock.equals("reports") ? lock : "orders/k"));
    }

    /** The program needs longer than a lease to stop. */
    @ParameterizedTest
    @CsvSource({"8, saved", "100,"})
    void programMayStopUntilTheTimeoutOfAHandOver(int seconds, @Nullable String lastLine) throws Exception {
        start("handOverTimeout", "12s");
        String stop = "trap 'sleep " + seconds + "; echo saved; exit' TERM";
        Process program = run("reports", stop + "; echo working; while sleep 0.1; do :; done");
        assertThat(program.inputReader(UTF_8).readLine()).isEqualTo("working");

        Scenarios.send("POST", sidecar.baseUrl() + "/v1/locks/reports/resign");

        assertThat(program.inputReader(UTF_8).readLine()).isEqualTo(lastLine);
        assertThat(program.waitFor()).isEqualTo(75);
    }

    @Test
    void plainHttpKeepsTheLockAfterARunWithOnce() throws Exception {
        start("lockDelay", "0s");
        assertThat(run("reports", "true").waitFor()).isZero();
        await().until(() -> sidecar.log().contains("all workers have ended"));
        Callable<Long> token =
                () -> new JsonObject(sidecar.apiGet("/v1/locks/reports").body()).getLong("fencingToken");
        Long first = await().until(token, Objects::nonNull);

        try (var other = sidecar("other")) {
            await().ignoreExceptions()
                    .until(() -> other.apiGet("/v1/locks/reports").body().contains("Following"));

            await().during(LEASE.plusSeconds(2)).atMost(LEASE.plusSeconds(10)).until(token, first::equals);
        }
    }

    @Test
    void keepForSkipsOnlyWhatHasSucceeded() throws Exception {
        start("lockDelay", "0s");
        String job = "--key nightly --keep-for 1h orders";
        Process ending = run(job, "trap 'exit 0' TERM; echo working; while sleep 0.1; do :; done");
        assertThat(ending.inputReader(UTF_8).readLine()).isEqualTo("working");
        ending.toHandle().destroy();
        assertThat(ending.waitFor()).isZero();
        assertThat(run(job, "exit 3").waitFor()).isEqualTo(3);

        Process first = run(job, "echo working; sleep 1");
        assertThat(first.inputReader(UTF_8).readLine()).isEqualTo("working");
        try (var other = sidecar("other")) {
            assertThat(run(other, job, "exit 4").waitFor()).isZero();
        }
        assertThat(first.waitFor()).isZero();
        assertThat(run(job, "exit 4").waitFor()).isZero();
    }

    @Test
    void noWaitSkipsAHeldKey() throws Exception {
        start("lockDelay", "0s");
        String job = "--key refresh --no-wait orders";
        Process first = run(job, "echo working; read line");
        assertThat(first.inputReader(UTF_8).readLine()).isEqualTo("working");
        try (var other = sidecar("other")) {
            assertThat(run(other, "--key warm orders", "true").waitFor()).isZero();
            for (SidecarProcess pod : List.of(sidecar, other)) {
                Process second = run(pod, job, "exit 4");
                assertThat(second.waitFor()).isEqualTo(73);
                assertThat(second.errorReader(UTF_8).lines()).anyMatch(line -> line.contains("does not start"));
            }

            first.getOutputStream().close();
            first.waitFor();

            assertThat(run(other, job, "exit 4").waitFor()).isEqualTo(4);
        }
    }

    @Test
    void lockDelayAppliesIfTheSupervisorWasKilledAndItsPodEnds() throws Exception {
        start("lockDelay", "5m");
        for (String lock : List.of("reports", "--key k orders")) {
            Process supervisor = run(lock, "echo working; exec sleep 100");
            assertThat(supervisor.inputReader(UTF_8).readLine()).isEqualTo("working");
            supervisor.destroyForcibly().waitFor();
        }

        sidecar.terminate();
        sidecar.restart();

        Process leader = run("reports", "true");
        assertThat(run("--key k orders", "true").waitFor(6, TimeUnit.SECONDS)).isFalse();
        assertThat(leader.isAlive()).isTrue();
        assertThat(nodes.server(0).heldBy("pod")).hasSize(2);
    }

    @Test
    void standbyTakesOverFromAFrozenContainer() throws Exception {
        start("lockDelay", "1s");
        Process frozen = run("reports", "echo $$; exec sleep 100");
        List<Long> processes =
                List.of(frozen.pid(), Long.valueOf(frozen.inputReader(UTF_8).readLine()));
        try (var other = sidecar("other")) {
            Process standby = run(other, "reports", "true");

            Signals.send("STOP", processes);

            assertThat(standby.waitFor()).isZero();
            Signals.send("CONT", processes);
            assertThat(frozen.waitFor()).isEqualTo(75);
        }
    }

    @Test
    void programThatStartsTooSlowlyIsStoppedWithAdvice() throws Exception {
        int port = FreePorts.pair();
        start(
                "appHealth",
                Map.of("path", "/up", "port", port, "period", "300ms", "failureThreshold", 1, "startupTimeout", "2s"));

        Process slow = run("reports", "exec sleep 40");

        assertThat(slow.waitFor()).isEqualTo(75);
        String[] advice = {"GET :" + port + "/up", "within 2s", "raise appHealth.startupTimeout"};
        assertThat(slow.getErrorStream()).asString(UTF_8).contains(advice);
        assertThat(sidecar.log()).contains(advice);
    }

    @Test
    void podWhoseProgramHasFailedToStartLetsOthersGoFirst() throws Exception {
        start("lockDelay", "0s");
        assertThat(run("reports", "exit 1").waitFor()).isOne();
        try (var first = sidecar("first");
                var second = sidecar("second")) {
            Process holder = run(first, "reports", "echo working; read line");
            assertThat(holder.inputReader(UTF_8).readLine()).isEqualTo("working");
            Process failed = run("reports", "exit 1");
            // After a failed start, the pod stands down for 10 s. Then it has waited longer than the other standby.
            await().during(Duration.ofSeconds(11))
                    .atMost(Duration.ofSeconds(20))
                    .until(failed::isAlive);
            Process healthy = run(second, "reports", "echo working; read line");
            await().during(Duration.ofSeconds(2)).until(healthy::isAlive);

            holder.getOutputStream().close();

            assertThat(healthy.inputReader(UTF_8).readLine()).isEqualTo("working");
            assertThat(failed.isAlive()).as("it still waits").isTrue();
            healthy.getOutputStream().close();
            assertThat(failed.waitFor()).as("a low priority excludes no pod").isOne();
        }
    }

    @Test
    void appHealthCountsOnlyOnceTheProgramHasResponded() throws Exception {
        AtomicInteger status = new AtomicInteger(503);
        Semaphore probes = new Semaphore(0);
        HttpServer health = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        health.createContext("/", exchange -> {
            try (exchange) {
                exchange.sendResponseHeaders(status.get(), -1);
                probes.release();
            }
        });
        health.start();
        try {
            start(
                    "appHealth",
                    Map.of(
                            "path",
                            "/",
                            "port",
                            health.getAddress().getPort(),
                            "period",
                            "300ms",
                            "failureThreshold",
                            1));
            Process first = run("reports", "echo working; exec sleep 100");
            assertThat(first.inputReader(UTF_8).readLine()).isEqualTo("working");
            for (int next : List.of(200, 503)) {
                probes.drainPermits();
                probes.acquire(2);
                assertThat(first.isAlive()).isTrue();
                status.set(next);
            }

            assertThat(first.waitFor()).isEqualTo(75);
            assertThat(run("reports", "true").waitFor())
                    .as("the standby campaigns again")
                    .isZero();
        } finally {
            health.stop(0);
        }
    }
}
