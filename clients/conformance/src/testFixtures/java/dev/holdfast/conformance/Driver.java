package dev.holdfast.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Controls a subprocess that runs one language's client in one pod, and collects the log of its work. Thread-safe. */
final class Driver implements AutoCloseable {
    /** The folder with the clients of all languages. */
    static final Path CLIENTS_FOLDER = Path.of("..").toAbsolutePath().normalize();

    /** @param atMillis milliseconds of the wall clock, which the worker itself has read */
    record Entry(long atMillis, String call, String event, String name, long number) {
        /** Whether it is the same event of the same work, at any time. */
        boolean isSame(Entry other) {
            return equals(new Entry(atMillis, other.call, other.event, other.name, other.number));
        }
    }

    private final Path errors = Files.createTempFile(Files.createDirectories(Path.of("target/drivers")), "", ".log");
    private final String url;
    private final Process process;
    private final List<String> malformed = new CopyOnWriteArrayList<>();
    private final List<Entry> log = new CopyOnWriteArrayList<>();
    private final List<Entry> halted = new CopyOnWriteArrayList<>();
    private final List<Call> calls = new CopyOnWriteArrayList<>();
    private final AtomicInteger ids = new AtomicInteger();

    /** Builds the drivers, and returns the command of each language. The property {@code clients} selects some. */
    static Map<String, List<String>> build() throws Exception {
        CommandLine.bash(CLIENTS_FOLDER, "node/build").output();
        return commands(CLIENTS_FOLDER, Jdk.classPath());
    }

    /** @param clients has a folder for each language, of which Node's is built */
    static Map<String, List<String>> commands(Path clients, String classPath) throws Exception {
        Path binary = Path.of("target/driver").toAbsolutePath();
        CommandLine.bash(clients, "CGO_ENABLED=0 go build -C go -o '" + binary + "' ./internal/driver")
                .output();
        String sources = "PYTHONPATH=" + clients.resolve("python/src");
        String python = clients.resolve("python/tests/driver.py").toString();
        Map<String, List<String>> commands = new TreeMap<>(Map.of(
                "go",
                List.of(binary.toString()),
                "node",
                List.of("node", clients.resolve("node/test/driver.js").toString()),
                "threads",
                List.of("env", sources, "python3", python, "threads"),
                "asyncio",
                List.of("env", sources, "python3", python, "asyncio"),
                "java",
                List.of(
                        Jdk.program("java"),
                        "-XX:TieredStopAtLevel=1",
                        "-XX:+UseSerialGC",
                        // A JVM warns on its standard output, as when another one has just locked its file in /tmp.
                        "-XX:-UsePerfData",
                        "-Xlog:disable",
                        "-Xlog:all=warning:stderr",
                        "-cp",
                        classPath,
                        JavaDriver.class.getName())));
        commands.keySet().removeIf(name -> !System.getProperty("clients", name).contains(name));
        assertThat(commands).isNotEmpty();
        return commands;
    }

    /** @param proxy the port of a company's proxy, which the client must not use */
    Driver(List<String> command, String url, int proxy) throws IOException {
        this.url = url;
        var builder = new ProcessBuilder(command).redirectError(errors.toFile());
        for (String name : List.of("http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY")) {
            builder.environment().put(name, "http://127.0.0.1:" + proxy);
        }
        builder.environment()
                .putAll(Map.of(
                        "HOLDFAST_URL",
                        url,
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
                .start(() -> process.inputReader(UTF_8).lines().forEach(this::read));
    }

    private void read(String line) {
        String[] words = (line + " 0").split(" ", -1);
        try {
            log.add(new Entry(
                    Long.parseLong(words[0]),
                    words[1],
                    words[2],
                    URLDecoder.decode(words[3], UTF_8),
                    Long.parseLong(words[4])));
        } catch (IllegalArgumentException | IndexOutOfBoundsException _) {
            malformed.add(line);
        }
    }

    /** For the message of a failure. */
    private String describe() {
        try {
            return "the " + (process.isAlive() ? "running" : "ended") + " driver of " + url + " with the entries " + log
                    + " and the errors " + errors();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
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
            throw new UncheckedIOException("see " + errors, e);
        }
    }

    /** The lines of its standard error. */
    List<String> errors() throws IOException {
        return Files.readAllLines(errors);
    }

    /** Sends SIGKILL or SIGSTOP, and returns the time at which the work has stopped with the process. */
    long halt(String signal) throws IOException, InterruptedException {
        signal(signal);
        long at = System.currentTimeMillis();
        for (Entry start : Call.running(calls)) {
            halted.add(new Entry(at, start.call, "stop", start.name, start.number));
        }
        return at;
    }

    void signal(String signal) throws IOException, InterruptedException {
        Signals.send(signal, process);
    }

    /** Returns the log since the last call of this method. */
    List<Entry> takeLog() {
        List<Entry> taken = new ArrayList<>(log);
        for (Entry stop : halted) {
            // Work notices its loss only when its process runs again.
            taken.stream().filter(stop::isSame).findFirst().ifPresent(taken::remove);
            taken.add(stop);
        }
        halted.clear();
        log.clear();
        calls.clear();
        return taken;
    }

    boolean isAlive() {
        return process.isAlive();
    }

    /** Waits for the exit of the process, and returns its exit code. */
    int awaitExit() throws InterruptedException {
        assertThat(process.waitFor(LanguageClients.LONG_TIMEOUT))
                .as(() -> "the exit of " + describe())
                .isTrue();
        return process.exitValue();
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

        /** The starts of the work that has not stopped. */
        static List<Entry> running(Collection<Call> calls) {
            List<Entry> running = new ArrayList<>();
            for (Call call : calls) {
                List<Entry> stops = call.entries("stop");
                call.entries("start").stream()
                        .filter(start -> stops.stream()
                                .noneMatch(stop -> stop.name.equals(start.name) && stop.number == start.number))
                        .forEach(running::add);
            }
            return running;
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
            while (entries(event).size() < count && malformed.isEmpty()) {
                assertThat(Duration.ofNanos(System.nanoTime() - begun))
                        .as(() -> count + " × " + event + " of " + id + " in " + describe())
                        .isLessThan(Duration.ofSeconds(40));
                LockSupport.parkNanos(5_000_000);
            }
            assertThat(malformed).as("output that is no entry").isEmpty();
            return entries(event);
        }

        /** Waits for the end of the call. */
        String result() {
            return await("result", 1).getFirst().name;
        }
    }
}
