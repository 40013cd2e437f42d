package dev.holdfast.sidecar.faults;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.Signals;
import dev.holdfast.kit.TemporaryFolders;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.sidecar.SidecarMain;
import dev.holdfast.sidecar.http.EventReader;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A real sidecar in its own JVM, with one Leader lock and the Mutex lock {@code orders}. It ends with this JVM. */
public final class SidecarProcess implements AutoCloseable {

    static final String MUTEX = "orders";

    private final String pod;
    private final String lock;
    private final Path file;
    private final Path directory;
    private final boolean ownDirectory;
    private final int port;
    private final CommandLine command;
    private final Path log;
    private final HttpClient client = HttpClient.newHttpClient();
    private volatile Process process;
    private @Nullable Process throttler;

    SidecarProcess(String pod, String lock, Duration lease, NodeSet set, List<Endpoint> nodes) throws IOException {
        this(pod, lock, lease, set, nodes, Map.of(), List.of());
    }

    /**
     * Starts a sidecar with additional environment variables and Java options. Writes the configuration to the
     * directory {@code HOLDFAST_CONFIG}, if it is set.
     */
    public SidecarProcess(
            String pod,
            String lock,
            Duration lease,
            NodeSet set,
            List<Endpoint> nodes,
            Map<String, String> environment,
            List<String> options)
            throws IOException {
        this.pod = pod;
        this.lock = lock;
        this.port = FreePorts.pair();
        ownDirectory = !environment.containsKey("HOLDFAST_CONFIG");
        directory = environment.containsKey("HOLDFAST_CONFIG")
                ? Path.of(environment.get("HOLDFAST_CONFIG"))
                : Files.createTempDirectory("holdfast-sidecar");
        Path locks = Files.createDirectories(directory.resolve("locks"));
        file = locks.resolve(lock + ".json");
        // The test may have written these files already.
        if (!Files.exists(file)) {
            Files.writeString(file, config(lock, "Leader", lease, set, nodes).encode());
        }
        Path keys = locks.resolve(MUTEX + ".json");
        if (!Files.exists(keys)) {
            Files.writeString(keys, config(MUTEX, "Mutex", lease, set, nodes).encode());
        }
        log = Files.createTempFile("holdfast-sidecar", ".log");
        command = CommandLine.java(
                        "-XX:-UsePerfData",
                        "--enable-native-access=ALL-UNNAMED",
                        "-XX:+UseSerialGC",
                        "-XX:TieredStopAtLevel=1",
                        "-Xmx48m",
                        "-ea:dev.holdfast...",
                        // The container of a sidecar has no writable directory.
                        "-Djava.io.tmpdir=/proc/nowhere")
                .with("-cp", Jdk.classPath())
                .with(options.toArray(String[]::new)) // They may name another class path.
                .with(SidecarMain.class.getName())
                .unsetEnvMatching("HOLDFAST_LOG_LEVEL") // Tests read its whole log.
                .env("HOLDFAST_CONFIG", directory.toString())
                .env("HOLDFAST_POD", pod)
                .env("HOLDFAST_PORT", Integer.toString(port))
                .env(environment);
        process = launch();
    }

    private Process launch() throws IOException {
        Process started = command.start(log);
        Runtime.getRuntime().addShutdownHook(new Thread(started::destroyForcibly));
        return started;
    }

    /** Starts a process in place of one that has ended, with the same ports and a new log, as a kubelet does. */
    public void restart() throws IOException {
        process = launch();
    }

    /** Sets the pod's annotation {@code resign.holdfast.dev/<lock>}, as the kubelet writes it. */
    public void annotate(String lock, String value) throws IOException {
        Path folder = Files.createDirectories(directory.resolve("resign"));
        Path written = Files.writeString(folder.resolve("..written"), value);
        Files.move(written, folder.resolve(lock), StandardCopyOption.ATOMIC_MOVE);
    }

    /** Changes the settings of the Leader lock in one step, like the kubelet. */
    public void changeSettings(UnaryOperator<JsonObject> settings) throws IOException {
        JsonObject changed = settings.apply(new JsonObject(Files.readString(file)));
        Path next = Files.writeString(file.resolveSibling("next"), changed.encode());
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
    }

    public static JsonObject config(String lock, String mode, Duration lease, NodeSet set, List<Endpoint> nodes) {
        JsonArray addresses = new JsonArray();
        nodes.forEach(node -> addresses.add(node.toString()));
        return new JsonObject()
                .put("lock", lock)
                .put("mode", mode)
                .put("leaseDuration", lease.toMillis() + "ms")
                .put(
                        "nodeSet",
                        new JsonObject()
                                .put("name", set.name())
                                .put("uid", set.uid())
                                .put("maxLeaseDuration", set.maxLease().toMillis() + "ms")
                                .put("nodes", addresses));
    }

    String pod() {
        return pod;
    }

    /** The value of {@code HOLDFAST_URL} in a container. */
    public String baseUrl() {
        return "http://127.0.0.1:" + port;
    }

    /** The lock's current state; empty if the sidecar does not answer. */
    public Optional<JsonObject> state() throws InterruptedException {
        try {
            return Optional.of(
                    new JsonObject(client.send(get("", Duration.ofSeconds(2)), HttpResponse.BodyHandlers.ofString())
                            .body()));
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    /** The metrics, as Prometheus scrapes them. */
    public String metrics() throws IOException, InterruptedException {
        URI uri = URI.create("http://127.0.0.1:" + (port + 1) + "/metrics");
        return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
                .body();
    }

    /** Sends a GET request to the API. */
    public HttpResponse<String> apiGet(String path) throws IOException, InterruptedException {
        return client.send(HttpRequest.newBuilder(api(path)).build(), HttpResponse.BodyHandlers.ofString());
    }

    /** Sends a request with a body to the API. */
    public CompletableFuture<HttpResponse<String>> send(String method, String path, String body) {
        HttpRequest request = HttpRequest.newBuilder(api(path))
                .method(method, HttpRequest.BodyPublishers.ofString(body))
                .build();
        return client.sendAsync(request, HttpResponse.BodyHandlers.ofString());
    }

    /** Sends a probe, as the kubelet does. */
    HttpResponse<String> probe(String path) throws IOException, InterruptedException {
        URI uri = URI.create("http://127.0.0.1:" + (port + 1) + path);
        return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
    }

    public String log() throws IOException {
        return Files.readString(log);
    }

    /** Requests the state now. A frozen sidecar answers when it resumes. */
    CompletableFuture<JsonObject> stateAsync() {
        return stateAsync("");
    }

    CompletableFuture<JsonObject> stateAsync(String query) {
        return client.sendAsync(get(query, Duration.ofSeconds(60)), HttpResponse.BodyHandlers.ofString())
                .thenApply(response -> new JsonObject(response.body()));
    }

    /** Requests a key. The future completes when the sidecar answers. */
    CompletableFuture<HttpResponse<String>> acquireAsync(String key, String body) {
        HttpRequest request = HttpRequest.newBuilder(api("/v1/locks/" + MUTEX + "/keys/" + key + "/acquire"))
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
        return client.sendAsync(request, HttpResponse.BodyHandlers.ofString());
    }

    /** Requests the state of a lease. A frozen sidecar answers when it resumes. */
    CompletableFuture<HttpResponse<String>> leaseAsync(String leaseId) {
        return client.sendAsync(
                HttpRequest.newBuilder(api("/v1/leases/" + leaseId)).build(), HttpResponse.BodyHandlers.ofString());
    }

    CompletableFuture<HttpResponse<String>> releaseAsync(String leaseId) {
        return client.sendAsync(
                HttpRequest.newBuilder(api("/v1/leases/" + leaseId)).DELETE().build(),
                HttpResponse.BodyHandlers.ofString());
    }

    /** Holds a key for as long as the stream is open. */
    EventReader hold(String key) throws IOException, InterruptedException {
        return new EventReader(client, api("/v1/locks/" + MUTEX + "/keys/" + key + "/hold"));
    }

    private URI api(String path) {
        return URI.create("http://127.0.0.1:" + port + path);
    }

    /** Requests a hand-over, and returns the status code. */
    public int resign(String standDown) throws IOException, InterruptedException {
        return resign(new JsonObject().put("standDown", standDown));
    }

    /** With a fencing token in the body, the lock is released before the answer. */
    int resign(JsonObject body) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(URI.create(url() + "/resign"))
                .POST(HttpRequest.BodyPublishers.ofString(body.encode()))
                .build();
        return client.send(request, HttpResponse.BodyHandlers.ofString()).statusCode();
    }

    /** The lock's events from now on. */
    EventReader events() throws IOException, InterruptedException {
        return new EventReader(client, URI.create(url() + "/events"));
    }

    /**
     * Opens a stream of events that the test does not read. The request has nearly the largest headers that are
     * allowed.
     */
    Socket openUnreadEventStream() throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.getOutputStream()
                .write(("GET /v1/locks/" + lock + "/events HTTP/1.1\r\nHost: localhost\r\nX-Large: " + "x".repeat(3500)
                                + "\r\n\r\n")
                        .getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    /** Requests the metrics many times on one connection, and reads no answer. */
    Socket openUnreadMetricsConnection() throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), port + 1);
        socket.getOutputStream()
                .write("GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n".repeat(500).getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    private HttpRequest get(String query, Duration timeout) {
        return HttpRequest.newBuilder(URI.create(url() + query))
                .timeout(timeout)
                .build();
    }

    private String url() {
        return api("/v1/locks/" + lock).toString();
    }

    boolean isHolder() throws InterruptedException {
        return state().map(state -> state.getBoolean("held")).orElse(false);
    }

    /** Waits until the state matches. */
    JsonObject await(Duration timeout, Predicate<JsonObject> wanted) throws Exception {
        Instant deadline = Instant.now().plus(timeout);
        Optional<JsonObject> last = Optional.empty();
        while (Instant.now().isBefore(deadline)) {
            last = state();
            if (last.isPresent() && wanted.test(last.orElseThrow())) {
                return last.orElseThrow();
            }
            Thread.sleep(5);
        }
        throw new AssertionError(pod + " did not reach the expected state in " + timeout + "; last " + last + "; log:\n"
                + Files.readString(log));
    }

    /** Sends SIGKILL, and waits for the end. */
    public void kill() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }

    /** Sends SIGTERM, waits for the end, and returns the exit code. */
    public int terminate() throws InterruptedException {
        process.destroy();
        return awaitExit(Duration.ofSeconds(10));
    }

    /** Returns the exit code. */
    public int awaitExit(Duration timeout) throws InterruptedException {
        if (!process.waitFor(timeout)) {
            throw new AssertionError(pod + " did not end");
        }
        return process.exitValue();
    }

    /** Sends a signal. For STOP, waits until all threads have stopped, which may take a while on a busy machine. */
    public void signal(String name) throws IOException, InterruptedException {
        Signals.sendIfAlive(name, process);
        while (name.equals("STOP") && !isStopped()) {
            Thread.sleep(1);
        }
    }

    /** Lets the sidecar run for only 10 ms after each pause, until {@link #unthrottle}. */
    public void throttle(Duration pause) throws IOException {
        // The command read waits without another process. Its status is above 128 while its input is open.
        String loop =
                "while kill -STOP $0; do read -rt $1; [ $? -gt 128 ] || break; kill -CONT $0; read -rt 0.01; done;"
                        + " kill -CONT $0";
        throttler = new ProcessBuilder(
                        "bash", "-c", loop, Long.toString(process.pid()), Double.toString(pause.toMillis() / 1e3))
                .start();
    }

    public void unthrottle() throws IOException, InterruptedException {
        if (throttler != null) {
            throttler.getOutputStream().close();
            throttler.waitFor();
        }
    }

    private boolean isStopped() throws IOException {
        Path tasks = Path.of("/proc", Long.toString(process.pid()), "task");
        if (!Files.exists(tasks)) {
            return true;
        }
        try (Stream<Path> threads = Files.list(tasks)) {
            for (Path thread : threads.toList()) {
                if (!Files.readString(thread.resolve("status")).contains("State:\tT")) {
                    return false;
                }
            }
        } catch (NoSuchFileException _) {
            return false; // A thread has just ended.
        }
        return true;
    }

    @Override
    public void close() {
        process.destroyForcibly();
        try {
            process.waitFor();
            Files.deleteIfExists(log);
            if (ownDirectory) {
                TemporaryFolders.delete(directory);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
