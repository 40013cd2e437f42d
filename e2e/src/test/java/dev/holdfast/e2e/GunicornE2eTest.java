package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Kubectl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** Real gunicorn runs three processes in each of three pods, and each calls {@code lead}. Only their own log is judged. */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = StopOnLossE2eTest.MACHINE,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Tag("slice-workers")
class GunicornE2eTest extends NamespacePerExample {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration LEASE = Duration.ofSeconds(10);

    /** All machines share this computer's files and clock. */
    private final Path folder;

    GunicornE2eTest(Installation installation) throws IOException {
        super(installation);
        folder = Files.createTempDirectory(root().resolve("e2e/target"), "gunicorn");
    }

    private static Path root() {
        return Project.ROOT.toAbsolutePath().normalize();
    }

    @Test
    void oneProcessWorksThroughARolloutACrashAndAFreeze() throws IOException {
        String python = CommandLine.of(root() + "/e2e/python-with-gunicorn")
                .timeout(Duration.ofMinutes(10))
                .output()
                .lines()
                .filter(line -> line.matches("/\\S+/gunicorn"))
                .findFirst()
                .orElseThrow();
        Files.createFile(folder.resolve("log"));
        Files.copy(root().resolve("e2e/src/test/resources/dev/holdfast/e2e/web.py"), folder.resolve("web.py"));
        createNamespace("gunicorn");
        kube.apply(manifests(python));
        awaitRollout();

        failover("a rollout", _ -> {
            kubectl("rollout", "restart", "deployment/web").orThrow();
            awaitRollout();
        });

        List<Leader> crash = failover("a process is killed", worker -> signal("KILL", worker))
                .leaders()
                .inOrder();
        assertThat(crash).hasSize(2);
        assertThat(crash.getLast().pod()).startsWith(crash.getFirst().pod().replaceFirst("\\d+$", ""));
        assertThat(crash.getLast().token()).isGreaterThan(crash.getFirst().token());

        WorkLog freeze = failover("a process is frozen", worker -> signal("STOP", worker));
        Leader frozen = freeze.leaders().inOrder().getFirst();
        assertThat(worker().token()).isGreaterThan(frozen.token());

        signal("CONT", frozen);
        Instant thawed = Instant.now();
        await().atMost(PATIENCE).until(() -> log().goesOnAfter(thawed.plus(LEASE.dividedBy(2))));
        assertOneWorker();
    }

    /** Without a timeout, gunicorn never kills a frozen process, so only the sidecar can end its term. */
    private String manifests(String python) {
        return """
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: reports}
                spec: {}
                ---
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: web}
                spec:
                  replicas: 3
                  selector: {matchLabels: {app: web}}
                  template:
                    metadata:
                      labels: {app: web, holdfast.dev/inject: "true"}
                      annotations: {holdfast.dev/locks: reports}
                    spec:
                      containers:
                        - name: web
                          image: %1$s
                          imagePullPolicy: IfNotPresent
                          command: [%2$s/bin/gunicorn, --workers=3, --timeout=0, --bind=:8000, --chdir=/steps, "web:app"]
                          env: [{name: PYTHONPATH, value: /client}, {name: PYTHONDONTWRITEBYTECODE, value: "1"}]
                          readinessProbe: {httpGet: {port: 8000}, periodSeconds: 2}
                          volumeMounts:
                            - {name: python, mountPath: %2$s, readOnly: true}
                            - {name: client, mountPath: /client, readOnly: true}
                            - {name: steps, mountPath: /steps}
                      volumes:
                        - {name: python, hostPath: {path: %2$s}}
                        - {name: client, hostPath: {path: %3$s/clients/python/src}}
                        - {name: steps, hostPath: {path: %4$s}}
                """.formatted(Images.app(), python, root(), folder);
    }

    /** Returns the log from the event until another process works. */
    private WorkLog failover(String event, Consumer<Leader> strike) {
        Leader before = worker();
        Instant began = Instant.now();
        strike.accept(before);
        await(event).atMost(PATIENCE).until(() -> !worker().pod().equals(before.pod()));
        assertOneWorker();
        WorkLog log = log().since(began);
        measurements.add(event, log.longestGap());
        return log;
    }

    /** The steps of two processes that work at once would alternate. */
    private void assertOneWorker() {
        List<Leader> workers = log().leaders().inOrder();
        assertThat(workers).as(Leaders.VIOLATION_LABEL).doesNotHaveDuplicates();
        assertThat(workers.stream().map(Leader::token).toList())
                .as(Leaders.VIOLATION_LABEL)
                .isSorted();
    }

    /** The process that does the next step, as {@code POD/PID}. */
    private Leader worker() {
        Instant now = Instant.now();
        return await("work")
                .atMost(PATIENCE)
                .until(this::log, log -> log.goesOnAfter(now))
                .steps()
                .getLast()
                .leader();
    }

    private WorkLog log() {
        String text = Project.read(folder.resolve("log"));
        return WorkLog.parse(text.substring(0, text.lastIndexOf('\n') + 1).lines(), "reports");
    }

    private void signal(String signal, Leader worker) {
        String[] podAndProcess = worker.pod().split("/", 2);
        kube.exec(podAndProcess[0], "web", "kill", "-" + signal, podAndProcess[1]);
    }

    private void awaitRollout() {
        await("the rollout")
                .atMost(PATIENCE)
                .until(() -> kubectl("rollout", "status", "deployment/web", "--timeout=20s")
                        .succeeded());
        await("three pods").atMost(PATIENCE).until(() -> kube.pods("app", "web").size() == 3);
    }

    private CommandResult kubectl(String... arguments) {
        return Kubectl.find(installation.kubeconfig(), kube.namespace())
                .orElseThrow()
                .run(arguments);
    }
}
