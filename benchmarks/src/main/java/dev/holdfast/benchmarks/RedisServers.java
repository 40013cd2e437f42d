package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Executables;
import dev.holdfast.kit.FreePorts;
import dev.holdfast.kit.RedisLauncher;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import redis.embedded.core.ExecutableProvider;

/** Starts real Redis nodes (memory only) and an etcd member with a fresh data folder, on free loopback ports. */
final class RedisServers {
    private static final int NODES = 3;
    private static final int SPARE_NODES = 2;
    private static final Duration START_TIMEOUT = Duration.ofSeconds(15);

    private final Path folder;
    private final Path redisServer;
    private final StartedProcesses processes;

    RedisServers(BenchmarkOptions options, Path folder, StartedProcesses processes) throws IOException {
        this.folder = folder;
        this.processes = processes;
        var installed = options.redisServer().or(() -> Executables.find("redis-server"));
        this.redisServer = installed.isPresent()
                ? installed.get()
                : ExecutableProvider.newJarResourceProvider().get().toPath();
    }

    Path redisServer() {
        return redisServer;
    }

    Testbed start() throws IOException, InterruptedException, UnusableNodeException {
        var ports = Stream.generate(FreePorts::pair).limit(NODES + SPARE_NODES).toList();
        var redisPorts = ports.subList(0, NODES);
        var spareRedisPorts = ports.subList(NODES, NODES + SPARE_NODES);
        for (var port : ports) {
            var node = Files.createDirectories(folder.resolve("redis-" + port));
            processes.add(RedisLauncher.start(redisServer, port, node, List.of("--appendonly", "no")));
        }
        var etcdPort = FreePorts.pair();
        if (Executables.has("etcd")) {
            startEtcd(etcdPort, etcdPort + 1);
        }
        var testbed = new Testbed(
                redisPorts, spareRedisPorts, etcdPort, UUID.randomUUID().toString(), processes);
        // Creates the node set once for all rows, because that needs nodes that were never used.
        NodeSetAdmin.create(HoldfastLibrary.nodeSet(testbed));
        return testbed;
    }

    private void startEtcd(int clientPort, int peerPort) throws IOException, InterruptedException {
        var member = Files.createDirectories(folder.resolve("etcd"));
        var clients = "http://127.0.0.1:" + clientPort;
        var peers = "http://127.0.0.1:" + peerPort;
        processes.add(
                CommandLine.of("etcd", "--data-dir", member.resolve("data").toString())
                        .with("--listen-client-urls", clients, "--advertise-client-urls", clients)
                        .with("--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers)
                        .with("--initial-cluster", "default=" + peers)
                        .start(member.resolve("log")));
        awaitPort(clientPort);
    }

    private static void awaitPort(int port) throws IOException, InterruptedException {
        var end = System.nanoTime() + START_TIMEOUT.toNanos();
        while (true) {
            try (var socket = new Socket()) {
                socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 1000);
                return;
            } catch (IOException e) {
                if (System.nanoTime() - end > 0) {
                    throw e;
                }
                Thread.sleep(20);
            }
        }
    }
}
