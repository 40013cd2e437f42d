package dev.holdfast.benchmarks;

import dev.holdfast.kit.Kubectl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The namespace of one leader election contestant, with Deployments of two candidate pods each. The pods run on
 * Kubernetes nodes 2 and 3.
 */
record ElectorPods(Elector elector, Kubectl kubectl, BenchmarkCluster cluster) {
    private static final String LOCK_MANIFEST = """
            ---
            {apiVersion: holdfast.dev/v1alpha1, kind: DistributedLock, metadata: {name: NAME}, spec: {}}
            """;

    static ElectorPods create(BenchmarkCluster cluster, Elector elector, String row) throws IOException {
        Elector.build(cluster.home);
        var kubectl = cluster.kubectl(elector.namespace() + "-" + row);
        kubectl.output("create", "namespace", kubectl.namespace());
        if (!elector.hasSidecar()) {
            kubectl.output("create", "role", "leases", "--verb=get,create,update", "--resource=leases");
            kubectl.output(
                    "create",
                    "rolebinding",
                    "leases",
                    "--role=leases",
                    "--serviceaccount=" + kubectl.namespace() + ":default");
        }
        var pods = new ElectorPods(elector, kubectl, cluster);
        Files.deleteIfExists(pods.logFile());
        return pods;
    }

    /**
     * Creates a Deployment whose pods campaign in these elections. A leader logs only once a day, so each line of the
     * log is a new term.
     *
     * @param millicores the application's CPU request, or 0 for none
     * @param sidecarMillicores the sidecar's CPU request, if the contestant has a sidecar
     */
    void deploy(String name, List<String> elections, int millicores, int sidecarMillicores) {
        var hasSidecar = elector.hasSidecar();
        if (hasSidecar) {
            kubectl.create(elections.stream()
                    .map(election -> LOCK_MANIFEST.replace("NAME", election))
                    .collect(Collectors.joining()));
        }
        var annotations = "holdfast.dev/locks: '%s', holdfast.dev/sidecar-cpu-request: %sm"
                .formatted(String.join(",", elections), sidecarMillicores);
        var options = "-step=24h -elector=" + elector.flag();
        kubectl.create("""
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: %1$s}
            spec:
              replicas: 2
              strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
              selector: {matchLabels: {app: %1$s}}
              template:
                metadata:
                  labels: {app: %1$s%2$s}
                  annotations: {%3$s}
                spec:
                  affinity:
                    nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: node-role.kubernetes.io/control-plane, operator: DoesNotExist}]}]}}
                    podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: %1$s}}}]}
                  volumes: [{name: shared, hostPath: {path: '%4$s'}}]
                  containers:
                    - name: app
                      image: holdfast-e2e/debian:local
                      command: [sh, -c, 'trap exit TERM; until [ -e %6$s ]; do sleep 1; done; exec /shared/elector %5$s -log=%6$s %7$s']
                      resources: {%8$s}
                      volumeMounts: [{name: shared, mountPath: /shared}]
            """.formatted(
                        name,
                        hasSidecar ? ", holdfast.dev/inject: 'true'" : "",
                        hasSidecar ? annotations : "",
                        logFile().getParent(),
                        options,
                        "/shared/" + logFile().getFileName(),
                        String.join(" ", elections),
                        millicores == 0 ? "" : "requests: {cpu: " + millicores + "m}"));
    }

    /** The programs wait for their log, because no more pods could start once they overload the API server. */
    void start() throws IOException {
        Files.writeString(logFile(), "");
    }

    private List<ProcessHandle> programs() {
        return cluster.processes().stream()
                .filter(process -> BenchmarkCluster.commandLine(process)
                        .matches("\\S*/elector .* -log=/shared/" + logFile().getFileName() + " .*"))
                .toList();
    }

    /** Waits for a rollout, and returns whether it finished before the deadline. Retries if kubectl fails earlier. */
    boolean awaitRollout(String resource, long deadlineNanos) throws InterruptedException {
        while (true) {
            var seconds = Duration.ofNanos(deadlineNanos - System.nanoTime()).toSeconds();
            if (seconds <= 0) {
                return false;
            }
            var result = kubectl.run("rollout", "status", resource, "--timeout=" + seconds + "s");
            if (result.succeeded()) {
                return true;
            }
            System.err.println(result.output());
            Thread.sleep(1000);
        }
    }

    /**
     * Returns the CPU weight in the cgroup of one running application, which shows whether the kubelet has applied its
     * request. That is {@code cpu.shares} with cgroup v1, and {@code cpu.weight} with v2.
     */
    String cpuWeight() {
        for (var program : programs()) {
            try {
                for (var line : Files.readAllLines(Path.of("/proc/" + program.pid() + "/cgroup"))) {
                    var fields = line.split(":", 3);
                    var file = List.of(fields[1].split(",", -1)).contains("cpu")
                            ? Path.of("/sys/fs/cgroup/cpu", fields[2], "cpu.shares")
                            : Path.of("/sys/fs/cgroup", fields[2], "cpu.weight");
                    if (Files.exists(file)) {
                        return Files.readString(file).strip();
                    }
                }
            } catch (IOException _) {
                // The process has just exited, so try the next one.
            }
        }
        return "unknown";
    }

    private Path logFile() {
        return cluster.home.resolve("target/" + kubectl.namespace() + ".log");
    }

    StepLog log() throws IOException {
        return StepLog.parse(Files.readString(logFile()));
    }

    /** One step for each holder in the status of Holdfast's locks. Its fencing token stands for the time. */
    StepLog holders() {
        return StepLog.parse(kubectl.output(
                        "get",
                        "distributedlocks",
                        "--output=jsonpath={range .items[*]}{.status.holder.fencingToken} {.metadata.name} 0 {.status.holder.pod}{\"\\n\"}{end}")
                + "\n");
    }

    /** Stops the applications and deletes the namespace. Retries, because the API server may still be overloaded. */
    void delete() throws Exception {
        Files.deleteIfExists(logFile());
        programs().forEach(ProcessHandle::destroyForcibly);
        BenchmarkCluster.await(
                "the deletion of " + kubectl.namespace(),
                () -> kubectl.run("delete", "namespace", kubectl.namespace(), "--wait=false", "--ignore-not-found")
                        .succeeded());
    }
}
