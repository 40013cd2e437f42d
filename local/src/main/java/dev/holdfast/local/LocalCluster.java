package dev.holdfast.local;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.SidecarVariables;
import dev.holdfast.local.DeclaredResources.DeclaredNodeSet;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSet.Endpoint;
import dev.holdfast.redlock.redis.NodeSet.Security;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/** The Redis nodes and sidecars that one run of the launcher starts as local processes. */
final class LocalCluster implements AutoCloseable {
    /**
     * How long a sidecar may take to start responding. It can be generous, because a sidecar that fails to start exits,
     * which is detected immediately.
     */
    private static final Duration SIDECAR_START_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration STOP_TIMEOUT = Duration.ofMillis(1500);

    private final ProcessSupervisor processSupervisor;
    private final RedisServer.RedisBinary redisBinary;
    private final DeclaredResources resources;
    private final Options options;
    private final Ports portAllocator = new Ports();
    private final List<RedisServer> redisNodes = new CopyOnWriteArrayList<>();
    private final List<Pod> pods = new CopyOnWriteArrayList<>();
    private final Map<DeclaredNodeSet, LockFile.Nodes> redisConnectionConfigByNodeSet = new HashMap<>();
    private final Map<DeclaredNodeSet, NodeSet> redlockNodeSetByDeclaredNodeSet = new HashMap<>();
    private volatile boolean closed;

    /** A simulated pod: one sidecar process, with its API client and its separate port for probes and metrics. */
    record Pod(String name, int healthPort, RestartableProcess process, SidecarApiClient api) {
        /** Starts the sidecar, and waits until its API responds. */
        void start() throws LauncherException {
            process.start();
            awaitResponsive();
        }

        private void awaitResponsive() throws LauncherException {
            process.awaitResponsive(api.port(), this::isResponsive, SIDECAR_START_TIMEOUT);
        }

        private boolean isResponsive() {
            try {
                api.ping(Duration.ofSeconds(1));
                return true;
            } catch (IOException _) {
                return false;
            }
        }
    }

    LocalCluster(
            ProcessSupervisor processSupervisor,
            RedisServer.RedisBinary redisBinary,
            DeclaredResources resources,
            Options options) {
        this.processSupervisor = processSupervisor;
        this.redisBinary = redisBinary;
        this.resources = resources;
        this.options = options;
    }

    List<RedisServer> redisNodes() {
        return List.copyOf(redisNodes);
    }

    List<Pod> pods() {
        return List.copyOf(pods);
    }

    Pod pod(String name) {
        return pods.stream().filter(pod -> pod.name().equals(name)).findFirst().orElseThrow();
    }

    DeclaredResources resources() {
        return resources;
    }

    InetAddress listenAddress() {
        return options.listenAddress();
    }

    int redisNodeCountOf(DeclaredNodeSet set) {
        return options.redisNodeCount().orElse(set.spec().nodes());
    }

    /** Queries whether each Redis node of a set is available, unreachable, or quarantined after a restart. */
    List<NodeStatus> inspectNodes(DeclaredNodeSet set) {
        return NodeSetAdmin.inspect(requireNonNull(redlockNodeSetByDeclaredNodeSet.get(set)));
    }

    Stream<RestartableProcess> processes() {
        return Stream.concat(
                redisNodes.stream().map(RedisServer::process), pods.stream().map(Pod::process));
    }

    Path logDirectory() {
        return processSupervisor.directory();
    }

    boolean isClosed() {
        return closed;
    }

    void startRedisNodes() throws LauncherException {
        for (var set : resources.nodeSets()) {
            var prefix = resources.nodeSets().size() == 1 ? "redis-" : "redis-" + set.name() + "-";
            var servers = new ArrayList<RedisServer>();
            for (int nodeIndex = 0; nodeIndex < redisNodeCountOf(set); nodeIndex++) {
                var server =
                        RedisServer.of(processSupervisor, redisBinary, prefix + nodeIndex, portAllocator.allocate());
                server.process().start();
                servers.add(server);
            }
            redisNodes.addAll(servers);
            for (var server : servers) {
                server.awaitResponsive();
            }
            redisConnectionConfigByNodeSet.put(set, initializeNodeSet(set, servers));
        }
    }

    /**
     * Initializes the Redis nodes as a node set, using the same code as the operator. The nodes can grant locks at
     * once, without the quarantine that follows a restart. They cannot have forgotten a lease, because they are new and
     * no sidecar knows them yet.
     */
    private LockFile.Nodes initializeNodeSet(DeclaredNodeSet set, List<RedisServer> servers) throws LauncherException {
        var uid = UUID.randomUUID().toString();
        var maxLeaseDuration = set.spec().maxLeaseDuration();
        var endpoints = servers.stream()
                .map(server -> new Endpoint("127.0.0.1", server.port()))
                .toList();
        var nodeSet = NodeSet.managed(set.name(), uid, endpoints, maxLeaseDuration, false, Security.none());
        try {
            NodeSetAdmin.create(nodeSet);
            redlockNodeSetByDeclaredNodeSet.put(set, nodeSet);
        } catch (UnusableNodeException e) {
            throw new LauncherException("the Redis nodes cannot form a set: " + e.getMessage());
        }
        var addresses = servers.stream().map(RedisServer::address).toList();
        return new LockFile.Nodes(
                set.name(), uid, maxLeaseDuration, false, false, false, addresses, false, Optional.empty(), Map.of());
    }

    void startPods() throws LauncherException {
        var config = processSupervisor.directory().resolve("config");
        writeLockFiles(config.resolve("locks"));
        // Limit concurrent starts. Each needs seconds of CPU time, so if too many shared a core, all would time out.
        int maxConcurrentStarts = 2 * Runtime.getRuntime().availableProcessors();
        for (int i = 0; i < options.podCount(); i++) {
            if (i >= maxConcurrentStarts) {
                pods.get(i - maxConcurrentStarts).awaitResponsive();
            }
            var pod = pod(i, config);
            pod.process().start();
            pods.add(pod);
        }
        for (var pod : pods) {
            pod.awaitResponsive();
        }
    }

    /** Writes the files that the operator would mount into a pod. */
    private void writeLockFiles(Path folder) throws LauncherException {
        var json = new ObjectMapper();
        try {
            Files.createDirectories(folder);
            for (var lock : resources.locks()) {
                json.writeValue(
                        folder.resolve(LockFile.name(lock.name())).toFile(),
                        lock.spec()
                                .file(
                                        lock.name(),
                                        lock.namespace(),
                                        requireNonNull(redisConnectionConfigByNodeSet.get(lock.nodeSet())))
                                // An idle pod hands the lock over to one that can work. Local pods have no Service or
                                // readiness gate, so always count a pod as idle until its application requests the
                                // lock, even if the lock's spec selects pod readiness instead.
                                .withIdleUntil(lock.spec().idleUntil().map(_ -> LockFile.IdleUntil.Asked))
                                .toJson());
            }
        } catch (IOException e) {
            throw new LauncherException("cannot write the sidecars' configuration: " + e.getMessage());
        }
    }

    private Pod pod(int i, Path config) throws LauncherException {
        var name = "pod-" + i;
        int port = options.basePort().isPresent() ? options.apiPortOf(i) : portAllocator.allocate();
        int healthPort = options.basePort().isPresent() ? port + 1 : portAllocator.allocate();
        var environment = Map.of(
                SidecarVariables.CONFIG,
                config.toString(),
                "HOLDFAST_LOG_FORMAT",
                "text",
                SidecarVariables.POD,
                name,
                SidecarVariables.NAMESPACE,
                "default",
                SidecarVariables.POD_UID,
                UUID.randomUUID().toString(),
                SidecarVariables.PORT,
                Integer.toString(port),
                SidecarVariables.LOCAL_ADDRESS,
                options.listenAddress().getHostAddress(),
                SidecarVariables.HEALTH_ADDRESS,
                "127.0.0.1",
                SidecarVariables.HEALTH_PORT,
                Integer.toString(healthPort));
        return new Pod(
                name,
                healthPort,
                new RestartableProcess(processSupervisor, name, sidecarCommand(), environment),
                new SidecarApiClient(port));
    }

    /**
     * Returns the command line of a sidecar, which uses this process's Java runtime and class path. The JVM options
     * minimize memory use and startup time.
     */
    private static List<String> sidecarCommand() {
        return List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-Xmx32m",
                // JAVA_TOOL_OPTIONS may name a proxy, which could not reach the nodes on this machine.
                "-DsocksProxyHost=",
                "-Djava.net.useSystemProxies=false",
                "-cp",
                System.getProperty("java.class.path"),
                "dev.holdfast.sidecar.SidecarMain");
    }

    /**
     * Stops all processes. Both the main thread and the shutdown hook may call this; the second call waits for the
     * first.
     */
    @Override
    public synchronized void close() {
        if (closed) {
            return;
        }
        closed = true;
        // Stops the sidecars first, so that they can release their locks. A frozen sidecar cannot, and is killed.
        RestartableProcess.stopAll(pods.stream().map(Pod::process).toList(), STOP_TIMEOUT);
        RestartableProcess.stopAll(redisNodes.stream().map(RedisServer::process).toList(), STOP_TIMEOUT);
        processSupervisor.close();
    }
}
