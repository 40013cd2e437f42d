package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.ContainerStatus;
import io.fabric8.kubernetes.api.model.Pod;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;

/** The holder's application crashes again and again, or ignores SIGTERM, while its sidecar keeps running. */
@OnCluster
@Tag("slice-failovers")
@TestInstance(Lifecycle.PER_CLASS)
class ApplicationEndsE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);

    /** The terminationGracePeriodSeconds of the test chart. */
    private static final Duration GRACE = Duration.ofSeconds(10);

    private static final String NAME = "clerk";
    private static final List<String> APPLICATION = List.of("writer", "app");

    private final AvailabilityCases cases = new AvailabilityCases("application");
    private final Installation installation;
    private final Kube kube;
    private final NodeShell shell;
    private Workload workload;

    ApplicationEndsE2eTest(Installation installation) {
        this.installation = installation;
        kube = installation.namespace("application");
        shell = NodeShell.start(kube, Images.app());
    }

    @BeforeAll
    void install() {
        installation.install();
        workload = Workload.withService(kube, NAME).with("deaf", true).apply();
        workload.awaitRollout(3, 1);
    }

    @AfterAll
    void printResults() {
        System.out.printf("%nthe application ends; lease %s%n%s", Workload.LEASE, cases);
        kube.deleteNamespaceAsync();
    }

    @Test
    void crashLoopingHolderHandsOver() {
        String holder = workload.holders().getFirst();

        cases.runAndCheck(
                "the holder's application is in CrashLoopBackOff",
                workload,
                () -> await("another holder")
                        .atMost(PATIENCE)
                        // A container may have ended after the API server reported it as running.
                        .ignoreExceptionsInstanceOf(IllegalStateException.class)
                        .until(() -> {
                            APPLICATION.forEach(container -> killIfItRuns(holder, container));
                            return workload.holders().stream().anyMatch(other -> !other.equals(holder));
                        }));

        ContainerStatus sidecar =
                pod(holder).getStatus().getInitContainerStatuses().getFirst();
        assertThat(sidecar.getRestartCount()).isZero();
        workload.awaitRollout(3, 1);
    }

    /**
     * At the end of the grace period, the kubelet kills the application and the sidecar at the same time. So the
     * sidecar never learns that the application has stopped.
     */
    @Test
    void applicationThatIgnoresSigtermKeepsTheLockUntilItIsKilled() {
        String holder = workload.holders().getFirst();
        int refused = workload.writes().refused().size();
        long began = System.nanoTime();

        cases.runAndCheck("the holder's application uses up its grace period", workload, () -> {
            kube.deleteWithGrace(holder);
            await("another holder")
                    .atMost(PATIENCE)
                    .until(() -> workload.holders().stream().anyMatch(other -> !other.equals(holder)));
        });

        assertThat(Duration.ofNanos(System.nanoTime() - began)).isGreaterThan(GRACE);
        assertThat(workload.writes().refused()).as("stale writes").hasSize(refused);
        workload.awaitRollout(3, 1);
    }

    private Pod pod(String name) {
        return kube.client().pods().inNamespace(kube.namespace()).withName(name).get();
    }

    private void killIfItRuns(String name, String container) {
        Pod pod = pod(name);
        boolean runs = pod.getStatus().getContainerStatuses().stream()
                .anyMatch(status ->
                        status.getName().equals(container) && status.getState().getRunning() != null);
        if (runs) {
            shell.signal("KILL", pod, container);
        }
    }
}
