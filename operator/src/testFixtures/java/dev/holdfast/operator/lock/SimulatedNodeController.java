package dev.holdfast.operator.lock;

import io.fabric8.kubernetes.api.model.Pod;
import java.util.HashMap;
import java.util.Map;

/** What the node lifecycle controller and the taint eviction controller of Kubernetes write, with their default times in seconds. */
final class SimulatedNodeController {

    private static final int MONITOR_GRACE_PERIOD = 50;
    private static final int TOLERATION_SECONDS = 300;
    private static final int TERMINATION_GRACE_PERIOD = 30;

    private final SimulatedWorld world;
    private final Map<String, Integer> heartbeats = new HashMap<>();

    SimulatedNodeController(SimulatedWorld world) {
        this.world = world;
    }

    void step() {
        for (String node : world.api().podNames()) {
            if (world.faults().isKubeletConnected(node)) {
                heartbeats.put(node, world.now());
                world.api().lostNodes.remove(node);
            }
            int silence = world.now() - heartbeats.getOrDefault(node, 0);
            if (silence == MONITOR_GRACE_PERIOD) {
                world.logEvent("Kubernetes counts the node of " + node + " as lost");
                world.api().lostNodes.add(node);
                world.api().patch(node, this::markNotReady);
            }
            // The controller evicts nothing while all nodes are lost.
            if (silence == MONITOR_GRACE_PERIOD + TOLERATION_SECONDS
                    && world.api().lostNodes.size() < heartbeats.size()) {
                String deadline = Timeline.timestamp(world.now() + TERMINATION_GRACE_PERIOD);
                world.api().patch(node, pod -> pod.getMetadata().setDeletionTimestamp(deadline));
            }
        }
    }

    /**
     * {@code MarkPodsNotReady} in {@code pkg/controller/util/node} changes only the status of {@code Ready}. So the condition has no
     * reason if it was true, and {@code UpdatePodCondition} finds nothing to write if it was false. {@code ContainersReady} stays.
     */
    private void markNotReady(Pod pod) {
        if (SimulatedApi.isTrue(pod, "Ready")) {
            SimulatedApi.setCondition(pod, "Ready", false, "", "", world.now());
        }
    }
}
