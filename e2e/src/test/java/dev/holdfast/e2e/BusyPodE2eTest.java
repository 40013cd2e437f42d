package dev.holdfast.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.PodCondition;
import io.fabric8.kubernetes.client.dsl.PodResource;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The application of a pod with twenty locks uses all the CPU that it can get. */
@OnCluster
@Tag("slice-failovers")
class BusyPodE2eTest extends NamespacePerExample {
    private static final Duration LEASE = Duration.ofSeconds(10);
    private static final List<String> LOCKS =
            IntStream.range(0, 20).mapToObj(i -> "lock-" + i).toList();

    BusyPodE2eTest(Installation installation) {
        super(installation);
    }

    @Test
    void sidecarWithTheAutomaticRequestKeepsItsLocks() {
        createNamespace("busy");
        List<String> held = start("");
        assertThat(pod().get()
                        .getSpec()
                        .getInitContainers()
                        .getFirst()
                        .getResources()
                        .getRequests()
                        .get("cpu"))
                .hasToString("85m");

        useAllCpu();

        assertThat(log()).doesNotContain("stopped leading", "lacks CPU");
        assertThat(held()).isEqualTo(held);
        assertThat(log().lines()).allMatch(line -> Kube.json(line).has("message"));
    }

    @Test
    void starvedSidecarSaysSoAndHoldsAllLocksAgainWhenCpuReturns() {
        createNamespace("starved");
        start(", holdfast.dev/sidecar-cpu-request: 1m");

        useAllCpu();

        Site.eventually("all locks, and the mark")
                .atMost(LEASE.multipliedBy(2))
                .untilAsserted(() -> assertThat(held())
                        .hasSameSizeAs(LOCKS)
                        .allMatch(message -> message.startsWith("short of CPU, ")));
        assertThat(log()).contains("raise the pod's annotation holdfast.dev/sidecar-cpu-request");
        assertThat(kube.exec("busy", "app", "curl", "-sSf", "http://127.0.0.1:4041/metrics"))
                .containsPattern("holdfast_cpu_starved_seconds_total [1-9]");
    }

    /** Returns when the pod holds all locks, with its messages about them. */
    private List<String> start(String annotations) {
        LOCKS.forEach(lock -> kube.apply("""
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: %s}
                spec: {}
                """.formatted(lock)));
        // The namespace gets its ServiceAccount a moment after its creation.
        Site.eventually("the pod")
                .ignoreExceptions()
                .untilAsserted(() -> kube.apply("""
                apiVersion: v1
                kind: Pod
                metadata:
                  name: busy
                  labels: {holdfast.dev/inject: "true"}
                  annotations: {holdfast.dev/locks: "%s"%s}
                spec:
                  terminationGracePeriodSeconds: 1
                  containers:
                    - name: app
                      image: %s
                      imagePullPolicy: IfNotPresent
                      command: [sleep, infinity]
                      resources: {requests: {cpu: 850m}}
                """.formatted(String.join(",", LOCKS), annotations, Images.app())));
        Site.eventually("the application")
                .until(() -> pod().get().getStatus().getPhase().equals("Running"));
        return Site.eventually("all locks").until(this::held, held -> held.size() == LOCKS.size());
    }

    private void useAllCpu() {
        kube.exec(
                "busy",
                "app",
                "sh",
                "-c",
                "for i in $(seq $((2 * $(nproc)))); do timeout 25 sh -c 'while :; do :; done' & done; wait");
    }

    private List<String> held() {
        Pod pod = pod().get();
        return pod.getStatus().getConditions().stream()
                .filter(condition -> "Held".equals(condition.getReason()))
                .map(PodCondition::getMessage)
                .sorted()
                .toList();
    }

    private String log() {
        return pod().inContainer("holdfast").getLog();
    }

    private PodResource pod() {
        return kube.client().pods().inNamespace(kube.namespace()).withName("busy");
    }
}
