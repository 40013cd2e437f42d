package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.FreePorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Both images start with only the libraries of their real base, and on another processor than the one that built them. */
@EnabledOnOs(value = OS.LINUX, architectures = "amd64")
@EnabledIf(value = "hasPrograms", disabledReason = "needs bubblewrap, qemu-user-static, curl and redis-server")
@Tag("slice-images")
class PortableImagesE2eTest {

    @TempDir
    private Path folder;

    static boolean hasPrograms() {
        return Files.isExecutable(Path.of(MinimalImageRoot.EMULATOR))
                && Executables.missing("bwrap", "curl", "redis-server").isEmpty();
    }

    @Test
    void sidecarLeadsWithItsArchiveOfClasses() throws IOException {
        String redisPort = freePort();
        Process redis = new ProcessBuilder("redis-server", "--port", redisPort, "--bind", "127.0.0.1", "--save", "")
                .directory(folder.toFile())
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start();
        try (MinimalImageRoot root = new MinimalImageRoot("sidecar", folder)) {
            Files.writeString(root.file("etc/holdfast/locks/payments.json"), """
                    {"lock": "payments", "mode": "Leader", "leaseDuration": "5s", "nodeSet":
                      {"name": "one", "uid": "one", "external": true, "maxLeaseDuration": "5s", "nodes": ["127.0.0.1:%s"]}}
                    """.formatted(redisPort));
            String port = freePort();

            Process sidecar = root.start(Map.of(
                    "JAVA_TOOL_OPTIONS",
                    "-XX:AOTMode=on",
                    "HOLDFAST_POD",
                    "pod",
                    "HOLDFAST_PORT",
                    port,
                    "HOLDFAST_HEALTH_PORT",
                    freePort()));

            Site.eventually("the sidecar leads")
                    .failFast(() -> assertThat(sidecar.isAlive()).as(root.log()).isTrue())
                    .untilAsserted(() -> assertThat(get(port, "/v1/locks/payments"))
                            .as(root.log())
                            .contains("\"held\":true"));
        } finally {
            redis.destroyForcibly();
        }
    }

    @Test
    void operatorServesAndCallsTheApiServer() throws IOException {
        List<String> requests = new CopyOnWriteArrayList<>();
        HttpServer apiServer = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        // It never responds, so the operator stays in its start.
        apiServer.createContext("/", call -> requests.add(call.getRequestURI().getPath()));
        apiServer.start();
        try (MinimalImageRoot root = new MinimalImageRoot("operator", folder)) {
            String port = freePort();

            Process operator = root.start(Map.of(
                    "KUBERNETES_MASTER",
                            "http://127.0.0.1:" + apiServer.getAddress().getPort(),
                    "HOLDFAST_NAMESPACE", "holdfast-system",
                    "HOLDFAST_POD", "pod",
                    "HOLDFAST_SIDECAR_IMAGE", "sidecar",
                    "HOLDFAST_HEALTH_PORT", port));

            Site.eventually("the operator starts")
                    .failFast(
                            () -> assertThat(operator.isAlive()).as(root.log()).isTrue())
                    .untilAsserted(() -> {
                        assertThat(requests).as(root.log()).anyMatch(path -> path.contains("holdfast"));
                        assertThat(get(port, "/metrics")).contains("holdfast_");
                    });
        } finally {
            apiServer.stop(0);
        }
    }

    private static String get(String port, String path) {
        return CommandLine.of("curl", "-sSm", "10", "--noproxy", "*", "http://127.0.0.1:" + port + path)
                .run()
                .output();
    }

    private static String freePort() {
        return Integer.toString(FreePorts.pair());
    }
}
