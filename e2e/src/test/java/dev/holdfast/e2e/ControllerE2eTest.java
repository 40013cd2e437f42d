package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.Pod;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** The same controller of controller-runtime runs with a Lease, and with both entry points of Holdfast. Only their own logs are judged. */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = StopOnLossE2eTest.MACHINE,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Tag("slice-controllers")
class ControllerE2eTest extends NamespacePerExample {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration OUTAGE = Duration.ofMinutes(1);
    private static final Duration SHORT_OUTAGE = Duration.ofSeconds(4);
    private static final String MANAGER = "manager";
    private static final String LEAD = "lead";
    private static final String LEASE = "lease";
    private static final List<String> HOLDFAST = List.of(MANAGER, LEAD);
    private static final List<String> ALL = List.of(MANAGER, LEAD, LEASE);

    /** All machines share this computer's files and clock. */
    private final Path folder;

    private record Step(Instant at, String pod, long token) {}

    ControllerE2eTest(Installation installation) throws IOException {
        super(installation);
        folder = Files.createTempDirectory(Project.ROOT.resolve("e2e/target"), "controller");
    }

    @Test
    void hasOneLeaderThroughHandOversAndOutagesOfTheApiServer() throws IOException, InterruptedException {
        CommandLine.of(
                        "env",
                        "CGO_ENABLED=0",
                        "go",
                        "build",
                        "-C",
                        Project.ROOT + "/clients/controller-runtime",
                        "-trimpath",
                        "-o",
                        folder + "/ticker",
                        "./internal/ticker")
                .timeout(Duration.ofMinutes(15))
                .output();
        createNamespace("controller");
        NodeShell shell = NodeShell.start(kube, Images.app());
        deploy();

        serve();
        shell.freezeApiServer(SHORT_OUTAGE);
        Thread.sleep(SHORT_OUTAGE.multipliedBy(2));
        ALL.forEach(name -> assertThat(restarts(name)).as(name).isZero());
        outlastOutage(shell);
        deleteLeaders();
        handOver();

        for (String name : ALL) {
            assertThat(steps(name))
                    .extracting(Step::token)
                    .as("%s: %s", name, Leaders.VIOLATION_LABEL)
                    .isSorted();
        }
    }

    private void serve() {
        for (String name : ALL) {
            String leader = nextStep(name).pod();
            for (Pod each : kube.pods("app", name)) {
                String pod = each.getMetadata().getName();
                assertThat(exec(pod, "curl -sf 127.0.0.1:8080/metrics"))
                        .as("the leader and the standby serve metrics")
                        .contains("go_goroutines");
                if (!name.equals(LEAD)) {
                    assertThat(exec(pod, "curl -skf https://127.0.0.1:9443/reconciled"))
                            .as("the webhook of %s reads the memory of its own controller", pod)
                            .isEqualTo(Boolean.toString(pod.equals(leader)));
                }
            }
        }
    }

    private void outlastOutage(NodeShell shell) throws InterruptedException {
        Map<String, Step> before = nextSteps();
        shell.freezeApiServer(OUTAGE);
        Instant frozen = Instant.now();
        Thread.sleep(OUTAGE);
        nextStep(LEASE);

        before.forEach((name, last) -> {
            Duration gap = longestGap(name, last.at());
            measurements.add("a minute without the API server, " + name, gap);
            if (name.equals(LEASE)) {
                assertThat(gap).isGreaterThan(OUTAGE.dividedBy(2));
            } else {
                assertThat(steps(name))
                        .as("work of %s late in the outage", name)
                        .map(Step::at)
                        .anyMatch(at -> at.isAfter(frozen.plus(OUTAGE.dividedBy(2)))
                                && at.isBefore(
                                        frozen.plus(OUTAGE.multipliedBy(3).dividedBy(4))));
                assertThat(nextStep(name).token()).isEqualTo(last.token());
            }
        });
        await("a restart of the Lease's holder").atMost(PATIENCE).until(() -> restarts(LEASE) > 0);
        HOLDFAST.forEach(name -> assertThat(restarts(name)).as(name).isZero());
    }

    /** This follows the outage at once, as a drain follows an upgrade of the control plane. */
    private void deleteLeaders() {
        Map<String, Step> before = nextSteps();
        before.values().forEach(step -> kube.deleteWithGrace(step.pod()));
        before.forEach((name, last) -> {
            awaitOtherPod(name, last);
            Duration gap = longestGap(name, last.at());
            measurements.add("the leader is deleted after that outage, " + name, gap);
            if (!name.equals(LEASE)) {
                assertThat(gap).as(name).isLessThan(Duration.ofSeconds(20));
            }
        });
    }

    /** A Lease has no such event. */
    private void handOver() {
        HOLDFAST.forEach(this::awaitTwoPods);
        for (int handOver = 0; handOver < 2; handOver++) {
            for (String name : HOLDFAST) {
                Step before = nextStep(name);
                await("a standby of " + name)
                        .atMost(PATIENCE)
                        .until(() -> exec(before.pod(), "curl -sf 127.0.0.1:4040/v1/locks/%s/standby".formatted(name))
                                .contains("true"));
                exec(before.pod(), "curl -sf -d '{}' 127.0.0.1:4040/v1/locks/%s/resign".formatted(name));
                awaitOtherPod(name, before);
                measurements.add("a hand-over from a pod that stays, " + name, longestGap(name, before.at()));
            }
        }
        await("the restarts of both former leaders").atMost(PATIENCE).until(() -> restarts(MANAGER) == 2);
        assertThat(restarts(LEAD)).isZero();
    }

    private void awaitOtherPod(String name, Step before) {
        await("another pod of " + name)
                .atMost(PATIENCE)
                .until(() -> !nextStep(name).pod().equals(before.pod()));
    }

    private Map<String, Step> nextSteps() {
        return ALL.stream().collect(Collectors.toMap(name -> name, this::nextStep));
    }

    private void deploy() throws IOException {
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: manager}
                spec: {}
                ---
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: lead}
                spec: {}
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: Role
                metadata: {name: ticker}
                rules:
                  - {apiGroups: [""], resources: [configmaps], verbs: [list, watch]}
                  - {apiGroups: [""], resources: [events], verbs: [create]}
                  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update]}
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: RoleBinding
                metadata: {name: ticker}
                roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: ticker}
                subjects: [{kind: ServiceAccount, name: default}]
                """);
        for (String name : ALL) {
            Files.createFile(folder.resolve(name));
            kube.apply(deployment(name));
        }
        ALL.forEach(this::awaitTwoPods);
    }

    private void awaitTwoPods(String name) {
        await("two ready pods of " + name)
                .atMost(PATIENCE)
                .until(
                        () -> kube.pods("app", name),
                        pods -> pods.size() == 2
                                && pods.stream()
                                        .allMatch(pod ->
                                                Payments.condition(pod, "Ready").equals("True")));
        nextStep(name);
    }

    /** Each namespace has a ConfigMap, that of the cluster's CA. */
    private String deployment(String name) {
        boolean hasSidecar = !name.equals(LEASE);
        return """
                apiVersion: apps/v1
                kind: Deployment
                metadata: {name: %1$s}
                spec:
                  replicas: 2
                  selector: {matchLabels: {app: %1$s}}
                  template:
                    metadata:
                      labels: {app: %1$s%2$s}
                      annotations: {%3$s}
                    spec:
                      containers:
                        - name: manager
                          image: %4$s
                          imagePullPolicy: IfNotPresent
                          command: [/shared/ticker, --namespace=%5$s, --log=/shared/%1$s, --elector=%1$s, --lock=%1$s]
                          livenessProbe: {httpGet: {path: /healthz, port: 8081}, periodSeconds: 5}
                          readinessProbe: {httpGet: {path: /readyz, port: 8081}, periodSeconds: 2}
                          volumeMounts: [{name: shared, mountPath: /shared}]
                      volumes: [{name: shared, hostPath: {path: %6$s}}]
                """.formatted(
                        name,
                        hasSidecar ? ", holdfast.dev/inject: 'true'" : "",
                        hasSidecar ? "holdfast.dev/locks: " + name : "",
                        Images.app(),
                        kube.namespace(),
                        folder);
    }

    private String exec(String pod, String script) {
        return kube.exec(pod, "manager", "sh", "-c", script);
    }

    private int restarts(String name) {
        return kube.pods("app", name).stream()
                .mapToInt(
                        pod -> pod.getStatus().getContainerStatuses().getFirst().getRestartCount())
                .sum();
    }

    private Step nextStep(String name) {
        int before = steps(name).size();
        return await("work of " + name)
                .atMost(PATIENCE)
                .until(() -> steps(name), steps -> steps.size() > before)
                .getLast();
    }

    private Duration longestGap(String name, Instant since) {
        List<Instant> times = steps(name).stream()
                .map(Step::at)
                .filter(at -> !at.isBefore(since))
                .toList();
        return IntStream.range(1, times.size())
                .mapToObj(i -> Duration.between(times.get(i - 1), times.get(i)))
                .max(Duration::compareTo)
                .orElseThrow();
    }

    private List<Step> steps(String name) {
        String text = Project.read(folder.resolve(name));
        return text.substring(0, text.lastIndexOf('\n') + 1)
                .lines()
                .map(line -> line.split(" ", -1))
                .map(words ->
                        new Step(Instant.ofEpochMilli(Long.parseLong(words[0])), words[1], Long.parseLong(words[2])))
                .toList();
    }
}
