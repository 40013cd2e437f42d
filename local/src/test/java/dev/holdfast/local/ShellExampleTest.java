package dev.holdfast.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.sun.net.httpserver.HttpServer;
import dev.holdfast.kit.Executables;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Runs worker.sh with a sidecar that responds as the test says. */
@Timeout(60)
@Execution(ExecutionMode.CONCURRENT)
@Tag("thorough")
class ShellExampleTest {
    private static final String RESTARTS = "";

    private final BlockingQueue<String> resignations = new LinkedBlockingQueue<>();

    private static String held(int token, int validForMs, boolean isHandingOver) {
        return "{\"fencingToken\":%d,\"validForMs\":%d,\"waitedMs\":0,\"handingOver\":%s}"
                .formatted(token, validForMs, isHandingOver);
    }

    @Test
    void worksOnlyWithTimeLeftAndResignsAtAHandOver() throws Exception {
        try (var resource = new GuardedResource();
                var _ = start(
                        resource.url(),
                        held(1, 9000, false),
                        RESTARTS,
                        held(2, 0, false),
                        held(3, 9000, true),
                        "{\"fencingToken\":null}",
                        held(4, 9000, false))) {
            resource.await(0, "pod", 2);

            assertThat(resource.writesAfter(0))
                    .extracting(GuardedResource.Write::token)
                    .containsExactly(1L, 4L);
            assertThat(resignations).containsExactly("{\"fencingToken\":3}");
        }
    }

    @Test
    void hangsUpOnASlowResource() throws Exception {
        try (var resource = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
                var _ = start("http://127.0.0.1:" + resource.getLocalPort(), held(1, 3000, false))) {
            resource.setSoTimeout(20_000);
            try (var call = resource.accept()) {
                call.setSoTimeout(10_000);
                assertThat(call.getInputStream().readAllBytes()).asString(UTF_8).startsWith("PUT /");
            }
        }
    }

    private Closeable start(String resource, String... responses) throws IOException {
        assumeTrue(Executables.has("curl") && Files.exists(Path.of("/proc/uptime")), "install bash and curl, on Linux");
        var next = List.of(responses).iterator();
        var sidecar = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        sidecar.createContext("/", call -> {
            try (call) {
                var body = next.hasNext() ? next.next() : RESTARTS;
                if (!body.equals(RESTARTS)) {
                    call.sendResponseHeaders(200, 0);
                    call.getResponseBody().write(body.getBytes(UTF_8));
                }
            }
        });
        sidecar.createContext("/v1/locks/reports/resign", call -> {
            try (call) {
                resignations.add(new String(call.getRequestBody().readAllBytes(), UTF_8));
            }
        });
        sidecar.start();
        var builder = new ProcessBuilder("bash", "../examples/from-your-language/worker.sh");
        builder.environment()
                .putAll(Map.of(
                        "HOLDFAST_URL",
                        "http://127.0.0.1:" + sidecar.getAddress().getPort(),
                        "RESOURCE_URL",
                        resource,
                        "HOSTNAME",
                        "pod"));
        var script = builder.start();
        return () -> {
            script.destroyForcibly();
            sidecar.stop(0);
        };
    }
}
