package dev.holdfast.benchmarks;

import dev.holdfast.kit.Kubectl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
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

    /** A leader logs only once a day, so each line of the log is a new term. */
    void deploy(String name, List<String> elections) {
        var hasSidecar = elector.hasSidecar();
        if (hasSidecar) {
            kubectl.create(elections.stream()
                    .map(election -> LOCK_MANIFEST.replace("NAME", election))
                    .collect(Collectors.joining()));
        }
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
                      volumeMounts: [{name: shared, mountPath: /shared}]
            """.formatted(
                        name,
                        hasSidecar ? ", holdfast.dev/inject: 'true'" : "",
                        hasSidecar ? "holdfast.dev/locks: '" + String.join(",", elections) + "'" : "",
                        logFile().getParent(),
                        options,
                        "/shared/" + logFile().getFileName(),
                        String.join(" ", elections)));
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

    void awaitRollouts() {
        kubectl.output("rollout", "status", "deployments", "--timeout=5m");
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

    void delete() throws IOException {
        Files.deleteIfExists(logFile());
        programs().forEach(ProcessHandle::destroyForcibly);
        kubectl.output("delete", "namespace", kubectl.namespace(), "--wait=false");
    }
}
