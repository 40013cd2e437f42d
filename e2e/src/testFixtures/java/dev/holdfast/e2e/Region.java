package dev.holdfast.e2e;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.kit.Kubectl;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * A simulated remote region: a named single-node cluster with its own operator, and with network latency to the other
 * clusters. It needs {@code e2e/cluster}.
 */
final class Region implements AutoCloseable {

    static final Duration ONE_WAY_DELAY = Duration.ofMillis(40);

    final String name;
    final Kube kube;

    private final int machine;
    private final SmallCluster cluster;
    private final LatencyProxy balancer;

    /** Starts the cluster. */
    Region(String name, int machine) throws IOException {
        this.name = name;
        this.machine = machine;
        this.cluster = new SmallCluster(machine);
        this.kube = cluster.kube;
        this.balancer = new LatencyProxy(new InetSocketAddress("10.251.0." + machine, port()), ONE_WAY_DELAY);
    }

    private int port() {
        return 30_300 + machine;
    }

    /** Where all clusters reach the node of this one. */
    String address() {
        return LatencyProxy.HOST + ':' + port();
    }

    /** Installs the chart, and provides a volume for the cluster's node. */
    void install() throws IOException {
        Path volume = Files.createDirectories(files().resolve("node"));
        Files.setPosixFilePermissions(volume, PosixFilePermissions.fromString("rwxrwxrwx"));
        kube.apply("""
                apiVersion: v1
                kind: PersistentVolume
                metadata: {name: node}
                spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: %s/node}}
                """.formatted(NodeShell.FOLDER));
        cluster.install("clusterName=" + name + ",clusterNodeSet.enabled=false");
    }

    /** The machine's {@link NodeShell#FOLDER} on this computer, which stays readable when the machine is lost. */
    private Path files() {
        return cluster.kubeconfig.resolveSibling(".." + NodeShell.FOLDER).normalize();
    }

    /** The lines of worker.sh, with this cluster's name after each pod. A pod may be in the middle of its last line. */
    Stream<String> workLogLines() {
        Path folder = files().resolve("steps");
        List<Path> logs = Files.isDirectory(folder) ? Project.files(folder, ".*") : List.of();
        return logs.stream()
                .map(Project::read)
                .flatMap(text -> text.substring(0, text.lastIndexOf('\n') + 1).lines())
                .map(line -> line + '.' + name);
    }

    Kubectl kubectl() {
        return cluster.kubectl();
    }

    JsonNode status(String kind, String resource) {
        return kube.resource("holdfast.dev/v1alpha1", kind, resource).path("status");
    }

    /** @param action as for {@code e2e/cluster/machine} */
    void runMachineScript(String action) {
        cluster.script("machine", action, Integer.toString(machine));
    }

    @Override
    public void close() throws IOException {
        balancer.close();
        cluster.close();
    }
}
