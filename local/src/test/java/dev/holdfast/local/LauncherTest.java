package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.Signals;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs the launcher as its users do, as a process with real Redis nodes and sidecars. */
@Tag("slice-examples")
class LauncherTest {
    private static final Duration START = Duration.ofSeconds(60);

    /** The demo's only complaint if a busy machine was too slow. Any other one may be a broken guarantee. */
    private static final String LATE = "holdfast: \\S+ holds only after [^;]+ \\(logs: .*\\)";

    @TempDir
    Path directory;

    private Launcher launcher;

    @BeforeEach
    void prepare() {
        launcher = new Launcher(directory);
    }

    @AfterEach
    void endAll() {
        launcher.close();
    }

    @Test
    void demoSucceedsAndPrintsWhatTheReadmeShows() throws Exception {
        var demo = demo();
        if (launcher.output().lines().anyMatch(line -> line.matches(LATE))) {
            demo = demo();
        }

        var output = launcher.output();
        assertThat(output).contains("Everything held.");
        assertThat(demo.exitValue()).isZero();
        // Pod names, versions, times and tokens differ in each run.
        assertThat(drawn()).isEqualTo(withoutNumbers("$ ./holdfast demo\n" + output.replaceAll("(?m)^\\s*\n", "")));
    }

    private Process demo() throws Exception {
        var demo = launcher.launch("demo");
        assertThat(demo.waitFor(2, TimeUnit.MINUTES)).isTrue();
        return demo;
    }

    /** Returns the lines of the picture in the README. To draw it again, run docs/record-demo. */
    private static String drawn() throws IOException {
        var picture = Files.readString(Path.of("..", "docs", "demo.svg"));
        var lines = new StringBuilder();
        Pattern.compile("<text [^>]*>([^<]*)<")
                .matcher(picture)
                .results()
                .forEach(line -> lines.append(line.group(1)).append('\n'));
        return withoutNumbers(lines.toString().replace("&lt;", "<").replace("&amp;", "&"));
    }

    private static String withoutNumbers(String text) {
        return text.replaceAll("[0-9]+([.,][0-9]+)*", "#");
    }

    @ParameterizedTest
    @ValueSource(strings = {"TERM", "KILL"})
    void leavesNoProcessBehind(String signal) throws Exception {
        var local = launcher.launch("local", "--port", ports());
        await().atMost(START).until(() -> launcher.output().contains("state=Leading"));
        var children = local.descendants().map(ProcessHandle::pid).toList();
        // A watchdog, three Redis nodes, three sidecars.
        assertThat(children).hasSize(7);

        Signals.send(signal, local);

        await().atMost(Duration.ofSeconds(15)).untilAsserted(() -> {
            assertThat(local.isAlive()).isFalse();
            assertThat(children).noneMatch(ProcessSupervisorTest::isAlive);
        });
    }

    /** A laptop may be on an untrusted network. */
    @Test
    void listensOnlyOnThisMachine() throws Exception {
        assumeTrue(Executables.has("lsof"), "install lsof");
        var local = launcher.launch("local", "--port", ports(), "--pods", "1");
        await().atMost(START).until(() -> launcher.output().contains("state=Leading"));
        var processes = Stream.concat(Stream.of(local.toHandle()), local.descendants())
                .map(process -> Long.toString(process.pid()))
                .collect(Collectors.joining(","));

        var listeners = CommandLine.of("lsof", "-nP", "-a", "-iTCP", "-sTCP:LISTEN", "-Fn", "-p", processes)
                .redirectErrors(ProcessBuilder.Redirect.DISCARD)
                .run()
                .output()
                .lines()
                .filter(line -> line.startsWith("n"))
                .toList();

        // Three Redis nodes, the API of the sidecar, its port for probes and metrics, and the page.
        assertThat(listeners).hasSize(6).allMatch(address -> address.startsWith("n127.0.0.1:"));
        local.destroy();
        assertThat(local.waitFor(15, TimeUnit.SECONDS)).isTrue();
    }

    /** The pod leads only if the sidecar reaches its nodes and the application, and the launcher the sidecar. */
    @Test
    @EnabledOnOs(value = OS.LINUX, disabledReason = "needs the address 127.0.0.2")
    void servesContainersAndIgnoresProxies() throws Exception {
        var application = HttpServer.create(new InetSocketAddress(Ports.LOOPBACK, 0), 0);
        application.createContext("/", exchange -> {
            exchange.sendResponseHeaders(204, -1);
            exchange.close();
        });
        application.start();
        try {
            int port = Launcher.freePorts();
            var local = launcher.launch(
                    deadProxy(), "local", "-f", "-", "--port=" + port, "--pods=1", "--nodes=1", "--listen=127.0.0.2");
            try (var input = local.outputWriter(StandardCharsets.UTF_8)) {
                input.write("""
                    apiVersion: holdfast.dev/v1alpha1
                    kind: DistributedLock
                    metadata: {name: payments}
                    spec: {appHealth: {httpGet: {path: /, port: %d}, periodSeconds: 1}}
                    """.formatted(application.getAddress().getPort()));
            }

            await().atMost(START)
                    .untilAsserted(() -> assertThat(launcher.output()).contains("state=Leading"));

            for (var address : List.of("127.0.0.1", "127.0.0.2")) {
                try (var socket = new Socket(InetAddress.ofLiteral(address), port)) {
                    socket.getOutputStream()
                            .write("GET /v1/locks HTTP/1.0\r\nHost: host.docker.internal\r\n\r\n"
                                    .getBytes(StandardCharsets.US_ASCII));
                    assertThat(socket.getInputStream())
                            .asString(StandardCharsets.UTF_8)
                            .contains("\"lock\":\"payments\"");
                }
            }
        } finally {
            application.stop(0);
        }
    }

    /** Names a proxy that does not listen, and has no exceptions for this machine. */
    private static Map<String, String> deadProxy() throws LauncherException {
        int port = new Ports().allocate();
        return Map.of(
                "http_proxy",
                "http://127.0.0.1:" + port,
                "JAVA_TOOL_OPTIONS",
                "-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=" + port + " -Dhttp.nonProxyHosts="
                        + " -DsocksProxyHost=127.0.0.1 -DsocksProxyPort=" + port + " -DsocksNonProxyHosts=");
    }

    @Test
    void restartsADeadProcessAndShowsThatOnThePage() throws Exception {
        int port = Launcher.freePorts();
        var local = launcher.launch("local", "--port", Integer.toString(port), "--pods", "1");
        await().atMost(START).until(() -> launcher.output().contains("state=Leading"));

        local.descendants()
                .filter(process -> process.info().command().orElse("").endsWith("java"))
                .forEach(ProcessHandle::destroyForcibly);

        await().atMost(START).until(() -> launcher.output().contains("pod-0 ended (signal 9)"));
        await().atMost(START).until(() -> launcher.output().split("state=Leading", -1).length == 3);

        var shown = directory.resolve("page");
        var browser = openPage(shown);
        try {
            awaitTexts(
                    shown,
                    "default/payments",
                    "1 fine",
                    "vanished",
                    "3 of 3 Redis nodes vote, 2 needed",
                    "Acquired 2 times");

            new SidecarApiClient(port).resign("payments", START);

            awaitTexts(shown, "Acquired 3 times");
            local.destroy();
            assertThat(local.waitFor(15, TimeUnit.SECONDS)).isTrue();
            awaitTexts(shown, "This picture is old");
        } finally {
            browser.getOutputStream().close();
            browser.waitFor();
        }
    }

    @Test
    void thePageMarksAFrozenSidecarOfAMutexLock() throws Exception {
        var file = Files.writeString(directory.resolve("lock.yaml"), """
            apiVersion: holdfast.dev/v1alpha1
            kind: DistributedLock
            metadata: {name: jobs}
            spec: {mode: Mutex}
            """);
        var port = Integer.toString(Launcher.freePorts());
        var local = launcher.launch("local", "--port", port, "--pods", "1", "--nodes", "1", "-f", file.toString());
        await().atMost(START).until(() -> launcher.output().contains("state=Serving"));
        var sidecars = local.descendants()
                .filter(process -> process.info().command().orElse("").endsWith("java"))
                .map(ProcessHandle::pid)
                .toList();
        var shown = directory.resolve("page");
        var browser = openPage(shown);
        try {
            awaitTexts(shown, "acquires keys on demand");

            Signals.send("STOP", sidecars);

            awaitTexts(shown, "its sidecar does not answer");
        } finally {
            Signals.sendIfAlive("CONT", sidecars);
            browser.getOutputStream().close();
            browser.waitFor();
        }
    }

    /** Starts a browser that writes the page's text to a file after each change, until its input is closed. */
    private Process openPage(Path shown) throws IOException {
        for (var program : List.of("chromium", "node")) {
            assumeTrue(Executables.has(program), "install " + program);
        }
        var address = launcher.output().replaceFirst("(?s).*see the locks at (\\S+).*", "$1");
        return new ProcessBuilder("node", "../clients/kubectl/internal/ui/test/look.js", address)
                .redirectErrorStream(true)
                .redirectOutput(shown.toFile())
                .start();
    }

    private static void awaitTexts(Path file, String... texts) {
        await().atMost(START)
                .untilAsserted(() -> assertThat(Files.readString(file)).contains(texts));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "local --pods 0 | holdfast: --pods is \"0\"; write a number from 1 to 20",
                "local -f missing.yaml | holdfast: missing.yaml: no such file; name an existing file with -f",
                "demo --redis-server /bin/false | holdfast: /bin/false is not a Redis server of version 6.2 or later that"
                        + " runs here; name another one with"
            })
    void explainsWrongUseInOneLine(String arguments, String complaint) throws Exception {
        var process = launcher.launch(arguments.split(" "));

        assertThat(process.waitFor(30, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).isEqualTo(2);
        assertThat(launcher.output().strip()).startsWith(complaint).doesNotContain("\n");
    }

    @Test
    void failureIsExplainedAndKeepsTheLogs() throws Exception {
        var broken = Files.writeString(directory.resolve("redis"), """
            #!/bin/sh
            [ "$1" = --version ] && echo "Redis server v=7.0.0" && exit
            echo "no memory left"
            exit 1
            """);
        Files.setPosixFilePermissions(broken, PosixFilePermissions.fromString("rwx------"));
        var process = launcher.launch("demo", "--redis-server", broken.toString());

        assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
        assertThat(process.exitValue()).isEqualTo(1);
        var complaint = launcher.output().lines().toList().getLast();
        assertThat(complaint).matches("holdfast: redis-0 does not start on port \\d+: no memory left .*");
        var logs = Path.of(complaint.replaceFirst(".*\\(logs: (.*)\\)", "$1"));
        try (var files = Files.walk(logs)) {
            var kept = files.sorted(Comparator.reverseOrder()).toList();
            assertThat(kept).contains(logs.resolve("redis-0.log"));
            for (var file : kept) {
                Files.delete(file);
            }
        }
    }

    private static String ports() throws LauncherException {
        return Integer.toString(Launcher.freePorts());
    }
}
