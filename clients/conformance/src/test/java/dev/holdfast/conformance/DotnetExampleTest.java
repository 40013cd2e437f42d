package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.LONG_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.internal.redis.RedisCluster;
import dev.holdfast.sidecar.faults.SidecarProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The example in C# has no client, so it must keep the protocol itself. {@link InstallTest} runs it like the others. */
@Tag("slice-client-installs")
@Timeout(120)
class DotnetExampleTest {
    private static final Duration LEASE = Duration.ofSeconds(4);
    private static final Duration SOON = Duration.ofSeconds(30);

    @TempDir
    private static Path folder;

    private final List<Process> processes = new ArrayList<>();
    private final List<Report> reports = new CopyOnWriteArrayList<>();
    private RedisCluster nodes;
    private SidecarProcess sidecar;

    private record Report(Process by, long token) {}

    @BeforeAll
    static void build() throws Exception {
        CommandLine.bash(
                        folder,
                        "cp '%s'/../examples/from-your-language/dotnet/*.cs* .; dotnet build -o out --disable-build-servers"
                                .formatted(Driver.CLIENTS_FOLDER))
                .env("TMPDIR", folder.toString()) // .NET does not delete its temporary files.
                .output();
    }

    @BeforeEach
    void start() throws Exception {
        nodes = new RedisCluster(3, LONG_TIMEOUT);
        sidecar = new SidecarProcess(
                "pod", "reports", LEASE, nodes.set(), nodes.set().nodes(), Map.of(), List.of());
    }

    @AfterEach
    void stop() {
        processes.forEach(Process::destroyForcibly);
        sidecar.close();
        nodes.close();
    }

    private void startWorker() throws IOException {
        Process process = CommandLine.of("dotnet", folder + "/out/Example.dll")
                .redirectErrors(ProcessBuilder.Redirect.DISCARD)
                .env("TMPDIR", folder.toString())
                .env("HOLDFAST_URL", sidecar.baseUrl().toString())
                .start();
        processes.add(process);
        Thread.ofPlatform()
                .daemon()
                .start(() -> process.inputReader(UTF_8)
                        .lines()
                        .forEach(line -> reports.add(
                                new Report(process, Long.parseLong(line.replace("report with token ", ""))))));
    }

    @Test
    void oneProcessOfAPodWorksUntilItStops() throws Exception {
        startWorker();
        startWorker();
        await().atMost(SOON).until(() -> reports.size() > LEASE.toSeconds() + 1);
        Report first = reports.getFirst();
        assertThat(reports).containsOnly(first);

        first.by().toHandle().destroy();

        await().atMost(SOON).until(() -> !reports.getLast().by().equals(first.by()));
        assertThat(reports.getLast().token()).isGreaterThan(first.token());
        assertThat(first.by().waitFor()).isZero();
    }

    @Test
    void workEndsWithItsValidityAndBeginsAgain() throws Exception {
        startWorker();
        await().atMost(SOON).until(() -> !reports.isEmpty());

        sidecar.signal("STOP");
        Thread.sleep(LEASE);
        int before = reports.size();
        Thread.sleep(Duration.ofMillis(2500));

        assertThat(reports).hasSize(before);
        sidecar.signal("CONT");
        await().atMost(SOON)
                .until(() -> reports.getLast().token() > reports.getFirst().token());
    }
}
