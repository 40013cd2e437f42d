package dev.holdfast.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the programs of examples/from-your-language with a slow resolver and a slow resource. */
@Tag("slice-5")
@Timeout(120)
@Execution(ExecutionMode.CONCURRENT)
class DeadlineExamplesTest {
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private static final String HELD = "{\"held\":true,\"leaseId\":\"a\",\"fencingToken\":7,\"validForMs\":1500}";

    /** These stubs answer for one name, half a second after the deadline. They run in the process of the program. */
    private static final Map<Language, String> SLOW_RESOLVERS = Map.of(Language.PYTHON, """
            import runpy, socket, sys, time
            lookup = socket.getaddrinfo
            def slow(host, *rest):
                if host == "slow.invalid":
                    time.sleep(2)
                    print("resolved", flush=True)
                return lookup("127.0.0.1", *rest)
            socket.getaddrinfo = slow
            del sys.argv[0]
            runpy.run_path(sys.argv[0])
            """, Language.NODE, """
            import dns from "node:dns";
            const lookup = dns.lookup;
            dns.lookup = (host, ...rest) => setTimeout(() => {
              console.log("resolved");
              lookup("127.0.0.1", ...rest);
            }, 2000);
            process.argv.splice(1, 1);
            await import(process.argv[1]);
            """);

    @TempDir
    Path scratch;

    private final List<Process> programs = new ArrayList<>();
    private HttpServer sidecar;

    /** A real sidecar would promise more time, or less from one answer to the next. */
    @BeforeEach
    void startSidecar() throws IOException {
        sidecar = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        sidecar.createContext("/", DeadlineExamplesTest::answer);
        sidecar.start();
    }

    private static void answer(HttpExchange exchange) throws IOException {
        var isStream = exchange.getRequestURI().getPath().matches(".*/(events|hold)");
        exchange.sendResponseHeaders(200, 0);
        exchange.getResponseBody().write((isStream ? "event: acquired\ndata: " + HELD + "\n\n" : HELD).getBytes(UTF_8));
        exchange.getResponseBody().flush();
        if (!isStream) {
            exchange.close();
        }
    }

    @AfterEach
    void stop() {
        for (var program : programs) {
            var children = program.descendants().toList();
            program.destroyForcibly().onExit().join();
            children.forEach(ProcessHandle::destroyForcibly);
        }
        sidecar.stop(0);
    }

    @ParameterizedTest
    @CsvSource({"PYTHON,worker", "PYTHON,keyed", "NODE,keyed"})
    void sendsNothingIfTheNameIsResolvedAfterTheDeadline(Language language, String name) throws Exception {
        language.assumeInstalled();
        var command = command(language, name);
        var stub = Files.writeString(scratch.resolve("stub." + language.extension()), SLOW_RESOLVERS.get(language));
        command.add(1, stub.toString());
        try (var resource = new GuardedResource()) {
            var program = start(command, resource.url().replace("127.0.0.1", "slow.invalid"));

            // By its second lookup, a worker has done all that it does after the first.
            await().atMost(PATIENCE).until(() -> !program.isAlive() || lookups() >= 2);

            assertThat(lookups()).as(output()).isPositive();
            assertThat(resource.count()).as(output()).isZero();
        }
    }

    static Stream<Arguments> programsAndAnswers() {
        var inHeaders = "HTTP/1.1 200 OK\r\nSlow: ";
        var inBody = "HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n";
        // Both programs of a language write in the same way. A timeout of Python misses slow headers, and one of Java a
        // slow body.
        return Stream.of(Language.values())
                .flatMap(language -> Stream.of(
                        Arguments.of(language, "worker", language == Language.PYTHON ? inHeaders : inBody),
                        Arguments.of(language, "keyed", language == Language.JAVA ? inBody : inHeaders)));
    }

    /** The answer never ends, but no pause in it is as long as a timeout. */
    @ParameterizedTest(name = "{index}: {0} {1}")
    @MethodSource("programsAndAnswers")
    void hangsUpOnADrippingAnswer(Language language, String name, String beginning) throws Exception {
        language.assumeInstalled();
        try (var resource = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
            resource.setSoTimeout((int) PATIENCE.toMillis());
            start(command(language, name), "http://127.0.0.1:" + resource.getLocalPort() + "/resource");
            try (var call = resource.accept()) {
                assertThat(new String(call.getInputStream().readNBytes(13), UTF_8))
                        .as(output())
                        .isEqualTo("PUT /resource");
                call.getOutputStream().write(beginning.getBytes(UTF_8));

                assertThat(dripUntilClosed(call)).as(output()).isTrue();
            }
        }
    }

    /** Returns whether the program has closed the connection. */
    private static boolean dripUntilClosed(Socket call) throws IOException {
        call.setSoTimeout(100);
        for (int drop = 0; drop < 100; drop++) {
            try {
                call.getOutputStream().write('.');
                call.getInputStream().readAllBytes();
                return true;
            } catch (SocketTimeoutException stillOpen) {
                // The next drop follows.
            } catch (SocketException reset) {
                return true;
            }
        }
        return false;
    }

    private List<String> command(Language language, String name) throws Exception {
        return new ArrayList<>(name.equals("worker") ? language.worker(scratch) : language.keyed(scratch, "order", 1));
    }

    private Process start(List<String> command, String resource) throws IOException {
        var builder = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(scratch.resolve("output").toFile());
        builder.environment().keySet().removeIf(name -> name.matches("(?i).*_proxy"));
        builder.environment()
                .put("HOLDFAST_URL", "http://127.0.0.1:" + sidecar.getAddress().getPort());
        builder.environment().put("RESOURCE_URL", resource);
        programs.add(builder.start());
        return programs.getLast();
    }

    private long lookups() throws IOException {
        return output().lines().filter("resolved"::equals).count();
    }

    private String output() throws IOException {
        return Files.readString(scratch.resolve("output"));
    }
}
