package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.e2e.Leaders.Leader;
import dev.holdfast.e2e.WorkLog.Step;
import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer.OrderAnnotation;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/**
 * Runs the CronJob and the commands of docs/scheduled-jobs.md. The CronJob is due every minute, and is suspended except
 * while a test waits for a scheduled run. All Kubernetes nodes share the host's file system and clock.
 */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = MachinesE2eTest.COMMAND,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Tag("slice-cron-jobs")
@TestInstance(Lifecycle.PER_CLASS)
@TestMethodOrder(OrderAnnotation.class)
class CronJobE2eTest {

    /** Logs steps in the format of {@link WorkLog}, until the test lets it exit. */
    private static final String PROGRAM = """
            #!/bin/sh
            until [ -s "$HOSTNAME.exit" ]; do
                echo "$(date +%s%6N) jobs $HOLDFAST_FENCING_TOKEN $HOSTNAME" >>log
                sleep 0.2
            done
            exit "$(cat "$HOSTNAME.exit")"
            """;

    /** Adds what the user's image would contain, spares the control plane, and shortens the eviction from 5 minutes. */
    private static final String TEST_SETUP = """
                          workingDir: /app
                          volumeMounts:
                            - {name: app, mountPath: /app}
                            - {name: app, mountPath: /usr/local/bin/holdfast-run, subPath: holdfast-run}
                      volumes: [{name: app, hostPath: {path: FOLDER}}]
                      tolerations: [{key: node.kubernetes.io/unreachable, effect: NoExecute, tolerationSeconds: 1}]
                      affinity:
                        nodeAffinity:
                          requiredDuringSchedulingIgnoredDuringExecution:
                            nodeSelectorTerms:
                              - matchExpressions: [{key: node-role.kubernetes.io/control-plane, operator: DoesNotExist}]
            """;

    private static final String APPLICATION = """
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: app}
            spec:
              selector: {matchLabels: {app: app}}
              template:
                metadata:
                  labels: {app: app, holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: jobs}
                spec:
                  terminationGracePeriodSeconds: 2
                  containers: [{name: app, image: IMAGE, imagePullPolicy: IfNotPresent, command: [sleep, infinity]}]
            """;

    private final ManualSection manual = ManualSection.of("scheduled-jobs.md", "A CronJob");
    private final Installation installation;
    private final Kube kube;
    private final Path folder;
    private final UserShell shell;

    CronJobE2eTest(Installation installation) throws IOException {
        this.installation = installation;
        kube = installation.namespace("cron-job");
        folder = Files.createTempDirectory(
                Project.ROOT.resolve("e2e/target").toAbsolutePath().normalize(), "cron-job");
        shell = UserShell.in(Files.createDirectory(folder.resolve("user")), installation, kube);
    }

    @BeforeAll
    void install() throws IOException {
        installation.install();
        Files.writeString(folder.resolve("report"), PROGRAM);
        Files.createFile(folder.resolve("log"));
        CommandLine.bash(folder, "tar -xOf \"$IMAGE\" layer.tar | tar -x && chmod a+rwx . report log")
                .env("IMAGE", Images.buildSupervisor().toString())
                .output();
        shell.write(
                "report.yaml",
                manual.blocks("yaml")
                                .getFirst()
                                .replace("\"0 3 * * *\"", "\"* * * * *\"\n  suspend: true")
                                .replace("my-app:1", Images.app())
                        + TEST_SETUP.replace("FOLDER", folder.toString()));
        assertThat(shell.run("kubectl apply -f report.yaml 2>&1")).doesNotContain("Warning");
        kube.apply(APPLICATION.replace("IMAGE", Images.app()));
        shell.run("kubectl rollout status deployment/app");
    }

    @AfterEach
    void assertNoOverlapAndRisingTokens() {
        assertThat(leaders().violations()).as(Leaders.VIOLATION_LABEL).isEmpty();
        assertThat(leaders().inOrder()).extracting(Leader::pod).doesNotHaveDuplicates();
    }

    @AfterAll
    void end() {
        kube.deleteNamespaceAsync();
    }

    @Test
    @Order(1)
    void runByHandWaitsForTheScheduledRunAndIsRetriedAfterAFailure() throws IOException {
        Leader scheduled = startScheduledRun();

        String byHand = shell.run(manual.blocks("sh").getFirst()).strip().replaceAll("job.batch/| created", "");
        eventually("the run by hand waits")
                .ignoreExceptions()
                .until(() -> shell.run("kubectl logs -c report job/" + byHand).contains("waiting for the lock"));
        awaitMoreWorkOf(scheduled);
        exit(scheduled, 0);
        awaitComplete(jobOf(scheduled));
        eventually("the record of the scheduled run").until(() -> !lastSuccess().isEmpty());
        String first = lastSuccess();

        Leader failing = awaitAttemptAfter(scheduled.token());
        exit(failing, 1);
        Leader retry = awaitAttemptAfter(failing.token());
        assertThat(lastSuccess()).isEqualTo(first);
        exit(retry, 0);

        assertThat(List.of(jobOf(failing), jobOf(retry))).containsOnly(byHand);
        awaitComplete(byHand);
        eventually("the record of the run by hand")
                .untilAsserted(() -> assertThat(lastSuccess()).isGreaterThan(first));
    }

    @Test
    @Order(2)
    void rolloutDoesNotInterruptARun() throws IOException {
        Leader run = startScheduledRun();

        shell.run("kubectl set env deployment/app cronjob/report RELEASE=2 && kubectl rollout status deployment/app");
        eventually("the end of the old pod").until(() -> kube.pods("app", "app").size() == 1);
        awaitMoreWorkOf(run);
        exit(run, 0);

        awaitComplete(jobOf(run));
        assertThat(kube.pods("job-name", jobOf(run))).hasSize(1);
    }

    /** With concurrencyPolicy Forbid, the next run would not start until the Kubernetes node is back. */
    @Test
    @Order(3)
    void runOnALostKubernetesNodeIsRepeatedAndDoesNotBlockTheNextRun() throws IOException {
        Leader lost = startScheduledRun();
        String job = jobOf(lost);
        String machine = Site.machineOf(pod(lost));
        eventually("the kubelet's report").until(() -> pod(lost).getStatus().getPhase(), "Running"::equals);

        CommandLine.of(System.getenv(MachinesE2eTest.COMMAND), "lose", machine).output();
        try {
            Leader replacement = awaitAttemptAfter(lost.token());
            assertThat(jobOf(replacement)).isEqualTo(job);
            exit(replacement, 0);
            eventually("the success of the replacement")
                    .until(() -> status(job).path("succeeded").asInt() == 1);

            Leader next = startScheduledRun();
            exit(next, 0);
            awaitComplete(jobOf(next));
            assertThat(pod(lost).getStatus().getPhase()).isEqualTo("Running");
            assertThat(isComplete(job)).as("while its first pod is terminating").isFalse();
            assertThat(cronJobStatus().path("active").findValuesAsText("name")).contains(job);
        } finally {
            CommandLine.of(System.getenv(MachinesE2eTest.COMMAND), "start", machine)
                    .output();
        }

        awaitComplete(job);
        try (Kube operator = installation.operator()) {
            new RedisPods(operator, "cluster").awaitHealthy();
            new Operator(operator).scale(2);
        }
    }

    /** Returns when exactly one new Job exists, and its program works. */
    private Leader startScheduledRun() {
        long lastToken =
                leaders().inOrder().stream().mapToLong(Leader::token).max().orElse(0);
        // Resuming starts the latest missed run at once, so the next due time must be far enough to suspend before it.
        eventually("a due time that has no Job yet").until(() -> {
            long now = Instant.now().getEpochSecond();
            return now % 60 < 45 && status("report-" + now / 60).isMissingNode();
        });
        String before = lastScheduleTime();
        shell.run("kubectl patch cronjob report -p '{\"spec\": {\"suspend\": false}}'");
        eventually("a scheduled Job").until(() -> !lastScheduleTime().equals(before));
        shell.run("kubectl patch cronjob report -p '{\"spec\": {\"suspend\": true}}'");
        return awaitAttemptAfter(lastToken);
    }

    private Leader awaitAttemptAfter(long token) {
        return eventually("the next attempt")
                .until(
                        () -> leaders().inOrder().stream()
                                .filter(leader -> leader.token() > token)
                                .toList(),
                        found -> !found.isEmpty())
                .getFirst();
    }

    private void awaitMoreWorkOf(Leader run) {
        int seen = log().steps().size();
        List<Step> steps = eventually("more steps").until(() -> log().steps(), all -> all.size() > seen + 20);
        assertThat(steps.subList(seen, steps.size()))
                .as(Leaders.VIOLATION_LABEL)
                .extracting(Step::leader)
                .containsOnly(run);
    }

    private void exit(Leader attempt, int code) throws IOException {
        Files.writeString(folder.resolve(attempt.pod() + ".exit"), Integer.toString(code));
    }

    private void awaitComplete(String job) {
        eventually("the completion of " + job).until(() -> isComplete(job));
    }

    private boolean isComplete(String job) {
        return status(job).path("conditions").findValuesAsText("type").contains("Complete");
    }

    private JsonNode status(String job) {
        return kube.resource("batch/v1", "Job", job).path("status");
    }

    private JsonNode cronJobStatus() {
        return kube.resource("batch/v1", "CronJob", "report").path("status");
    }

    private String lastScheduleTime() {
        return cronJobStatus().path("lastScheduleTime").asText();
    }

    private String lastSuccess() {
        return shell.run(manual.blocks("sh").getLast()).strip();
    }

    private WorkLog log() {
        String text = Project.read(folder.resolve("log"));
        return WorkLog.parse(text.substring(0, text.lastIndexOf('\n') + 1).lines(), "jobs");
    }

    private Leaders leaders() {
        return log().leaders();
    }

    private Pod pod(Leader attempt) {
        return kube.client()
                .pods()
                .inNamespace(kube.namespace())
                .withName(attempt.pod())
                .require();
    }

    private static String jobOf(Leader attempt) {
        return attempt.pod().substring(0, attempt.pod().lastIndexOf('-'));
    }

    private static ConditionFactory eventually(String what) {
        return Site.eventually(what).atMost(Duration.ofMinutes(4)).pollInterval(Duration.ofSeconds(1));
    }
}
