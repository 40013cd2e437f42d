package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.HttpCalls;
import dev.holdfast.kit.Jdk;
import dev.holdfast.kit.TemporaryFolders;
import dev.holdfast.sidecar.SidecarMain;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * A sidecar in its own process, with one Mutex lock. The sidecars of the tests would give other figures, because they
 * have assertions, a Leader lock and other Java options than the image.
 */
record MeasuredSidecar(Process process, int port, Path directory) implements AutoCloseable {
    static final String LOCK = "benchmark";
    static final String SEMAPHORE = "semaphore";
    static final int HOLDERS = 50;
    private static final Duration START_TIMEOUT = Duration.ofSeconds(15);

    /** Starts a sidecar, and waits until it serves. */
    static MeasuredSidecar start(Testbed testbed, String pod, Duration lease) throws IOException, InterruptedException {
        return start(testbed, pod, lease, Map.of(LOCK, 1), false);
    }

    /** Starts a sidecar that uses TLS to the Redis nodes. */
    static MeasuredSidecar startWithTls(Testbed testbed, String pod, Duration lease)
            throws IOException, InterruptedException {
        return start(testbed, pod, lease, Map.of(LOCK, 1), true);
    }

    /** Starts a sidecar that also has the lock {@link #SEMAPHORE}, with {@link #HOLDERS} holders. */
    static MeasuredSidecar startWithSemaphore(Testbed testbed, String pod, Duration lease)
            throws IOException, InterruptedException {
        return start(testbed, pod, lease, Map.of(LOCK, 1, SEMAPHORE, HOLDERS), false);
    }

    private static MeasuredSidecar start(
            Testbed testbed, String pod, Duration lease, Map<String, Integer> holdersByLock, boolean usesTls)
            throws IOException, InterruptedException {
        var home = Path.of(System.getProperty("holdfast.benchmarks.home", "."));
        var options = Files.readString(home.resolve("../sidecar/src/image/java.args"));
        return start(testbed, pod, lease, holdersByLock, usesTls, options, Jdk.classPath());
    }

    /** @param options the text of a version's {@code java.args} */
    static MeasuredSidecar start(Testbed testbed, String pod, Duration lease, String options, String classPath)
            throws IOException, InterruptedException {
        return start(testbed, pod, lease, Map.of(LOCK, 1), false, options, classPath);
    }

    private static MeasuredSidecar start(
            Testbed testbed,
            String pod,
            Duration lease,
            Map<String, Integer> holdersByLock,
            boolean usesTls,
            String options,
            String classPath)
            throws IOException, InterruptedException {
        var directory = Files.createTempDirectory("holdfast-benchmark");
        var locks = Files.createDirectories(directory.resolve("locks"));
        var ports = usesTls ? RedisTls.enable(testbed.redisPorts(), directory) : testbed.redisPorts();
        for (var lock : holdersByLock.entrySet()) {
            Files.writeString(
                    locks.resolve(lock.getKey() + ".json"),
                    configuration(testbed, lock.getKey(), lock.getValue(), lease, ports, usesTls));
        }
        var port = FreePorts.pair();
        var process = CommandLine.java(options.lines()
                        .filter(line -> !line.isBlank() && !line.startsWith("#"))
                        .toArray(String[]::new))
                .with("-cp", classPath, SidecarMain.class.getName())
                .env("HOLDFAST_CONFIG", directory.toString())
                .env("HOLDFAST_POD", pod)
                .env("HOLDFAST_PORT", Integer.toString(port))
                .env("HOLDFAST_HEALTH_PORT", Integer.toString(port + 1))
                .start(directory.resolve("log"));
        testbed.killAtEnd(process);
        var sidecar = new MeasuredSidecar(process, port, directory);
        sidecar.awaitServing();
        return sidecar;
    }

    private static String configuration(
            Testbed testbed, String lock, int holders, Duration lease, List<Integer> ports, boolean usesTls) {
        var nodes = ports.stream().map(port -> "\"127.0.0.1:" + port + "\"").collect(Collectors.joining(","));
        return """
                {"lock": "%s", "mode": "Mutex", "holders": %d, "leaseDuration": "%ds",
                 "nodeSet": {"name": "benchmarks", "uid": "%s", "maxLeaseDuration": "60s", "nodes": [%s], "tls": %b}}
                """.formatted(lock, holders, lease.toSeconds(), testbed.setUid(), nodes, usesTls);
    }

    /** The address of a path below the lock. */
    URI uri(String path) {
        return URI.create("http://127.0.0.1:" + port + "/v1/locks/" + LOCK + "/" + path);
    }

    /** Acquires slots of a key of {@link #SEMAPHORE}, which this sidecar renews until it exits. */
    void holdSlots(String key, int slots) throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(uri("").resolve("../" + SEMAPHORE + "/keys/" + key + "/acquire"))
                .POST(HttpRequest.BodyPublishers.ofString("{\"autoRenew\": true}"))
                .build();
        try (var client = HttpCalls.newClient()) {
            for (var i = 0; i < slots; i++) {
                var response = client.send(request, HttpResponse.BodyHandlers.ofString());
                if (response.statusCode() != 201) {
                    throw new IOException("cannot hold a slot of " + key + ": " + response.body());
                }
            }
        }
    }

    private void awaitServing() throws IOException, InterruptedException {
        var request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/v1/locks"))
                .build();
        var end = System.nanoTime() + START_TIMEOUT.toNanos();
        try (var client = HttpClient.newHttpClient()) {
            while (System.nanoTime() - end < 0) {
                try {
                    var states = client.send(request, HttpResponse.BodyHandlers.ofString())
                            .body();
                    if (states.contains("Serving")) {
                        return;
                    }
                } catch (IOException _) {
                    // It does not listen yet.
                }
                Thread.sleep(50);
            }
        }
        throw new IOException("the sidecar does not serve after " + START_TIMEOUT);
    }

    @Override
    public void close() throws IOException {
        process.destroyForcibly();
        TemporaryFolders.delete(directory);
    }
}
