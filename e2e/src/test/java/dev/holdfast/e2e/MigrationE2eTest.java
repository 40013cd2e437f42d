package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/**
 * Rolls out each path of docs/comparison.md on real pods, and rolls it back. After each rollout the work must continue,
 * and no two runs of it may overlap. The ShedLock module tests the path for ShedLock.
 */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = StopOnLossE2eTest.MACHINE,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Tag("slice-migration")
class MigrationE2eTest extends NamespacePerExample {

    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final String ROLLING_UPDATE = "strategy: {type: RollingUpdate}";
    private static final String RECREATE = "strategy: {type: Recreate}";

    /** The programs and their logs. All Kubernetes nodes share this computer's files. */
    private final Path folder;

    MigrationE2eTest(Installation installation) throws IOException {
        super(installation);
        folder = Files.createTempDirectory(Project.ROOT.resolve("e2e/target"), "migration");
    }

    @Test
    void eachPathHasOneWorkerInTheRolloutAndInTheRollback() throws Exception {
        build("clients/controller-runtime", "./internal/ticker", "ticker");
        build("examples/migrate", ".", "migrate");
        createNamespace("migration");
        kube.apply(Images.substituteImages(RESOURCES));
        for (String lock : List.of("controller", "reports", "single", "unguarded")) {
            kube.apply("""
                    apiVersion: holdfast.dev/v1alpha1
                    kind: DistributedLock
                    metadata: {name: %s}
                    spec: {}
                    """.formatted(lock));
        }

        List<Callable<App>> paths =
                List.of(this::fromControllerRuntime, this::fromClientGo, this::fromRedsync, this::fromNoLock);
        try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<App> unguarded = threads.submit(this::fromNoLockWithARollingUpdate);
            for (Future<App> path : threads.invokeAll(paths)) {
                App app = path.get();
                assertThat(app.overlappingRuns()).as(app.name).isEmpty();
            }
            assertThat(unguarded.get().overlappingRuns())
                    .as("the logs show the overlap that the guide warns of")
                    .isNotEmpty();
        }
    }

    private App fromControllerRuntime() throws IOException {
        App app = new App("controller", "ticker, --lock=controller");
        for (String elector : List.of("lease", "manager", "lead", "manager", "lease")) {
            app.rollOut("--elector=" + elector, elector.equals("lease") ? "" : "controller", 2, ROLLING_UPDATE);
        }
        return app;
    }

    private App fromClientGo() throws IOException {
        App app = new App("client-go", "migrate");
        for (String version : List.of("lease", "lease+holdfast", "leader", "lease+holdfast", "lease")) {
            app.rollOut("--version=" + version, version.equals("lease") ? "" : "reports", 2, ROLLING_UPDATE);
        }
        return app;
    }

    private App fromRedsync() throws IOException {
        App app = new App("redsync", "migrate, --redis=old-redis:6379");
        for (String version : List.of("redsync", "redsync+holdfast", "key", "redsync+holdfast", "redsync")) {
            app.rollOut("--version=" + version, version.equals("redsync") ? "" : "orders", 2, ROLLING_UPDATE);
        }
        return app;
    }

    private App fromNoLock() throws IOException {
        App app = new App("app", "migrate, --lock=single");
        String ownDefaults = ManualSection.of("comparison.md", "One replica without a lock")
                .blocks("yaml")
                .getFirst()
                .strip();
        app.rollOut("--version=no-lock", "", 1, ROLLING_UPDATE);
        app.rollOut("--version=no-lock", "", 1, ownDefaults);
        app.rollOut("--version=leader", "single", 1, RECREATE);
        app.rollOut("--version=leader", "single", 2, ROLLING_UPDATE);
        app.rollOut("--version=leader", "single", 2, ownDefaults);
        app.rollOut("--version=leader", "single", 1, RECREATE);
        app.rollOut("--version=no-lock", "", 1, RECREATE);
        return app;
    }

    private App fromNoLockWithARollingUpdate() throws IOException {
        App app = new App("unguarded", "migrate, --lock=unguarded");
        app.rollOut("--version=no-lock", "", 1, ROLLING_UPDATE);
        app.rollOut("--version=leader", "unguarded", 1, ROLLING_UPDATE);
        return app;
    }

    private void build(String module, String main, String program) {
        CommandLine.bash(
                        Project.ROOT.resolve(module),
                        "CGO_ENABLED=0 go build -trimpath -o '%s' %s".formatted(folder.resolve(program), main))
                .timeout(Duration.ofMinutes(15))
                .output();
    }

    /** A Deployment whose pods append lines of "MILLISECONDS POD RUN" to one file. */
    private final class App {
        private final String name;
        private final String command;

        App(String name, String command) throws IOException {
            this.name = name;
            this.command = command;
            Files.createFile(folder.resolve(name));
        }

        /** Returns when only pods of that version exist, and one of them has worked since then. */
        void rollOut(String version, String lock, int replicas, String strategy) {
            kube.apply(manifest(version, lock, replicas, strategy));
            await(name + ": the rollout of " + version)
                    .atMost(TIMEOUT)
                    .pollInterval(Duration.ofMillis(500))
                    .until(
                            () -> kube.pods("app", name),
                            pods -> pods.size() == replicas
                                    && pods.stream().allMatch(pod -> isReadyWith(pod, version)));
            int before = runs().size();
            await(name + ": work of " + version)
                    .atMost(TIMEOUT)
                    .pollInterval(Duration.ofMillis(500))
                    .until(() -> runs().size() > before + 5);
        }

        private static boolean isReadyWith(Pod pod, String version) {
            return pod.getSpec().getContainers().getFirst().getCommand().contains(version)
                    && pod.getMetadata().getDeletionTimestamp() == null
                    && Payments.condition(pod, "Ready").equals("True");
        }

        /** Returns the pod and the run of each line. */
        private List<String> runs() {
            String text = Project.read(folder.resolve(name));
            return text.substring(0, text.lastIndexOf('\n') + 1)
                    .lines()
                    .map(line -> line.substring(line.indexOf(' ') + 1))
                    .toList();
        }

        /** Returns the runs that wrote again after another run had written. */
        List<String> overlappingRuns() {
            Set<String> seen = new HashSet<>();
            List<String> overlapping = new ArrayList<>();
            String previous = "";
            for (String run : runs()) {
                if (!seen.add(run) && !run.equals(previous)) {
                    overlapping.add(run);
                }
                previous = run;
            }
            return overlapping;
        }

        private String manifest(String version, String lock, int replicas, String strategy) {
            return """
                    apiVersion: apps/v1
                    kind: Deployment
                    metadata: {name: %1$s}
                    spec:
                      replicas: %2$d
                      minReadySeconds: 3
                      %3$s
                      selector: {matchLabels: {app: %1$s}}
                      template:
                        metadata:
                          labels: {app: %1$s%4$s}
                          annotations: {%5$s}
                        spec:
                          containers:
                            - name: app
                              image: %6$s
                              imagePullPolicy: IfNotPresent
                              command: [/shared/%7$s, %8$s, --namespace=%9$s, --log=/shared/%1$s]
                              volumeMounts: [{name: shared, mountPath: /shared}]
                          volumes: [{name: shared, hostPath: {path: %10$s}}]
                    """.formatted(
                            name,
                            replicas,
                            strategy,
                            lock.isEmpty() ? "" : ", holdfast.dev/inject: 'true'",
                            lock.isEmpty() ? "" : "holdfast.dev/locks: " + lock,
                            Images.app(),
                            command,
                            version,
                            kube.namespace(),
                            folder);
        }
    }

    private static final String RESOURCES = """
            apiVersion: holdfast.dev/v1alpha1
            kind: DistributedLock
            metadata: {name: orders}
            spec: {mode: Mutex, maxLeaseDuration: 10s}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: Role
            metadata: {name: elector}
            rules:
              - {apiGroups: [""], resources: [configmaps], verbs: [list, watch]}
              - {apiGroups: [""], resources: [events], verbs: [create]}
              - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
            ---
            apiVersion: rbac.authorization.k8s.io/v1
            kind: RoleBinding
            metadata: {name: elector}
            roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: elector}
            subjects: [{kind: ServiceAccount, name: default}]
            ---
            apiVersion: v1
            kind: Pod
            metadata: {name: old-redis, labels: {app: old-redis}}
            spec:
              containers:
                - name: redis
                  image: redis:7.2-alpine
                  imagePullPolicy: IfNotPresent
                  command: [redis-server, --save, "", --protected-mode, "no"]
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: old-redis}
            spec: {selector: {app: old-redis}, ports: [{port: 6379}]}
            """;
}
