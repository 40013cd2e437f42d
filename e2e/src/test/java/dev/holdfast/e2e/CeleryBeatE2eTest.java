package dev.holdfast.e2e;

import static dev.holdfast.e2e.CeleryBeat.AWAIT_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.e2e.CeleryBeat.Step;
import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.CommandResult;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;

/** Real Celery beat under holdfast-run, from the example's Dockerfile and manifests. Each event fails on an overlap, and reports its gap. */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = StopOnLossE2eTest.MACHINE,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Tag("slice-celery")
class CeleryBeatE2eTest extends NamespacePerExample {

    private static final String PROBE =
            "          readinessProbe:\n            exec:\n              command: [holdfast-run, --ready, beat]\n";

    @SuppressWarnings("NullAway.Init") // Each test starts its own.
    private CeleryBeat beat;

    CeleryBeatE2eTest(Installation installation) {
        super(installation);
    }

    @BeforeAll
    void buildImage(@TempDir Path folder) {
        Path tar = folder.resolve("celery-beat.tar");
        CommandLine.of(
                        Project.ROOT.resolve("e2e/celery-image").toString(),
                        Images.buildSupervisor().toString(),
                        tar.toString())
                .timeout(Duration.ofMinutes(10))
                .output();
        installation.load(tar);
    }

    private void start(String namespace, UnaryOperator<String> change) throws IOException {
        createNamespace(namespace);
        beat = new CeleryBeat(
                kube,
                Files.createTempDirectory(
                        Project.ROOT.resolve("e2e/target").toAbsolutePath().normalize(), namespace));
        beat.apply("first", change);
    }

    private interface Strike {
        void at(Step holder) throws Exception;
    }

    private void failover(String event, Strike strike) throws Exception {
        observe(event, holder -> {
            strike.at(holder);
            beat.awaitSteps(step -> step.token() > holder.token());
        });
    }

    private void observe(String event, Strike strike) throws Exception {
        Step holder = beat.awaitStandby();
        strike.at(holder);
        beat.awaitSteps(_ -> true);
        measurements.add(event, beat.longestGapSince(holder));
        assertThat(beat.overlappingSteps())
                .as("%s: %s", Leaders.VIOLATION_LABEL, event)
                .isEmpty();
    }

    private void freezeSidecar(NodeShell shell, Step holder) {
        shell.signal("STOP", beat.pod(holder.pod()), "holdfast");
        try {
            beat.awaitSteps(step -> step.token() > holder.token());
        } finally {
            shell.signal("CONT", beat.pod(holder.pod()), "holdfast");
        }
    }

    private CommandResult kubectl(String... arguments) {
        return Kubectl.find(installation.kubeconfig(), kube.namespace())
                .orElseThrow()
                .run(arguments);
    }

    private void awaitRollout() {
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> kubectl("rollout", "status", "deployment/beat", "--timeout=20s")
                        .succeeded());
    }

    private static int restarts(Pod pod) {
        return pod.getStatus().getContainerStatuses().getFirst().getRestartCount();
    }

    @Test
    void badReleasesStopAtTheirFirstPodAndAGoodOneRollsOut() throws Exception {
        start("beat-releases", yaml -> yaml);
        awaitRollout();
        failover("a release crashes", _ -> {
            beat.apply("crashing", yaml -> yaml);
            await().atMost(AWAIT_TIMEOUT)
                    .pollInterval(Duration.ofSeconds(1))
                    .ignoreExceptions()
                    .until(() -> restarts(beat.podsOf("crashing").getFirst()) > 0);
            Thread.sleep(Duration.ofSeconds(35)); // longer than minReadySeconds
            assertThat(beat.podsOf("first")).hasSize(2);
            assertThat(beat.podsOf("crashing"))
                    .singleElement()
                    .returns("False", pod -> Payments.condition(pod, "Ready"));
        });
        failover(
                "a hand-over to the crashing pod",
                holder -> beat.handOver(
                        holder, beat.podsOf("crashing").getFirst().getMetadata().getName()));
        failover("a release crashes, then the holder is deleted", holder -> kube.deleteWithGrace(holder.pod()));
        beat.apply("first", yaml -> yaml);
        awaitRollout();
        beat.apply(
                "missing",
                yaml -> yaml.replace("celery-beat:latest", "missing:1").replace("IfNotPresent", "Never"));
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> beat.podsOf("missing").stream()
                        .anyMatch(pod -> Payments.condition(pod, "Initialized").equals("True")));
        failover("a release has no image, then the holder is deleted", holder -> kube.deleteWithGrace(holder.pod()));
        failover("a good release", _ -> {
            beat.apply("good", yaml -> yaml);
            awaitRollout();
        });
    }

    @Test
    void schedulersNeverOverlap() throws Exception {
        start(
                "beat-events",
                yaml -> yaml.replace(
                        PROBE,
                        PROBE
                                + "          livenessProbe: {failureThreshold: 2, periodSeconds: 3, timeoutSeconds: 5, exec: {command: [holdfast-run, --live-after, 2s, beat, --, pgrep, celery]}}\n"));
        NodeShell shell = NodeShell.start(kube, Images.app());
        for (int run = 1; run <= 3; run++) {
            failover("a hand-over, run " + run, holder -> beat.handOver(holder, beat.otherThan(holder)));
        }
        failover("the sidecar is frozen", holder -> freezeSidecar(shell, holder));
        observe("the sidecar is killed", holder -> {
            shell.signal("KILL", beat.pod(holder.pod()), "holdfast");
            Thread.sleep(Duration.ofSeconds(12));
        });
        assertThat(beat.pods()).as("the liveness probe restarts no standby").allMatch(pod -> restarts(pod) == 0);
        for (int run = 1; run <= 3; run++) {
            failover("the holder is deleted, run " + run, holder -> kube.deleteWithGrace(holder.pod()));
        }
        failover("ignores SIGTERM, a hand-over", holder -> {
            beat.setBehavior(holder.pod(), "stubborn");
            beat.handOver(holder, beat.otherThan(holder));
        });
        failover("ignores SIGTERM, the sidecar is frozen", holder -> {
            beat.setBehavior(holder.pod(), "stubborn");
            freezeSidecar(shell, holder);
        });
        failover("ignores SIGTERM, deleted", holder -> kube.deleteWithGrace(holder.pod()));
        failover("the supervisor is killed", holder -> {
            Pod pod = beat.pod(holder.pod());
            beat.awaitSteps(step -> step.atMillis() > holder.atMillis() + 10_000);
            shell.run(
                    pod,
                    "for p in " + shell.processes(pod, "beat")
                            + "; do ! grep -sqE '^NSpid.*\\s1$' /proc/$p/status || kill -KILL $p; done");
        });
        failover("the memory limit kills it", holder -> beat.setBehavior(holder.pod(), "greedy"));
    }

    /** The scheduler ignores SIGTERM and uses up its CPU limit. */
    @Test
    void throttledSchedulersOnBrokenMachinesNeverOverlap() throws Exception {
        start("beat-machines", yaml -> yaml.replace("memory: 192Mi", "memory: 192Mi\n              cpu: 250m") + """
                      affinity:
                        nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: node-role.kubernetes.io/control-plane, operator: DoesNotExist}]}]}}
                        podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: beat}}}]}
                """);
        for (String fault : List.of("cut", "lose")) {
            String script = System.getenv(StopOnLossE2eTest.MACHINE);
            observe("CPU limit 250m, machine " + fault, holder -> {
                String machine = beat.pod(holder.pod()).getSpec().getNodeName();
                beat.setBehavior(holder.pod(), "stubborn");
                beat.setBehavior(holder.pod(), "busy");
                CommandLine.of(script, fault, machine).output();
                try {
                    beat.awaitSteps(step -> step.token() > holder.token());
                } finally {
                    CommandLine.of(script, "start", machine).output();
                }
            });
            try (Kube operator = installation.operator()) {
                new RedisPods(operator, "cluster").awaitHealthy();
                new Operator(operator).scale(2);
            }
        }
    }

    @Test
    void logShowsTheOverlapWithoutHoldfastRun() throws Exception {
        start("beat-unguarded", yaml -> yaml.replace(PROBE, "          command: [celery, -A, tasks, beat]\n"));

        Step first = beat.awaitSteps(_ -> true);
        beat.awaitSteps(step -> !step.pod().equals(first.pod()));

        assertThat(beat.overlappingSteps()).isNotEmpty();
    }

    @Test
    void applyWarnsOfEachTrapButNotOfTheExamples(@TempDir Path folder) throws IOException {
        createNamespace("beat-warnings");
        String good = CeleryBeat.manifest();
        String job = Project.read(Example.named("guarded-job").folder().resolve("job.yaml"));
        kube.apply(Project.read(Example.named("celery-beat").folder().resolve("manifests/lock.yaml")));
        Map<String, String> warnings = Map.of(
                good.replace("minReadySeconds: 30", ""),
                "set minReadySeconds",
                good.replace(PROBE, "          command: [/bin/holdfast-run, beat, --, celery]\n"),
                "for readiness",
                good.replace(PROBE, PROBE + "          livenessProbe: {tcpSocket: {port: 80}}\n"),
                "--live-after",
                good.replace("--ready,", "--key, k, --ready,"),
                "mode Leader",
                good.replace("locks: beat", "locks: beat\n        holdfast.dev/start: WhenHeld"),
                "remove the annotation",
                job + "          startupProbe: {exec: {command: [ls]}}\n",
                "--live-after");
        for (var each : warnings.entrySet()) {
            assertThat(warningsOf(folder, each.getKey()))
                    .singleElement()
                    .asString()
                    .contains(each.getValue());
        }
        for (String fine : List.of(good, job, good.replace(PROBE, ""))) {
            assertThat(warningsOf(folder, fine)).isEmpty();
        }
    }

    private List<String> warningsOf(Path folder, String yaml) throws IOException {
        CommandResult run = kubectl(
                "apply",
                "--dry-run=server",
                "-f",
                Files.writeString(folder.resolve("workload.yaml"), yaml).toString());
        return run.orThrow()
                .lines()
                .filter(line -> line.contains("Policy 'holdfast-run'"))
                .toList();
    }
}
