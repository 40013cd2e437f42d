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
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** The same controller of controller-runtime runs twice: with Holdfast, and with a Lease. Only their own logs are judged. */
@OnCluster
@EnabledIfEnvironmentVariable(
        named = StopOnLossE2eTest.MACHINE,
        matches = ".+",
        disabledReason = "needs three machines; run e2e/gate as root")
@Tag("slice-controllers")
class ControllerE2eTest extends EachInItsNamespace {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration OUTAGE = Duration.ofMinutes(1);
    private static final String HOLDFAST = "holdfast";
    private static final String LEASE = "lease";

    /** All machines share this computer's files and clock. */
    private final Path folder;

    private record Step(Instant at, String pod, long token) {}

    ControllerE2eTest(Installation installation) throws IOException {
        super(installation);
        folder = Files.createTempDirectory(Project.ROOT.resolve("e2e/target"), "controller");
    }

    @Test
    void staysUpThroughHandOversAndAMinuteWithoutTheApiServer() throws IOException, InterruptedException {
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
        in("controller");
        NodeShell shell = NodeShell.start(kube, Images.app());
        deploy();

        for (Pod pod : kube.pods("app", HOLDFAST)) {
            assertThat(exec(pod.getMetadata().getName(), "curl -sf 127.0.0.1:8080/metrics"))
                    .as("the leader and the standby serve metrics, and ask the API server")
                    .contains("rest_client_requests_total{code=\"200\"");
        }
        for (int handOver = 0; handOver < 2; handOver++) {
            Step before = nextStep(HOLDFAST);
            exec(before.pod(), "curl -sf -d '{}' 127.0.0.1:4040/v1/locks/ticker/resign");
            await("the other pod")
                    .atMost(PATIENCE)
                    .until(() -> !nextStep(HOLDFAST).pod().equals(before.pod()));
        }

        Step before = nextStep(HOLDFAST);
        Instant leaseBefore = nextStep(LEASE).at();
        shell.freezeApiServer(OUTAGE);
        Thread.sleep(OUTAGE);
        nextStep(LEASE);

        assertThat(steps(HOLDFAST))
                .filteredOn(step -> step.at().isAfter(before.at()) && step.at().isBefore(leaseBefore.plus(OUTAGE)))
                .as("a standby without the API server does not work")
                .extracting(Step::pod)
                .containsOnly(before.pod());
        assertThat(steps(HOLDFAST)).extracting(Step::token).as(Leaders.BROKEN).isSorted();
        Duration withHoldfast = longestGap(HOLDFAST, before.at());
        Duration withLease = longestGap(LEASE, leaseBefore);
        measured.add("a minute without the API server, with Holdfast", withHoldfast);
        measured.add("a minute without the API server, with a Lease", withLease);
        assertThat(withHoldfast).isLessThan(Duration.ofSeconds(5));
        assertThat(withLease).isGreaterThan(OUTAGE.dividedBy(2));
        await("a restart of the Lease's holder").atMost(PATIENCE).until(() -> restarts(LEASE) > 0);
        assertThat(restarts(HOLDFAST)).isZero();
    }

    private void deploy() throws IOException {
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: ticker}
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
        for (String name : List.of(HOLDFAST, LEASE)) {
            Files.createFile(folder.resolve(name));
            kube.apply(deployment(name));
        }
        for (String name : List.of(HOLDFAST, LEASE)) {
            await("two ready pods of " + name)
                    .atMost(PATIENCE)
                    .until(() -> kube.pods("app", name).stream()
                                    .filter(pod ->
                                            Payments.condition(pod, "Ready").equals("True"))
                                    .count()
                            == 2);
            nextStep(name);
        }
    }

    /** Each namespace has a ConfigMap, that of the cluster's CA. */
    private String deployment(String name) {
        boolean hasSidecar = name.equals(HOLDFAST);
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
                          command: [/shared/ticker, --namespace=%5$s, --log=/shared/%1$s, --leader-elect=%6$s]
                          livenessProbe: {httpGet: {path: /healthz, port: 8081}, periodSeconds: 5}
                          readinessProbe: {httpGet: {path: /readyz, port: 8081}, periodSeconds: 2}
                          volumeMounts: [{name: shared, mountPath: /shared}]
                      volumes: [{name: shared, hostPath: {path: %7$s}}]
                """.formatted(
                        name,
                        hasSidecar ? ", holdfast.dev/inject: 'true'" : "",
                        hasSidecar ? "holdfast.dev/locks: ticker" : "",
                        Images.app(),
                        kube.namespace(),
                        !hasSidecar,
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
