package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;

/** Starts a sidecar as in a pod, with one Leader lock, and measures its footprint. */
record SidecarInPod(SidecarImage image, Path folder, NodeSet set, boolean usesTls, FakeApiServer apiServer) {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);
    private static final Duration MAX_LEASE_DURATION = Duration.ofSeconds(60);

    /** From so many on, the webhook chooses other Java options. */
    private static final int MANY_ELECTIONS = 10;

    static final Duration SETTLE_TIME = Duration.ofSeconds(20);
    private static final Duration IDLE_MEASUREMENT_TIME = Duration.ofSeconds(20);

    /** The measurements of one start. */
    record Sample(ProcessStats.Memory memory, double firstResponseSeconds, double idlePercent) {}

    /** A sidecar that has given its first response. */
    record RunningSidecar(Process process, int port, double firstResponseSeconds) implements AutoCloseable {

        ProcessStats figures() {
            return new ProcessStats(process.pid());
        }

        @Override
        public void close() {
            process.destroyForcibly().onExit().join();
        }
    }

    /** A new node set on these Redis servers. */
    static NodeSet createSet(List<Integer> ports) throws NodeSetAdmin.UnusableNodeException {
        var nodes = ports.stream().map(port -> new Endpoint("127.0.0.1", port)).toList();
        var set = NodeSet.managed(
                "benchmarks", UUID.randomUUID().toString(), nodes, MAX_LEASE_DURATION, false, Security.none());
        NodeSetAdmin.create(set);
        return set;
    }

    /** @param without Java options of the image that this sidecar does not get, or their beginnings */
    RunningSidecar start(Testbed testbed, List<String> without)
            throws IOException, InterruptedException, GeneralSecurityException {
        var port = FreePorts.pair();
        var hasMutex = Files.exists(folder.resolve("locks/" + MeasuredSidecar.LOCK + ".json"));
        var hasMany = Files.exists(folder.resolve("locks/" + electionName(MANY_ELECTIONS - 1) + ".json"));
        var command = image.command(hasMutex ? "keys" : hasMany ? "many-elections" : "elections").stream()
                .filter(word -> without.stream().noneMatch(word::startsWith))
                .toList();
        var builder = CommandLine.of(command).unsetEnvMatching(".*").env(environment(port));
        var began = System.nanoTime();
        var process = builder.start(folder.resolve("log"));
        testbed.killAtEnd(process);
        return new RunningSidecar(process, port, awaitFirstResponse(process, port, began) / 1e9);
    }

    Sample sample(Testbed testbed) throws IOException, InterruptedException, GeneralSecurityException {
        try (var sidecar = start(testbed, List.of())) {
            Thread.sleep(SETTLE_TIME);
            if (apiServer.patches().get() == 0) {
                throw new IOException("the pod condition was never patched:\n" + log());
            }
            var figures = sidecar.figures();
            var memory = figures.memory();
            var before = figures.cpuNanos();
            Thread.sleep(IDLE_MEASUREMENT_TIME);
            var percent = 100.0 * (figures.cpuNanos() - before) / IDLE_MEASUREMENT_TIME.toNanos();
            return new Sample(memory, sidecar.firstResponseSeconds, percent);
        }
    }

    /** The name of a Leader lock, counted from 0. Each sidecar has the first one. */
    static String electionName(int number) {
        return number == 0 ? "payments" : "election-" + number;
    }

    /** Writes the file of a lock, for the next start. */
    void writeLockConfig(String lock, String mode) throws IOException {
        var locks = Files.createDirectories(folder.resolve("locks"));
        var plainPorts = set.nodes().stream().map(Endpoint::port).toList();
        var ports = usesTls ? RedisTls.enable(plainPorts, folder) : plainPorts;
        var nodes = ports.stream().map(port -> "\"127.0.0.1:" + port + "\"").collect(Collectors.joining(","));
        Files.writeString(locks.resolve(lock + ".json"), """
                {"lock": "%s", "mode": "%s", "leaseDuration": "10s",
                 "nodeSet": {"name": "%s", "uid": "%s", "maxLeaseDuration": "%ds", "nodes": [%s], "tls": %b}}
                """.formatted(
                        lock, mode, set.name(), set.uid(), set.maxLease().toSeconds(), nodes, usesTls));
    }

    private Map<String, String> environment(int port) throws IOException, GeneralSecurityException {
        apiServer.writeCredentials(folder.resolve("kubernetes"));
        writeLockConfig(electionName(0), "Leader");
        return Map.of(
                "HOLDFAST_CONFIG",
                folder.toString(),
                "HOLDFAST_POD",
                folder.getFileName().toString(),
                "HOLDFAST_PORT",
                Integer.toString(port),
                "HOLDFAST_HEALTH_PORT",
                Integer.toString(port + 1),
                "HOLDFAST_NAMESPACE",
                "benchmarks",
                "HOLDFAST_POD_UID",
                "uid",
                "KUBERNETES_SERVICE_HOST",
                "127.0.0.1",
                "KUBERNETES_SERVICE_PORT",
                Integer.toString(apiServer.port()));
    }

    /**
     * Uses plain sockets. An HTTP client has its own threads and classes, and tries again every two milliseconds. So it
     * would take CPU time from the start that it measures.
     */
    private long awaitFirstResponse(Process process, int port, long began) throws IOException, InterruptedException {
        var request = ("GET /v1/locks HTTP/1.1\r\nHost: 127.0.0.1:" + port + "\r\nConnection: close\r\n\r\n")
                .getBytes(StandardCharsets.US_ASCII);
        while (process.isAlive() && System.nanoTime() - began < START_TIMEOUT.toNanos()) {
            try (var socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                socket.getOutputStream().write(request);
                var answer = new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
                if (answer.startsWith("HTTP/1.1 200 ")) {
                    return System.nanoTime() - began;
                }
                throw new IOException("the sidecar answers " + answer);
            } catch (ConnectException _) {
                Thread.sleep(2); // It does not listen yet.
            }
        }
        throw new IOException("the sidecar does not serve:\n" + log());
    }

    private String log() throws IOException {
        return Files.readString(folder.resolve("log"));
    }
}
