package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.kit.Kubectl;
import io.fabric8.kubernetes.api.model.ConfigMapBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDateTime;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the application examples, each in its own namespace, and checks that they do what their READMEs say. */
@OnCluster
@Tag("slice-examples")
class ApplicationExamplesE2eTest extends NamespacePerExample {

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    private static final Path RESOURCES = Project.ROOT.resolve("e2e/src/test/resources/dev/holdfast/e2e");

    ApplicationExamplesE2eTest(Installation installation) {
        super(installation);
    }

    @Test
    void guardedJobSurvivesARestartOfItsSidecarAndFailsWithoutAQuorum() {
        createNamespace("guarded");
        installation.load(Images.buildSupervisor());
        NodeShell shell = NodeShell.start(kube, Images.app());
        Kubectl.find(installation.kubeconfig(), kube.namespace())
                .orElseThrow()
                .run(
                        "label",
                        "namespace",
                        kube.namespace(),
                        "pod-security.kubernetes.io/enforce=restricted",
                        "--overwrite")
                .orThrow();
        Example.named("guarded-job")
                .applyTo(
                        kube,
                        yaml -> yaml.replace("sleep 5 ", "sleep 25 ").replace("backoffLimit: 3", "backoffLimit: 0"));
        ExamplePods pods = new ExamplePods(kube, "guarded", "work");
        pods.awaitLine("the Job works", "working"::equals);
        shell.signal("KILL", pods.all().getFirst(), "holdfast");
        assertThat(exitCodeOfJob()).isZero();
        kube.client().batch().v1().jobs().inNamespace(kube.namespace()).delete();
        await("no pods of the Job")
                .atMost(PATIENCE)
                .until(() -> kube.pods("app", "guarded").isEmpty());

        Example.named("guarded-job")
                .applyTo(
                        kube,
                        yaml -> yaml.replace("sleep 5 ", "sleep 300 ").replace("backoffLimit: 3", "backoffLimit: 0"));
        pods.awaitLine("the Job works", "working"::equals);
        List<Pod> nodes =
                installation.operator().pods("holdfast.dev/node-set", "cluster").subList(0, 2);
        nodes.forEach(node -> shell.signal("STOP", node, "redis"));
        try {
            assertThat(exitCodeOfJob()).isEqualTo(75);
        } finally {
            nodes.forEach(node -> shell.signal("CONT", node, "redis"));
        }
    }

    private int exitCodeOfJob() {
        return await("the end of the Job")
                .atMost(PATIENCE)
                .ignoreExceptions()
                .until(
                        () -> kube.pods("app", "guarded")
                                .getFirst()
                                .getStatus()
                                .getContainerStatuses()
                                .getFirst()
                                .getState()
                                .getTerminated()
                                .getExitCode(),
                        _ -> true);
    }

    /** Runs worker.sh in two pods. One of them works. After its deletion, the other one works. */
    @Test
    void workerInShellTakesOverFromADeletedPod() throws IOException {
        createNamespace("languages");
        Example example = Example.named("from-your-language");
        example.applyTo(kube);
        putFile("worker.sh", example.folder().resolve("worker.sh"));
        FencedStore store = FencedStore.start(kube);
        kube.apply(Images.substituteImages(Files.readString(RESOURCES.resolve("from-your-language.yaml"))));
        ExamplePods pods = new ExamplePods(kube, "reports", "work");
        String third = pods.awaitLine("some steps", line -> line.startsWith("step 3 with token "));
        await("both pods run")
                .atMost(PATIENCE)
                .until(() -> pods.all().size() == 2 && pods.all().stream().allMatch(this::runs));
        List<String> working = pods.all().stream()
                .map(ApplicationExamplesE2eTest::name)
                .filter(pod -> pods.lines(pod).stream().anyMatch(line -> line.startsWith("step ")))
                .toList();
        assertThat(working).hasSize(1);

        kube.forceDelete(working.getFirst());

        String next = pods.awaitLine(
                "steps of another pod", line -> line.startsWith("step 3 with token ") && !line.equals(third));
        assertThat(token(next)).isGreaterThan(token(third));
        FencedStore.Writes writes = store.writes("report");
        assertThat(writes.token()).isGreaterThanOrEqualTo(token(next));
        assertThat(writes.accepted().violations()).as(Leaders.VIOLATION_LABEL).isEmpty();
        String stale = "curl -s -o /dev/null -w '%{http_code}' -X PUT -H \"Fencing-Token: 1\" \"$RESOURCE_URL\"";
        assertThat(kube.exec(name(pods.all().getFirst()), "work", "sh", "-c", stale))
                .isEqualTo("409");
        assertThat(store.writes("report").refused()).containsExactly(new Leader("", 1));
    }

    @Test
    void keyIsFreeAsSoonAsItsApplicationDies() {
        createNamespace("stream");
        NodeShell shell = NodeShell.start(kube, Images.app());
        Example.named("stream-bound-hold").applyTo(kube);
        ExamplePods pods = new ExamplePods(kube, "printing", "print");
        // The lease lasts a minute, so six turns would take five minutes if each pod waited for its expiry.
        await("several turns of both")
                .atMost(PATIENCE)
                .until(() -> pods.all().size() == 2
                        && pods.all().stream().allMatch(pod -> prints(pods, pod).size() >= 3));

        List<TermRecord> turns = pods.lines().stream()
                .filter(line -> line.contains(" prints "))
                .map(TermRecord::of)
                .sorted(Comparator.comparingLong(TermRecord::token))
                .toList();
        assertThat(turns).extracting(TermRecord::token).doesNotHaveDuplicates();
        for (int i = 1; i < turns.size(); i++) {
            Duration between =
                    Duration.between(turns.get(i - 1).at(), turns.get(i).at());
            // The work takes three seconds.
            assertThat(between).isGreaterThanOrEqualTo(Duration.ofSeconds(3));
            measurements.add("an application dies, the next one has the key", between.minusSeconds(3));
        }

        // This kills the whole container while it prints. The key must not stay held until its lease expires.
        long seen = turns.getLast().token();
        TermRecord latest = TermRecord.of(pods.awaitLine(
                "another turn",
                line -> line.contains(" prints ") && TermRecord.of(line).token() > seen));
        shell.signal("KILL", pods.named(latest.pod()), "print");
        long began = System.nanoTime();
        await("another token")
                .atMost(Duration.ofSeconds(40))
                .until(() -> pods.lines().stream()
                        .filter(line -> line.contains(" prints "))
                        .map(TermRecord::of)
                        .anyMatch(turn -> turn.token() > latest.token()));
        measurements.add("a container killed, the next one has the key", Duration.ofNanos(System.nanoTime() - began));
    }

    private void putFile(String name, Path file) throws IOException {
        kube.client()
                .resource(new ConfigMapBuilder()
                        .withNewMetadata()
                        .withName(name)
                        .endMetadata()
                        .withData(Map.of(name, Files.readString(file)))
                        .build())
                .inNamespace(kube.namespace())
                .serverSideApply();
    }

    private static List<String> prints(ExamplePods pods, Pod pod) {
        return pods.lines(name(pod)).stream()
                .filter(line -> line.contains(" prints "))
                .toList();
    }

    private boolean runs(Pod pod) {
        return Payments.condition(pod, "ContainersReady").equals("True");
    }

    private static String name(Pod pod) {
        return pod.getMetadata().getName();
    }

    /** Returns the last word of the line. */
    private static long token(String line) {
        return Long.parseLong(line.substring(line.lastIndexOf(' ') + 1));
    }

    /**
     * One line, such as {@code 2026-11-26T12:00:03.004 printing-1 prints with token 17}. All pods use the clock of the
     * same machine.
     */
    private record TermRecord(LocalDateTime at, String pod, long token) {
        static TermRecord of(String line) {
            String[] words = line.split(" ");
            return new TermRecord(LocalDateTime.parse(words[0]), words[1], ApplicationExamplesE2eTest.token(line));
        }
    }
}
