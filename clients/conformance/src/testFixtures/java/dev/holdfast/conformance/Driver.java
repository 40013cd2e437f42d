package dev.holdfast.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The process of one client in one pod, and what its work has logged. Thread-safe. */
final class Driver implements AutoCloseable {

    /** @param at milliseconds of the wall clock, which the worker itself has read */
    record Entry(long at, String call, String event, String name, long number) {}

    private final Process process;
    private final List<Entry> log = new CopyOnWriteArrayList<>();
    private final List<Call> calls = new CopyOnWriteArrayList<>();
    private final AtomicInteger ids = new AtomicInteger();

    /** Builds the drivers, and returns the command of each language. The property {@code clients} selects some. */
    static Map<String, List<String>> build() throws Exception {
        Shell.run(
                Shell.CLIENTS,
                "CGO_ENABLED=0 go build -C go -o ../conformance/target/driver ./internal/driver; node/build");
        String classPath = System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
        Map<String, List<String>> commands = new TreeMap<>(Map.of(
                "go",
                List.of("target/driver"),
                "node",
                List.of("node", "../node/test/driver.js"),
                "threads",
                List.of("python3", "../python/tests/driver.py", "threads"),
                "asyncio",
                List.of("python3", "../python/tests/driver.py", "asyncio"),
                "java",
                List.of(
                        System.getProperty("java.home") + "/bin/java",
                        "-XX:TieredStopAtLevel=1",
                        "-XX:+UseSerialGC",
                        "-cp",
                        classPath,
                        JavaDriver.class.getName())));
        commands.keySet().removeIf(name -> !System.getProperty("clients", name).contains(name));
        assertThat(commands).isNotEmpty();
        return commands;
    }

    /** @param proxy the port of a company's proxy, which the client must not use */
    Driver(List<String> command, String url, int proxy) throws IOException {
        var builder = new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.appendTo(new File("target/drivers.log")));
        for (String name : List.of("http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY")) {
            builder.environment().put(name, "http://127.0.0.1:" + proxy);
        }
        builder.environment()
                .putAll(Map.of(
                        "HOLDFAST_URL",
                        url,
                        "PYTHONPATH",
                        "../python/src",
                        "no_proxy",
                        "",
                        "NO_PROXY",
                        "",
                        "NODE_USE_ENV_PROXY",
                        "1",
                        "JDK_JAVA_OPTIONS",
                        "-Dhttp.proxyHost=127.0.0.1 -Dhttp.nonProxyHosts= -Dhttp.proxyPort=" + proxy));
        process = builder.start();
        Thread.ofPlatform()
                .daemon()
                .start(() -> process.inputReader(UTF_8)
                        .lines()
                        .map(line -> (line + " 0").split(" ", -1))
                        .forEach(words -> log.add(new Entry(
                                Long.parseLong(words[0]),
                                words[1],
                                words[2],
                                URLDecoder.decode(words[3], UTF_8),
                                Long.parseLong(words[4])))));
    }

    Call call(String kind, String lock, String behavior, Duration wait, String... keys) {
        Call call = new Call(kind + ids.incrementAndGet());
        calls.add(call);
        send(String.join(" ", call.id, kind, lock, behavior, Long.toString(wait.toMillis()))
                + Stream.of(keys)
                        .map(key -> " " + URLEncoder.encode(key, UTF_8).replace("+", "%20"))
                        .collect(Collectors.joining()));
        return call;
    }

    private synchronized void send(String line) {
        try {
            process.outputWriter(UTF_8).append(line).append('\n').flush();
        } catch (IOException e) {
            throw new UncheckedIOException("see target/drivers.log", e);
        }
    }

    /** Returns the log since the last call of this method. */
    List<Entry> takeLog() {
        List<Entry> taken = List.copyOf(log);
        log.clear();
        calls.clear();
        return taken;
    }

    void cancelAll() {
        calls.forEach(Call::cancel);
        calls.forEach(Call::result);
    }

    @Override
    public void close() {
        process.toHandle().destroyForcibly();
    }

    /** One call of the client. */
    final class Call {
        private final String id;

        private Call(String id) {
            this.id = id;
        }

        Call cancel() {
            send(id + " cancel");
            return this;
        }

        List<Entry> entries(String event) {
            return log.stream()
                    .filter(entry -> entry.call.equals(id) && entry.event.equals(event))
                    .toList();
        }

        List<Entry> await(String event, int count) {
            long begun = System.nanoTime();
            while (entries(event).size() < count) {
                assertThat(Duration.ofNanos(System.nanoTime() - begun))
                        .as(() -> count + " × " + event + " of " + id + " in " + log)
                        .isLessThan(Duration.ofSeconds(40));
                LockSupport.parkNanos(5_000_000);
            }
            return entries(event);
        }

        /** Waits for the end of the call. */
        String result() {
            return await("result", 1).getFirst().name;
        }
    }
}
