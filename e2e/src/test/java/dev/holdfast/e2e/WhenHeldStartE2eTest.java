package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;

/** The application of a {@code WhenHeld} pod starts only while the pod holds its lock, whatever the kubelet does. */
@OnCluster
@Tag("slice-jobs")
class WhenHeldStartE2eTest extends NamespacePerExample {

    /** Longer than a kubelet needs to start a container that it may start. */
    private static final Duration QUIET = Duration.ofSeconds(6);

    WhenHeldStartE2eTest(Installation installation) {
        super(installation);
    }

    /** This imitates a restarted kubelet of 1.35.4 or later, which counts the probe as passed. */
    @Test
    void aStandbyWaitsAlthoughItsStartupProbePasses() {
        startHolder("early-probe");
        Pod standby = kube.client().resource(manifest("standby", "")).dryRun().create();
        standby.getSpec()
                .getInitContainers()
                .getFirst()
                .getStartupProbe()
                .getHttpGet()
                .setPath("/livez");

        kube.client().resource(standby).create();

        await(
                "standby",
                pod -> pod.getStatus().getInitContainerStatuses().getFirst().getStarted());
        assertStartsOnlyAfterTheHolder("standby", "holder");
    }

    @Test
    @EnabledIfEnvironmentVariable(
            named = StopOnLossE2eTest.MACHINE,
            matches = ".+",
            disabledReason = "needs machines of its own; run e2e/gate as root")
    void aStandbyWaitsThroughARestartOfItsKubelet() throws InterruptedException {
        startHolder("kubelet-restart");
        kube.client().resource(manifest("standby", "")).create();
        Pod standby = await("standby", WhenHeldStartE2eTest::campaigns);
        Thread.sleep(Duration.ofSeconds(11)); // A new kubelet probes a container that is younger than ten seconds.

        CommandLine.of(
                        System.getenv(StopOnLossE2eTest.MACHINE),
                        "restart-kubelet",
                        standby.getSpec().getNodeName())
                .output();

        assertStartsOnlyAfterTheHolder("standby", "holder");
    }

    @Test
    void aPodThatHasHandedOverForLackOfASecretWaitsWhenTheSecretAppears() {
        applyLock("unstarted");
        kube.client()
                .resource(manifest("broken", "envFrom: [{secretRef: {name: later}}]"))
                .create();
        await("broken", pod -> waitsBecause(pod, "\"later\" not found"));
        kube.client().resource(manifest("sound", "")).create();
        await("sound", WhenHeldStartE2eTest::hasStarted);

        kube.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: later}");

        await("broken", pod -> hasStarted(pod) || waitsBecause(pod, "HOLDFAST_MAY_START"));
        assertStartsOnlyAfterTheHolder("broken", "sound");
    }

    private void assertStartsOnlyAfterTheHolder(String standby, String holder) {
        Site.eventually(Leaders.VIOLATION_LABEL)
                .during(QUIET)
                .untilAsserted(() -> assertThat(hasStarted(pod(standby))).isFalse());

        kube.deleteWithGrace(holder);

        await(standby, WhenHeldStartE2eTest::hasStarted);
    }

    private void startHolder(String namespace) {
        applyLock(namespace);
        kube.client().resource(manifest("holder", "")).create();
        await("holder", WhenHeldStartE2eTest::hasStarted);
    }

    private void applyLock(String namespace) {
        createNamespace(namespace);
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: books}
                spec: {leaseDuration: 24s}
                """);
        // The API server refuses bare pods until then.
        Site.eventually("the service account")
                .until(() -> kube.client()
                                .serviceAccounts()
                                .inNamespace(kube.namespace())
                                .withName("default")
                                .get()
                        != null);
    }

    private Pod manifest(String name, String more) {
        return kube.client()
                .getKubernetesSerialization()
                .unmarshal("""
                metadata:
                  namespace: %s
                  name: %s
                  labels: {holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: books, holdfast.dev/start: WhenHeld, holdfast.dev/on-lost: Stop}
                spec:
                  restartPolicy: Never
                  terminationGracePeriodSeconds: 2
                  containers:
                    - name: app
                      image: %s
                      imagePullPolicy: IfNotPresent
                      command: [sleep, "900"]
                      securityContext: {readOnlyRootFilesystem: true}
                      %s
                """.formatted(kube.namespace(), name, Images.app(), more), Pod.class);
    }

    private Pod await(String name, Predicate<Pod> state) {
        return Site.eventually("pod " + name)
                .atMost(Duration.ofMinutes(3))
                .ignoreExceptions() // The kubelet has not reported the pod yet.
                .until(() -> pod(name), state);
    }

    private Pod pod(String name) {
        return kube.client().pods().inNamespace(kube.namespace()).withName(name).require();
    }

    private static boolean campaigns(Pod pod) {
        return pod.getStatus().getConditions().stream().anyMatch(it -> "Campaigning".equals(it.getReason()));
    }

    private static boolean hasStarted(Pod pod) {
        return pod.getStatus().getContainerStatuses().stream().anyMatch(it -> it.getContainerID() != null);
    }

    private static boolean waitsBecause(Pod pod, String cause) {
        ContainerStatus app = pod.getStatus().getContainerStatuses().getFirst();
        return app.getState().getWaiting().getMessage().contains(cause);
    }
}
