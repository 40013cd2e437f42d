package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.fabric8.kubernetes.api.model.Pod;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** Checks with real kubelets which ends of a pod free its pinned key. Each pin would otherwise last for an hour. */
@OnCluster
@EnabledIf(value = "dev.holdfast.e2e.Plugin#canBeBuilt", disabledReason = "needs Go 1.27 or later on the PATH")
@TestInstance(Lifecycle.PER_CLASS)
@Tag("slice-keys")
class PinnedKeysE2eTest {

    private static final Duration PATIENCE = Duration.ofMinutes(3);
    private static final Duration THREE_LEASES = Duration.ofSeconds(15);
    private static final String OBSERVER = "observer";

    private final Kube kube;
    private final NodeShell shell;
    private final Plugin plugin;

    PinnedKeysE2eTest(Installation installation, @TempDir Path scratch) {
        installation.install();
        kube = installation.namespace("pins");
        shell = NodeShell.start(kube, Images.app());
        plugin = Plugin.build(scratch, installation, kube);
        kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: jobs}
                spec: {mode: Mutex, leaseDuration: 5s}
                """);
        start(OBSERVER);
    }

    @AfterAll
    void deleteNamespace() {
        kube.deleteNamespaceAsync();
    }

    /** The application ignores SIGTERM, so the kubelet kills it at the end of the grace period. */
    @Test
    void deletionOfThePodFreesTheKey() {
        startHolder("deleted");

        kube.deleteWithGrace("deleted");

        awaitPin(OBSERVER, "deleted");
    }

    @Test
    void restartOfTheSidecarKeepsTheKeyAndThatOfTheApplicationFreesIt() {
        Pod holder = startHolder("crashed");

        shell.signal("KILL", holder, "holdfast");
        assertStaysPinned("crashed");

        shell.signal("KILL", holder, "app");
        awaitPin(OBSERVER, "crashed");
    }

    @Test
    void keyOfAPodThatHasVanishedStaysUntilItIsRevoked() {
        Pod holder = startHolder("vanished");
        assertThat(plugin.run("revoke", "jobs", "vanished").output()).contains("pod vanished still runs", "--force");

        shell.signal("STOP", holder, "holdfast");
        kube.forceDelete("vanished");
        assertStaysPinned("vanished");

        assertThat(plugin.run("revoke", "jobs", "vanished").orThrow()).contains("Cleared the pin", "nobody holds it");
        assertThat(tryPin(OBSERVER, "vanished")).isEqualTo("201");
    }

    /** Starts a pod that pins the key of its own name. */
    private Pod startHolder(String name) {
        Pod pod = start(name);
        awaitPin(name, name);
        assertThat(tryPin(OBSERVER, name)).isEqualTo("409");
        return pod;
    }

    private Pod start(String name) {
        kube.apply("""
                apiVersion: v1
                kind: Pod
                metadata:
                  name: %1$s
                  labels: {app: %1$s, holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: jobs}
                spec:
                  terminationGracePeriodSeconds: 5
                  containers: [{name: app, image: %2$s, imagePullPolicy: IfNotPresent, command: [sleep, "3600"]}]
                """.formatted(name, Images.app()));
        return await("the application of " + name + " runs")
                .atMost(PATIENCE)
                .until(
                        () -> kube.pods("app", name).getFirst(),
                        pod -> pod.getStatus().getContainerStatuses().stream()
                                .anyMatch(status -> status.getState().getRunning() != null));
    }

    private void awaitPin(String pod, String key) {
        await(pod + " gets the key " + key)
                .atMost(PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> tryPin(pod, key), "201"::equals);
    }

    private void assertStaysPinned(String key) {
        for (long end = System.nanoTime() + THREE_LEASES.toNanos(); System.nanoTime() < end; ) {
            assertThat(tryPin(OBSERVER, key)).as(Leaders.VIOLATION_LABEL).isEqualTo("409");
        }
    }

    /** Sends the request of the provider for ShedLock, and returns the status. */
    private String tryPin(String pod, String key) {
        String url = "http://127.0.0.1:4040/v1/locks/jobs/keys/" + key + "/acquire";
        String body = "{\"pinFor\":\"1h\",\"waitFor\":\"overdue\"}";
        return kube.exec(pod, "app", "curl", "-so", "/dev/null", "-w", "%{http_code}", "-d", body, url);
    }
}
