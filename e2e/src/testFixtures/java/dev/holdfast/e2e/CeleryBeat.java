package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/**
 * Controls the example celery-beat, whose schedulers log each task to one file. All Kubernetes nodes share the host's
 * file system and clock.
 */
final class CeleryBeat {
    static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(3);
    private static final Path MANIFESTS = Example.named("celery-beat").folder().resolve("manifests");

    private final Kube kube;
    private final Path folder;

    /** @param atMillis in milliseconds */
    record Step(long atMillis, String pod, long token) {}

    CeleryBeat(Kube kube, Path folder) throws IOException {
        this.kube = kube;
        this.folder = folder;
        Files.createFile(folder.resolve("log"));
        Files.copy(
                Project.ROOT.resolve("e2e/src/test/resources/dev/holdfast/e2e/tasks.py"), folder.resolve("tasks.py"));
        CommandLine.of("chmod", "-R", "a+rwX", folder.toString()).output();
        kube.apply(Project.read(MANIFESTS.resolve("lock.yaml")));
    }

    static String manifest() {
        return Project.read(MANIFESTS.resolve("deployment.yaml"));
    }

    /** The broker is in the scheduler's memory, so that a scheduler on a machine that is cut off would go on. */
    void apply(String release, UnaryOperator<String> change) {
        kube.apply(change.apply(manifest()
                        .replace(
                                "redis://broker:6379",
                                "memory://\n            - {name: RELEASE, value: " + release + "}")
                + """
                          workingDir: /steps
                          volumeMounts: [{name: steps, mountPath: /steps}]
                      volumes: [{name: steps, hostPath: {path: %s}}]
                      terminationGracePeriodSeconds: 12
                """.formatted(folder)));
    }

    List<Step> steps() {
        return Pattern.compile("(\\d+) (\\S+) (\\d+)\n")
                .matcher(Project.read(folder.resolve("log")))
                .results()
                .map(line -> new Step(Long.parseLong(line.group(1)), line.group(2), Long.parseLong(line.group(3))))
                .toList();
    }

    /** The steps that a scheduler took after another one had begun. */
    List<Step> overlappingSteps() {
        List<String> runs = new ArrayList<>();
        List<Step> late = new ArrayList<>();
        for (Step step : steps()) {
            String run = step.pod + ' ' + step.token;
            if (!runs.contains(run)) {
                runs.add(run);
            } else if (!runs.getLast().equals(run)) {
                late.add(step);
            }
        }
        return late;
    }

    Duration longestGapSince(Step first) {
        long last = first.atMillis;
        long longest = 0;
        for (Step step : steps()) {
            if (step.atMillis > last) {
                longest = Math.max(longest, step.atMillis - last);
                last = step.atMillis;
            }
        }
        return Duration.ofMillis(longest);
    }

    /** Waits for ten new steps of this kind, and returns the last one. */
    Step awaitSteps(Predicate<Step> kind) {
        int seen = steps().size();
        return await("tasks")
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .until(() -> steps().stream().skip(seen).filter(kind).toList(), found -> found.size() >= 10)
                .getLast();
    }

    /** Changes how a pod's scheduler behaves; see tasks.py. */
    void setBehavior(String pod, String behavior) throws IOException {
        Files.writeString(folder.resolve(pod + '.' + behavior), "");
        awaitSteps(_ -> true);
    }

    List<Pod> pods() {
        return kube.pods("app", "beat");
    }

    Pod pod(String name) {
        return kube.client().pods().inNamespace(kube.namespace()).withName(name).require();
    }

    List<Pod> podsOf(String release) {
        return pods().stream()
                .filter(pod -> pod.getSpec().getContainers().getFirst().getEnv().stream()
                        .anyMatch(variable -> release.equals(variable.getValue())))
                .toList();
    }

    /** Waits until one scheduler works, no pod ends, and another pod's supervisor waits. */
    Step awaitStandby() {
        await("a standby")
                .atMost(AWAIT_TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .until(
                        this::pods,
                        all -> all.stream().allMatch(pod -> pod.getMetadata().getDeletionTimestamp() == null)
                                && all.stream()
                                        .filter(pod ->
                                                Payments.condition(pod, "Ready").equals("True"))
                                        .flatMap(pod -> pod.getStatus().getConditions().stream())
                                        .anyMatch(it -> "Campaigning".equals(it.getReason())
                                                && it.getMessage().contains("holdfast-run")));
        return awaitSteps(_ -> true);
    }

    void handOver(Step from, String to) {
        kube.annotate(from.pod, "resign.holdfast.dev/beat", from.token + " " + to);
    }

    String otherThan(Step holder) {
        return pods().stream()
                .map(pod -> pod.getMetadata().getName())
                .filter(name -> !name.equals(holder.pod))
                .findFirst()
                .orElseThrow();
    }
}
