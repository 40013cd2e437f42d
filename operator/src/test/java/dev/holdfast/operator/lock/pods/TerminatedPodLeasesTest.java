package dev.holdfast.operator.lock.pods;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TerminatedPodLeasesTest {
    private static final String RUNS = "running: {}";
    private static final String STOPPING = "status: 'False', reason: NotHeld, message: stopping";

    /** Kubernetes also fails the pods of a machine that is cut off, and a kubelet those whose containers it cannot find. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    Failed  | terminated: {finishedAt: "2026-01-01T12:00:00Z"} | terminated: {} | 1
    Running | terminated: {finishedAt: "2026-01-01T12:00:00Z"} | terminated: {} | 0
    Failed  | terminated: {finishedAt: "2026-01-01T12:00:00Z"} | running: {}    | 0
    Failed  | running: {}                                      | running: {}    | 0
    Failed  | terminated: {}                                   | terminated: {} | 0
    """)
    void leaseIsReleasedOnlyWhenTheKubeletHasSeenAllContainersEnd(
            String phase, String sidecar, String application, int released) {
        TerminatedPodLeases ended = new TerminatedPodLeases();
        Pod stopping = pod("Running", STOPPING, RUNS, RUNS);
        ended.onUpdate(pod("Running", "status: 'True', message: holds pay with fencing token 7", RUNS, RUNS), stopping);
        assertThat(ended.drainTerminated("shop", "pay")).isEmpty();

        ended.onUpdate(stopping, pod(phase, STOPPING, sidecar, application));

        assertThat(ended.drainTerminated("other", "pay")).isEmpty();
        assertThat(ended.drainTerminated("shop", "pay"))
                .hasSize(released)
                .allMatch(new TerminatedPodLeases.LastLeases("a", Map.of(0, 7L), true)::equals);
        assertThat(ended.drainTerminated("shop", "pay")).isEmpty();
    }

    private static Pod pod(String phase, String holds, String sidecar, String application) {
        return Serialization.unmarshal("""
    metadata: {name: a, namespace: shop, uid: a, annotations: {holdfast.dev/locks: pay}}
    status:
      phase: %s
      conditions: [{type: holdfast.dev/pay, %s}]
      initContainerStatuses: [{name: holdfast, state: {%s}}]
      containerStatuses: [{name: app, state: {%s}}]
    """.formatted(phase, holds, sidecar, application), Pod.class);
    }
}
