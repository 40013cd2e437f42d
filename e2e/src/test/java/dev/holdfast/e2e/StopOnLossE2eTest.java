package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.ContainerStateTerminated;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Event;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/**
 * With {@code holdfast.dev/on-lost: Stop}, a Job ends before the next one begins. The Jobs know nothing of the lock,
 * ignore SIGTERM, and have the shortest lease that the webhook allows. They log their steps on their machine's disk.
 */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = StopOnLossE2eTest.MACHINE,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Tag("slice-jobs")
class StopOnLossE2eTest extends NamespacePerExample {

    static final String MACHINE = "HOLDFAST_E2E_MACHINE";

    private static final Duration PATIENCE = Duration.ofMinutes(2);
    private static final Duration POLL = Duration.ofMillis(500);
    private static final String CONTROL_PLANE = "node-role.kubernetes.io/control-plane";

    private final String folder = NodeShell.FOLDER + "/stop-" + UUID.randomUUID();

    StopOnLossE2eTest(Installation installation) {
        super(installation);
    }

    /** Neither the API server nor the operator can reach the first Job. */
    @Test
    void aJobWhoseMachineIsCutOffEndsBeforeTheNextOneBegins() {
        NodeShell shell = startTwoJobs("stop-cut");
        String machine = pod("first").getSpec().getNodeName();

        Instant fault = Instant.now();
        CommandLine.of(System.getenv(MACHINE), "cut", machine).output();
        try {
            awaitPhase("second", "Running");
        } finally {
            CommandLine.of(System.getenv(MACHINE), "join", machine).output();
        }

        assertStoppedInTime(shell, "the machine is cut off", fault, "its renewals fail");
        try (Kube operator = installation.operator()) {
            new RedisPods(operator, "cluster").awaitHealthy();
            new Operator(operator).scale(2);
        }
    }

    @Test
    void aJobThatHandsOverEndsBeforeTheNextOneBegins() {
        NodeShell shell = startTwoJobs("stop-hand-over");
        String token = await("the token of the first Job")
                .atMost(PATIENCE)
                .until(
                        () -> pod("first")
                                .getMetadata()
                                .getAnnotations()
                                .getOrDefault("fencing-token.holdfast.dev/books", ""),
                        text -> !text.isEmpty());

        Instant request = Instant.now();
        kube.annotate(name("first"), "resign.holdfast.dev/books", token + ' ' + name("second"));
        awaitPhase("second", "Running");

        assertStoppedInTime(shell, "the lock is handed over", request, "was handed over on request");
        assertThat(events("first")).anyMatch(message -> message.startsWith("Liveness probe failed"));
    }

    /** The empty nodes vote only after their quarantine, which takes a minute. */
    @Test
    void aJobEndsWhenAllRedisNodesAreLost() {
        NodeShell shell = startTwoJobs("stop-redis");

        try (Kube operator = installation.operator()) {
            var redis = new RedisPods(operator, "cluster");
            Instant fault = Instant.now();
            kube.setSchedulable(false); // The Job would keep its lock if the nodes returned at once.
            try {
                redis.pods()
                        .forEach(node -> operator.forceDelete(node.getMetadata().getName()));
                awaitPhase("first", "Failed");
            } finally {
                kube.setSchedulable(true);
            }
            awaitPhase("second", "Running");

            assertStoppedInTime(shell, "all Redis nodes are lost", fault, "lock books");
            redis.awaitHealthy();
        }
    }

    @Test
    void aJobGoesOnWhenItsSidecarRestarts() {
        NodeShell shell = startTwoJobs("stop-restart");

        shell.signal("KILL", pod("first"), "holdfast");

        Instant afterTheLease = Instant.now().plusSeconds(25);
        await("a step after the lease of the killed sidecar")
                .atMost(PATIENCE)
                .pollInterval(Duration.ofSeconds(3))
                .until(() -> step(shell, "first", "tail").isAfter(afterTheLease));
        assertThat(pod("first").getStatus().getInitContainerStatuses())
                .first()
                .returns(1, ContainerStatus::getRestartCount);
        assertThat(pod("first").getStatus().getPhase()).isEqualTo("Running");
        assertThat(pod("second").getStatus().getPhase())
                .as(Leaders.VIOLATION_LABEL)
                .isEqualTo("Pending");
    }

    /** Returns when the first Job works and the second one waits, on another machine. */
    private NodeShell startTwoJobs(String namespace) {
        createNamespace(namespace);
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: books}
                spec: {leaseDuration: 24s}
                """);
        applyJob("first", "DoesNotExist");
        NodeShell shell = NodeShell.start(kube, Images.app());
        awaitPhase("first", "Running");
        applyJob("second", "Exists");
        await("the second Job waits")
                .atMost(PATIENCE)
                .pollInterval(POLL)
                .ignoreExceptions()
                .until(() -> pod("second").getStatus().getConditions().stream()
                        .anyMatch(condition -> "Campaigning".equals(condition.getReason())));
        return shell;
    }

    /** @param controlPlane whether its machine has the label of the control plane, as the operator of a selector */
    private void applyJob(String job, String controlPlane) {
        kube.apply("""
                apiVersion: batch/v1
                kind: Job
                metadata: {name: %1$s}
                spec:
                  backoffLimit: 0
                  template:
                    metadata:
                      labels: {app: %1$s, holdfast.dev/inject: "true"}
                      annotations: {holdfast.dev/locks: books, holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop}
                    spec:
                      restartPolicy: Never
                      terminationGracePeriodSeconds: 2
                      affinity:
                        nodeAffinity:
                          requiredDuringSchedulingIgnoredDuringExecution:
                            nodeSelectorTerms: [{matchExpressions: [{key: %2$s, operator: %3$s}]}]
                      containers:
                        - name: work
                          image: %4$s
                          imagePullPolicy: IfNotPresent
                          command: [sh, -c, "while true; do date +%%s%%3N >>/steps/$0; sleep 0.2; done", %5$s]
                          volumeMounts: [{name: steps, mountPath: /steps}]
                      volumes: [{name: steps, hostPath: {path: %6$s, type: DirectoryOrCreate}}]
                """.formatted(job, CONTROL_PLANE, controlPlane, Images.app(), log(job), folder));
    }

    private void assertStoppedInTime(NodeShell shell, String event, Instant at, String reason) {
        awaitPhase("first", "Failed");
        Instant last = step(shell, "first", "tail");
        Instant next = step(shell, "second", "head");
        measurements.add(event + ", until the Job's last step", Duration.between(at, last));
        measurements.add(event + ", from then until the next Job's first step", Duration.between(last, next));

        assertThat(last).as(Leaders.VIOLATION_LABEL).isBefore(next);
        assertThat(last).as("the first Job worked until then").isAfter(at);
        assertThat(pod("first").getStatus().getInitContainerStatuses())
                .first()
                .extracting(sidecar -> sidecar.getState().getTerminated())
                .extracting(ContainerStateTerminated::getMessage)
                .asString()
                .contains("holdfast.dev/on-lost: Stop", "lock books", reason);
    }

    private Instant step(NodeShell shell, String job, String end) {
        return await("the steps of " + job)
                .atMost(PATIENCE)
                .ignoreExceptions() // The API server needs a moment to reach a machine that was cut off.
                .until(
                        () -> Instant.ofEpochMilli(
                                Long.parseLong(shell.run(pod(job), end + " -1 " + folder + '/' + log(job))
                                        .strip())),
                        _ -> true);
    }

    private String log(String job) {
        return kube.namespace() + '-' + job;
    }

    private void awaitPhase(String job, String phase) {
        await(job + " is " + phase)
                .atMost(PATIENCE)
                .pollInterval(POLL)
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(pod(job).getStatus().getPhase()).isEqualTo(phase));
    }

    private List<String> events(String job) {
        return kube
                .client()
                .v1()
                .events()
                .inNamespace(kube.namespace())
                .withField("involvedObject.name", name(job))
                .list()
                .getItems()
                .stream()
                .map(Event::getMessage)
                .toList();
    }

    private String name(String job) {
        return pod(job).getMetadata().getName();
    }

    private Pod pod(String job) {
        return kube.pods("app", job).getFirst();
    }
}
