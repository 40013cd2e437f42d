package dev.holdfast.e2e;

import dev.holdfast.kit.CommandLine;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * A trial application with two pods of the Go program in benchmarks/elector, on the Kubernetes nodes without the
 * control plane. The pods log to a folder on the host, which the test can read during any outage, so they require the
 * cluster of e2e/cluster.
 */
record ElectorApp(String name, Set<Trait> traits, Competitor competitor) implements TrialApp {

    /** The pods find this folder at /shared. */
    static final Path SHARED_FOLDER = Project.ROOT.resolve("e2e/target/campaign/shared");

    static final String NOT_THE_CONTROL_PLANE =
            "requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions:"
                    + " [{key: node-role.kubernetes.io/control-plane, operator: DoesNotExist}]}]}";

    private static final String READINESS_PROBE =
            "readinessProbe: {httpGet: {path: /ready, port: 8080}, periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 1}";

    /** Call it before the first trial. */
    static void build() {
        CommandLine.bash(
                        Project.ROOT,
                        "CGO_ENABLED=0 go build -C benchmarks/elector -trimpath -buildvcs=false -o '%s/elector'"
                                .formatted(SHARED_FOLDER))
                .timeout(Duration.ofMinutes(15))
                .output();
    }

    @Override
    public int replicas() {
        return 2;
    }

    /** With Holdfast, the pods have the two locks of the README. */
    @Override
    public String prerequisites() {
        String locks = """
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: %1$s, labels: {trial: %1$s}}
                spec: {lockDelay: %4$s, %3$s}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: %1$s-keys, labels: {trial: %1$s}}
                spec: {mode: Mutex%2$s}
                """.formatted(
                        name,
                        traits.contains(Trait.FULL_QUARANTINE) ? ", maxLeaseDuration: 1m" : "",
                        traits.contains(Trait.SERVES_TRAFFIC)
                                ? "exposure: {service: {ports: [{port: 80, targetPort: 8080}]}}"
                                : "",
                        lockDelay());
        return competitor.hasSidecar() ? locks : """
                apiVersion: rbac.authorization.k8s.io/v1
                kind: Role
                metadata: {name: %1$s}
                rules: [{apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}]
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: RoleBinding
                metadata: {name: %1$s}
                roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: %1$s}
                subjects: [{kind: ServiceAccount, name: default}]
                """.formatted(name);
    }

    @Override
    public String deployment(Revision revision, int replicas, Optional<String> victim) {
        boolean isBusy = traits.contains(Trait.BUSY);
        boolean serves = traits.contains(Trait.SERVES_TRAFFIC);
        // A release that hangs adds one pod, beside one of the two that work, and its rollout gets no further.
        boolean hangs = revision == Revision.HANGING;
        return """
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: %1$s}
                spec:
                  replicas: %2$d
                  strategy: {rollingUpdate: {%13$s}}
                  minReadySeconds: %14$d
                  selector: {matchLabels: {trial: %1$s}}
                  template:
                    metadata:
                      labels: {trial: %1$s, release: %3$s%4$s}
                      annotations: {%5$s}
                    spec:
                      affinity:
                        nodeAffinity:
                          %6$s
                          %7$s
                        podAntiAffinity:
                          requiredDuringSchedulingIgnoredDuringExecution:
                            - topologyKey: kubernetes.io/hostname
                              labelSelector:
                                matchLabels: {trial: %1$s}
                                matchExpressions: [{key: release, operator: %15$s, values: [HANGING]}]
                      containers:
                        - name: app
                          image: %8$s
                          command:
                            - bash
                            - -c
                            - '%9$s exec /shared/elector -elector=%10$s -step=20ms -sign -hang=%16$b -serve=%17$b
                              -log=/shared/%1$s.log %1$s'
                          %18$s
                          resources: {requests: {cpu: %11$s}}
                          volumeMounts: [{name: shared, mountPath: /shared}]
                      volumes: [{name: shared, hostPath: {path: '%12$s'}}]
                """.formatted(
                        name,
                        replicas,
                        revision,
                        competitor.hasSidecar() ? ", holdfast.dev/inject: 'true'" : "",
                        competitor.hasSidecar() ? annotations() : "",
                        NOT_THE_CONTROL_PLANE,
                        victim.map(ScriptApp::preferredNodeAffinity).orElse(""),
                        Images.app(),
                        isBusy ? BusyLoops.SCRIPT : "",
                        competitor.flag(),
                        isBusy ? "800m" : "100m",
                        SHARED_FOLDER,
                        hangs ? "maxSurge: 1, maxUnavailable: 0" : "maxSurge: 0, maxUnavailable: 1",
                        hangs ? 500 : 0,
                        hangs ? "In" : "NotIn",
                        hangs,
                        serves,
                        serves ? READINESS_PROBE : "");
    }

    private String annotations() {
        return "holdfast.dev/locks: '%1$s,%1$s-keys'".formatted(name)
                + (traits.contains(Trait.SMALL_SIDECAR_CPU_REQUEST) ? ", holdfast.dev/sidecar-cpu-request: 10m" : "");
    }

    @Override
    public List<String> lines(Site site) {
        Path log = SHARED_FOLDER.resolve(name + ".log");
        String text = Files.exists(log) ? Project.read(log) : "";
        return text.substring(0, text.lastIndexOf('\n') + 1).lines().toList();
    }
}
