package dev.holdfast.local;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import dev.holdfast.local.LocalCluster.Pod;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;
import org.yaml.snakeyaml.Yaml;

/**
 * Runs Redis nodes and sidecars for the locks of a file, and applications beside them. Closing the cluster ends all of
 * them.
 */
final class ExampleCluster implements AutoCloseable {
    private final ProcessSupervisor processSupervisor;
    private final LocalCluster cluster;
    private @Nullable HttpServer proxy;

    private ExampleCluster(ProcessSupervisor processSupervisor, LocalCluster cluster) {
        this.processSupervisor = processSupervisor;
        this.cluster = cluster;
    }

    static ExampleCluster of(Path lockFile, int pods) throws Exception {
        var resources = DeclaredResources.read(List.of(lockFile));
        var options = new Options(
                Options.Command.DEMO, List.of(), pods, OptionalInt.empty(), OptionalInt.empty(), Ports.LOOPBACK, null);
        var processSupervisor = new ProcessSupervisor();
        var cluster = new LocalCluster(
                processSupervisor,
                RedisServer.RedisBinary.find(null, processSupervisor.directory()),
                resources,
                options);
        try {
            cluster.startRedisNodes();
            cluster.startPods();
        } catch (LauncherException e) {
            cluster.close();
            throw e;
        }
        return new ExampleCluster(processSupervisor, cluster);
    }

    /** Reads the documents of a manifest, such as an example's Deployment. */
    static List<JsonNode> manifests(Path file) throws Exception {
        var documents = new ArrayList<JsonNode>();
        for (var document : new Yaml().loadAll(Files.readString(file))) {
            documents.add(new ObjectMapper().valueToTree(document));
        }
        return documents;
    }

    /** What the page of {@code ./holdfast local} would be served. */
    LockSnapshotStore locks() {
        return new LockSnapshotStore(cluster, Instant.now());
    }

    /** What the table of {@code ./holdfast local} would show now. */
    List<LiveTable.PodLockState> rows() {
        return LocalCommand.pollLockStates(cluster, Duration.ofSeconds(10));
    }

    Path directory() {
        return processSupervisor.directory();
    }

    ProcessSupervisor processes() {
        return processSupervisor;
    }

    List<RedisServer> nodes() {
        return cluster.redisNodes();
    }

    List<Pod> pods() {
        return cluster.pods();
    }

    Pod pod(String name) {
        return cluster.pod(name);
    }

    /**
     * Starts an application of a pod. It gets the address of the pod's sidecar, and the pod's name as its host name.
     */
    RestartableProcess startApplication(String name, Pod pod, List<String> command, Map<String, String> environment)
            throws LauncherException {
        var variables = new HashMap<>(environment);
        variables.put("HOLDFAST_URL", pod.api().url());
        variables.put("HOSTNAME", pod.name());
        var child = new RestartableProcess(processSupervisor, name, command, variables);
        child.start();
        return child;
    }

    /** Starts an example as in a company that sets a proxy in each container. That proxy answers everything with 404. */
    synchronized RestartableProcess startExample(
            String name, Pod pod, List<String> command, Map<String, String> environment)
            throws IOException, LauncherException {
        if (proxy == null) {
            proxy = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
            proxy.start();
        }
        var variables = new HashMap<>(environment);
        for (var variable : List.of("http_proxy", "HTTP_PROXY", "ALL_PROXY")) {
            variables.put(variable, "http://127.0.0.1:" + proxy.getAddress().getPort());
        }
        variables.putAll(Map.of("no_proxy", "", "NO_PROXY", ""));
        return startApplication(name, pod, command, variables);
    }

    /** Returns what an application has printed so far. */
    String output(RestartableProcess child) throws Exception {
        return Files.readString(processSupervisor.directory().resolve(child.name() + ".log"));
    }

    @Override
    public synchronized void close() {
        cluster.close();
        if (proxy != null) {
            proxy.stop(0);
        }
    }
}
