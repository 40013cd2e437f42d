package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.ContainerStateRunning;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.batch.v1.CronJob;
import io.fabric8.kubernetes.api.model.batch.v1.JobBuilder;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/** Checks that Jobs never overlap, although their containers do not know about the lock. */
@OnCluster
@Tag("slice-jobs")
@TestInstance(Lifecycle.PER_CLASS)
class JobMutexE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final int RUNS = 4;

    private final Measurements measured = new Measurements();
    private final Installation installation;
    private final Kube kube;

    JobMutexE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("jobs");
    }

    @BeforeAll
    void install() {
        installation.install();
    }

    @AfterAll
    void printResults() {
        System.out.println(measured);
        kube.deleteNamespaceAsync();
    }

    @Test
    void secondJobStartsWhenTheFirstHasEnded() {
        Example.named("job-mutex").applyTo(kube);

        assertOneAfterAnother(awaitRuns("nightly", 2));
    }

    @Test
    void jobWithTheLabelOutsideItsTemplateGetsNoPod() {
        kube.apply("""
                apiVersion: batch/v1
                kind: Job
                metadata:
                  name: misplaced
                  labels: {holdfast.dev/inject: "true"}
                spec:
                  template:
                    metadata:
                      labels: {app: misplaced}
                      annotations: {holdfast.dev/locks: nightly, holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop}
                    spec:
                      restartPolicy: Never
                      containers: [{name: work, image: never-pulled}]
                """);

        await("an Event with the reason")
                .atMost(PATIENCE)
                .until(() -> kube
                        .client()
                        .v1()
                        .events()
                        .inNamespace(kube.namespace())
                        .withField("involvedObject.name", "misplaced")
                        .list()
                        .getItems()
                        .stream()
                        .anyMatch(event -> event.getMessage().contains("but no label holdfast.dev/inject")));
        assertThat(kube.pods("app", "misplaced")).isEmpty();
    }

    /** One pod is killed, so it cannot release its slot. */
    @Test
    void threeOfTenPodsRunAtATime() {
        Example.named("job-limit").applyTo(kube);
        // The slot of the killed pod stays taken for a lease, which may be for the rest of the test.
        await("three runs")
                .atMost(PATIENCE)
                .until(() -> kube.pods("app", "reports").stream()
                                .filter(pod -> pod.getStatus().getPhase().equals("Succeeded"))
                                .count()
                        >= 3);
        // The statuses of pods lag, so they may never show three runs at once. The printed times below do.
        Pod killed = await("a running pod")
                .atMost(PATIENCE)
                .until(this::newestRunningReport, Optional::isPresent)
                .orElseThrow();
        kube.client().resource(killed).withGracePeriod(0).delete();
        awaitCompletion("daily-report");
        awaitCompletion("export");

        List<Run> runs = runs("reports");

        int most = runs.stream()
                .mapToInt(run -> (int) runs.stream()
                        .filter(other -> other.began().compareTo(run.began()) <= 0
                                && other.ended().compareTo(run.began()) > 0)
                        .count())
                .max()
                .orElseThrow();
        assertThat(most).as(Leaders.VIOLATION_LABEL).isLessThanOrEqualTo(3);
        assertThat(most).isEqualTo(3);
    }

    /** The newest run has most of its work left. An older one could end before it is killed. */
    private Optional<Pod> newestRunningReport() {
        return kube.pods("app", "reports").stream()
                .filter(pod -> startOfWork(pod).isPresent())
                .max(Comparator.comparing(pod -> startOfWork(pod).orElseThrow()));
    }

    /** Returns when the container of a pod started, if it still runs. */
    private static Optional<String> startOfWork(Pod pod) {
        return pod.getStatus().getContainerStatuses().stream()
                .flatMap(container -> Stream.ofNullable(container.getState().getRunning()))
                .map(ContainerStateRunning::getStartedAt)
                .findAny();
    }

    private void awaitCompletion(String job) {
        await("completion of " + job)
                .atMost(PATIENCE)
                .until(() -> kube
                        .client()
                        .batch()
                        .v1()
                        .jobs()
                        .inNamespace(kube.namespace())
                        .withName(job)
                        .get()
                        .getStatus()
                        .getConditions()
                        .stream()
                        .anyMatch(condition -> condition.getType().equals("Complete")));
    }

    /** Starts the runs by hand, so that the test need not wait for minutes to pass. */
    @Test
    void runsOfACronJobDoNotOverlap() {
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: minutely}
                spec: {leaseDuration: 30s}
                """);
        kube.apply("""
                apiVersion: batch/v1
                kind: CronJob
                metadata: {name: minutely}
                spec:
                  schedule: "* * * * *"
                  concurrencyPolicy: Allow
                  jobTemplate:
                    spec:
                      backoffLimit: 0
                      template:
                        metadata:
                          labels: {app: minutely, holdfast.dev/inject: "true"}
                          annotations: {holdfast.dev/locks: minutely, holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop}
                        spec:
                          terminationGracePeriodSeconds: 5
                          restartPolicy: Never
                          containers:
                            - name: work
                              image: %s
                              imagePullPolicy: IfNotPresent
                              command: [sh, -c, "date +%%s.%%N; sleep 3; date +%%s.%%N"]
                """.formatted(Images.app()));

        for (int i = 0; i < RUNS; i++) {
            run(kube.client()
                    .batch()
                    .v1()
                    .cronjobs()
                    .inNamespace(kube.namespace())
                    .withName("minutely")
                    .get());
        }

        assertOneAfterAnother(awaitRuns("minutely", RUNS));
    }

    /** Does the same as {@code kubectl create job --from=cronjob/…}. */
    private void run(CronJob cronJob) {
        kube.client()
                .resource(new JobBuilder()
                        .withNewMetadata()
                        .withGenerateName("minutely-by-hand-")
                        .endMetadata()
                        .withSpec(cronJob.getSpec().getJobTemplate().getSpec())
                        .build())
                .inNamespace(kube.namespace())
                .create();
    }

    /** Waits for this many runs or more, and returns them in the order in which they started. */
    private List<Run> awaitRuns(String app, int count) {
        await(count + " runs of " + app)
                .atMost(PATIENCE)
                .until(() -> succeeded(app).size() >= count);
        return runs(app);
    }

    /** Returns the runs that have succeeded, in the order in which they started. */
    private List<Run> runs(String app) {
        return succeeded(app).stream()
                .map(pod -> run(pod.getMetadata().getName()))
                .sorted(Comparator.comparing(Run::began))
                .toList();
    }

    private void assertOneAfterAnother(List<Run> runs) {
        for (int i = 1; i < runs.size(); i++) {
            Run first = runs.get(i - 1);
            Run second = runs.get(i);
            assertThat(second.began()).as(Leaders.VIOLATION_LABEL).isGreaterThan(first.ended());
            measured.add(
                    "one Job has ended, the next one's container runs",
                    Duration.ofMillis(second.began()
                            .subtract(first.ended())
                            .movePointRight(3)
                            .longValue()));
        }
    }

    private List<Pod> succeeded(String app) {
        return kube.pods("app", app).stream()
                .filter(pod -> "Succeeded".equals(pod.getStatus().getPhase()))
                .toList();
    }

    /** Reads the times that the pod printed. All pods use the clock of the same machine. */
    private Run run(String pod) {
        List<String> lines = kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName(pod)
                .inContainer("work")
                .getLog()
                .lines()
                .toList();
        return new Run(new BigDecimal(lines.getFirst()), new BigDecimal(lines.getLast()));
    }

    private record Run(BigDecimal began, BigDecimal ended) {}
}
