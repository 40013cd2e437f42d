package dev.holdfast.e2e;

import static dev.holdfast.e2e.ExposedLocks.eventually;
import static java.util.function.UnaryOperator.identity;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/**
 * If an exposed lock serves from no pod or from too many, Holdfast mends that, or {@code kubectl holdfast check} fails
 * and names the cause. Healthy workloads raise no alarm. The scenes mostly wait, so they all run at the same time.
 */
@OnCluster
@EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.27 or later on the PATH")
@TestInstance(Lifecycle.PER_CLASS)
@Tag("slice-traffic")
class ExposureFaultsE2eTest {

    private static final String SERVICE = service("{port: 80, targetPort: http}");
    private static final String GATE = "exposure: {readinessGate: Holder}";
    private static final String SIDECAR = "http://127.0.0.1:4040/v1/locks/";

    /** One Deployment has all these locks, because their scenes do not change its pods. */
    private static final List<String> SHARING_PODS = List.of(
            "misnamed", "closed", "loopback", "taken", "unhealthy", "waiting", "unprobed", "paused", "resigned");

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Measurements measured = new Measurements();
    private final Kube kube;
    private final ExposedLocks locks;

    ExposureFaultsE2eTest(Installation installation, @TempDir Path scratch) {
        installation.install();
        installation.load(Images.buildSupervisor());
        kube = installation.namespace("exposure-faults");
        locks = new ExposedLocks(kube, Plugin.build(scratch, installation, kube));
    }

    @AfterAll
    void end() {
        threads.shutdownNow();
        System.out.println(measured);
        kube.deleteNamespaceAndAwaitPods();
        kube.close();
    }

    @TestFactory
    List<DynamicTest> eachFaultIsMendedOrNamed() {
        SHARING_PODS.forEach(lock -> locks.applyLock(
                lock,
                switch (lock) {
                    case "taken" -> "";
                    case "unhealthy" -> SERVICE + ", appHealth: {httpGet: {path: /healthz, port: 9999}}";
                    default -> SERVICE;
                }));
        locks.deploy("shared", 2, String.join(",", SHARING_PODS), identity());
        List<String> shared = locks.awaitTwoServers("shared");
        return List.of(
                scene("the holder fails its probe, and then all pods do", this::failingProbe),
                scene("a gate is added and removed while pods run", this::lateGate),
                scene("a good release, one that never gets ready, and no pods", this::releases),
                scene("different pods hold two gates", this::twoGates),
                scene("another controller's gate stays closed", this::foreignGate),
                scene("the holder loses its label", this::lostLabel),
                scene("the only pod never gets ready", this::neverReady),
                scene("the only pod crashes", this::crashes),
                scene("no container has the named port", this::misnamedPort),
                scene("nothing listens on the port", this::closedPort),
                scene("the server listens only on the loopback address", this::loopbackPort),
                scene("another Service has the name", () -> takenName(shared)),
                scene("appHealth never passes", this::unhealthy),
                scene("a worker waits beside a holder that never asks", () -> waitingWorker(shared)),
                scene("open ports without a probe are no alarm", this::unprobedPorts),
                scene("a pause and a standDown are no alarm", () -> pauseAndStandDown(shared)),
                scene("holdfast-run is no alarm", this::supervised));
    }

    private DynamicTest scene(String name, Runnable steps) {
        Future<?> running = threads.submit(steps);
        return DynamicTest.dynamicTest(name, running::get);
    }

    private void failingProbe() {
        locks.applyLock("moved", SERVICE);
        locks.applyLock("kept", SERVICE + ", keepIdleHolder: true");
        locks.deploy("probe", 2, "kept,moved", identity());
        List<String> pods = locks.awaitTwoServers("probe");
        String holder = locks.holder("moved");
        String standby = other(pods, holder);
        locks.handOver("kept", holder);
        locks.awaitWarmUpEnd("moved");

        locks.setReady(holder, false);
        eventually("an unready holder")
                .until(() -> !locks.pods("probe", "Ready").contains(holder));
        Instant unready = Instant.now();
        locks.assertServedBy("moved", List.of(standby));
        measured.add("unready holder, the standby responds", Duration.between(unready, Instant.now()));
        locks.assertNeverDegraded("moved");
        locks.assertDegraded("kept", "HolderNotReady", holder, "keepIdleHolder");
        locks.assertLeadsNowhere("kept");

        locks.setReady(standby, false);
        locks.assertDegraded("moved", "HolderNotReady", standby, "readiness probe");
        locks.assertLeadsNowhere("moved");

        pods.forEach(pod -> locks.setReady(pod, true));
        locks.assertOnlyHolderServes("moved");
        locks.assertOnlyHolderServes("kept");
    }

    private void lateGate() {
        locks.applyLock("late", "");
        locks.createService("late", "late");
        locks.deploy("late", 2, "late", identity());
        List<String> old = locks.awaitTwoServers("late");
        locks.assertCheck("late", 0, "no pod has asked for it yet");

        locks.applyLock("late", GATE);
        locks.assertDegraded("late", "ReadinessGateMissing", String.join(", ", old), "restart");
        locks.assertServedBy("late", old);

        old.forEach(kube::deleteWithGrace);
        List<String> gated = locks.awaitTwoServers("late");
        locks.assertOnlyHolderServes("late");

        String fresh = other(gated, locks.holder("late"));
        locks.handOver("late", fresh);
        locks.setReady(fresh, false);
        locks.assertDegraded("late", "HolderNotReady", fresh, "warming up");
        locks.assertLeadsNowhere("late");

        locks.applyLock("late", "");
        locks.assertDegraded("late", "HolderNotReady", fresh);
        locks.setReady(fresh, true);
        locks.assertServedBy("late", List.of(fresh));
        locks.assertCheck("late", 0, "no pod has asked for it yet");
    }

    private void releases() {
        locks.applyLock("release", SERVICE);
        locks.deploy("release", 2, "release", identity());
        List<String> first = locks.awaitTwoServers("release");
        locks.deploy("release", 2, "release", yaml -> withVariable(yaml, "SECOND"));
        List<String> good = eventually("the good release")
                .until(
                        () -> locks.pods("release", "Ready"),
                        pods -> pods.size() == 2 && Collections.disjoint(pods, first));
        locks.assertOnlyHolderServes("release");

        locks.deploy("release", 2, "release", yaml -> withVariable(yaml, "UNREADY"));
        // After 10 s, a pod no longer has the low priority of one that starts.
        eventually("the broken pod runs")
                .during(Duration.ofSeconds(15))
                .until(() -> locks.pods("release", "Initialized").size() == 3);
        // A former holder queues behind the broken pod.
        String standby = locks.holder("release");
        locks.handOver("release", other(good, standby));
        kube.deleteWithGrace(other(good, standby));
        locks.assertServedBy("release", List.of(standby));

        locks.deploy("release", 0, "release", identity());
        locks.assertCheck("release", 0, "Everything is in order");
        assertStaysQuiet("release");
    }

    private void twoGates() {
        locks.applyLock("left", GATE);
        locks.applyLock("right", GATE);
        locks.createService("left", "gates");
        locks.deploy("gates", 2, "left,right", identity());
        locks.handOver("right", other(locks.awaitTwoServers("gates"), locks.holder("left")));
        locks.assertDegraded("left", "HolderNotReady", "readiness gate of the lock right");
        locks.assertLeadsNowhere("left");

        locks.handOver("right", locks.holder("left"));
        locks.assertOnlyHolderServes("left");
    }

    private void foreignGate() {
        locks.applyLock("foreign", SERVICE);
        locks.deploy(
                "foreign",
                1,
                "foreign",
                yaml -> yaml.replace(
                        "readinessGates: []", "readinessGates: [{conditionType: example.com/registered}]"));
        locks.assertDegraded("foreign", "HolderNotReady", "its other readiness gates");
        locks.assertLeadsNowhere("foreign");
    }

    /** A new pod without the label would be refused. */
    private void lostLabel() {
        locks.applyLock("unlabelled", SERVICE);
        locks.deploy("unlabelled", 1, "unlabelled", identity());
        locks.assertOnlyHolderServes("unlabelled");
        locks.removeLabel(locks.holder("unlabelled"));
        locks.assertLeadsNowhere("unlabelled");
        locks.assertCheck("unlabelled", 1, "has lost its label");
    }

    private void neverReady() {
        locks.applyLock("never", SERVICE);
        locks.deploy("never", 1, "never", yaml -> withVariable(yaml, "UNREADY"));
        locks.holder("never");
        assertStaysQuiet("never");
        locks.assertDegraded("never", "HolderNotReady", "its containers are not ready");
        locks.assertLeadsNowhere("never");
    }

    private void crashes() {
        locks.applyLock("crash", SERVICE);
        locks.deploy("crash", 1, "crash", yaml -> yaml.replace("/server/name-server.pl", "-e, die"));
        locks.assertDegraded("crash", "HolderNotReady", "its container app");
        locks.assertLeadsNowhere("crash");
    }

    private void misnamedPort() {
        locks.applyLock("misnamed", service("{port: 80, targetPort: web}"));
        locks.assertDegraded("misnamed", "TargetPortMissing", "a port named web");
        locks.assertLeadsNowhere("misnamed");

        locks.applyLock("misnamed", SERVICE);
        locks.assertOnlyHolderServes("misnamed");
    }

    private void closedPort() {
        locks.applyLock("closed", service("{port: 9999}"));
        locks.awaitWarmUpEnd("closed");
        locks.assertCheck("closed", 1, "port 9999", "refuses connections");
        locks.assertLeadsNowhere("closed:9999");
    }

    private void loopbackPort() {
        locks.applyLock("loopback", service("{name: http, port: 80, targetPort: 8082}"));
        locks.awaitWarmUpEnd("loopback");
        locks.assertCheck("loopback", 1, "port 8082", "on all addresses");
        locks.assertLeadsNowhere("loopback");
    }

    private void takenName(List<String> pods) {
        locks.createService("taken", "shared");
        locks.applyLock("taken", SERVICE);
        locks.assertCheck("taken", 1, "Service refused: another object has this name");
        locks.assertServedBy("taken", pods);
    }

    private void unhealthy() {
        locks.assertDegraded("unhealthy", "NoHealthyPod", "GET :9999/healthz");
        locks.assertLeadsNowhere("unhealthy");
    }

    private void waitingWorker(List<String> pods) {
        String standby = other(pods, locks.holder("waiting"));
        String request = "curl -s -H 'Holdfast-Worker: one' " + SIDECAR + "waiting";
        kube.exec(
                standby,
                "app",
                "sh",
                "-c",
                "(%1$s/events & while sleep 2; do %1$s; done) >/dev/null 2>&1 &".formatted(request));
        locks.assertDegraded("waiting", "HolderIdle", "a worker waits in pod " + standby);
    }

    private void unprobedPorts() {
        locks.applyLock("unprobed", service("{name: http, port: 80, targetPort: 8081}, {name: other, port: 8081}"));
        assertStaysInOrder("unprobed");
    }

    private void pauseAndStandDown(List<String> pods) {
        locks.applyLock("paused", SERVICE + ", suspend: true");
        String first = locks.holder("resigned");
        for (String pod : List.of(first, other(pods, first))) {
            locks.assertServedBy("resigned", List.of(pod));
            kube.exec(pod, "app", "curl", "-sf", "-d", "{\"standDown\":\"1h\"}", SIDECAR + "resigned/resign");
        }
        assertStaysQuiet("paused");
        assertStaysQuiet("resigned");
        locks.assertCheck("paused", 0, "paused for");
        locks.assertCheck("resigned", 0, "standDown");
    }

    private void supervised() {
        String install =
                "{name: install, image: 'ghcr.io/holdfast-dev/run:0.1.0-SNAPSHOT', args: [--install, /tmp/holdfast-run],"
                        + " volumeMounts: [{name: tmp, mountPath: /tmp}]}";
        locks.applyLock("run", SERVICE);
        locks.deploy(
                "run",
                2,
                "run",
                yaml -> yaml.replace("initContainers: [", "initContainers: [" + install)
                        .replace("command: [", "command: [/tmp/holdfast-run, run, --, ")
                        .replace(
                                "httpGet: {port: http}, periodSeconds: 2",
                                "exec: {command: [/tmp/holdfast-run, --ready, run]}"));
        assertStaysInOrder("run");
    }

    private void assertStaysInOrder(String lock) {
        locks.awaitWarmUpEnd(lock);
        locks.assertOnlyHolderServes(lock);
        locks.assertNeverDegraded(lock);
    }

    /** Watches for longer than a hand-over may take, and for less than a start may take. */
    private void assertStaysQuiet(String lock) {
        Instant end = Instant.now().plusSeconds(35);
        eventually("the time of a hand-over").until(() -> Instant.now().isAfter(end));
        locks.assertNeverDegraded(lock);
    }

    private static String service(String ports) {
        return "exposure: {service: {ports: [" + ports + "]}}";
    }

    private static String withVariable(String deployment, String name) {
        return deployment.replace("env: []", "env: [{name: " + name + ", value: '1'}]");
    }

    private static String other(List<String> two, String pod) {
        assertThat(two).hasSize(2).contains(pod);
        return two.get(1 - two.indexOf(pod));
    }
}
