package dev.holdfast.operator.lock;

import dev.holdfast.contract.PodContract;
import io.fabric8.kubernetes.api.model.ContainerState;
import io.fabric8.kubernetes.api.model.ContainerStateBuilder;
import io.fabric8.kubernetes.api.model.ContainerStatusBuilder;
import io.fabric8.kubernetes.api.model.Pod;
import java.util.List;

/**
 * What the kubelet writes into the status of its one pod. The functions that the comments name are in
 * {@code pkg/kubelet/status} of Kubernetes.
 */
final class SimulatedKubelet {

    /** In seconds. At this period, {@code syncBatch} repairs a status that another client has changed. */
    private static final int SYNC_PERIOD = 10;

    /** A state, and the second of its last change. The kubelet takes that time from its own last status, not from the API server's. */
    private record TimedState(boolean isTrue, int second) {
        TimedState update(boolean updated, int now) {
            return updated == isTrue ? this : new TimedState(updated, now);
        }
    }

    private record Status(TimedState runs, TimedState containersReady, TimedState ready) {}

    private final SimulatedWorld world;
    private final String pod;
    private final boolean hasGate;
    private Status status;
    private boolean isGateOpen;
    private boolean isWritten;
    private String writtenVersion = "";

    SimulatedKubelet(SimulatedWorld world, String pod) {
        this.world = world;
        this.pod = pod;
        this.hasGate = !world.api().pod(pod).getSpec().getReadinessGates().isEmpty();
        TimedState always = new TimedState(true, SimulatedApi.POD_START_SECOND);
        this.status = new Status(always, always, new TimedState(!hasGate, SimulatedApi.POD_START_SECOND));
    }

    void step() {
        boolean isConnected = world.faults().isKubeletConnected(pod);
        Pod stored = world.api().pod(pod);
        if (isConnected) {
            isGateOpen = !hasGate || SimulatedApi.isTrue(stored, SimulatedApi.CONDITION_TYPE);
        }
        boolean areReady = world.faults().areContainersReady(pod);
        Status updated = new Status(
                status.runs.update(world.faults().isRunning(pod), world.now()),
                status.containersReady.update(areReady, world.now()),
                status.ready.update(areReady && isGateOpen, world.now()));
        isWritten &= updated.equals(status);
        status = updated;
        // NeedToReconcilePodReadiness repairs Ready at once, but only in a pod with a readiness gate.
        boolean repairs = (hasGate || world.now() % SYNC_PERIOD == 0)
                && !writtenVersion.equals(stored.getMetadata().getResourceVersion());
        if (isConnected && (!isWritten || repairs)) {
            world.api().patch(pod, this::write);
            isWritten = true;
            writtenVersion = world.api().pod(pod).getMetadata().getResourceVersion();
        }
    }

    /** Like {@code mergePodStatus}, it keeps the conditions that are not the kubelet's. */
    private void write(Pod target) {
        // GeneratePodReadyCondition gives a true condition no reason, and prefers the containers' reason to the gate's.
        String ofContainers = status.containersReady.isTrue ? "" : "ContainersNotReady";
        String ofPod = ofContainers.isEmpty() && !isGateOpen ? "ReadinessGatesNotReady" : ofContainers;
        SimulatedApi.setCondition(
                target,
                "ContainersReady",
                status.containersReady.isTrue,
                ofContainers,
                "",
                status.containersReady.second);
        SimulatedApi.setCondition(target, "Ready", status.ready.isTrue, ofPod, "", status.ready.second);
        String since = Timeline.timestamp(status.runs.second);
        ContainerState state = status.runs.isTrue
                ? new ContainerStateBuilder().withNewRunning(since).build()
                : new ContainerStateBuilder()
                        .withNewTerminated()
                        .withFinishedAt(since)
                        .endTerminated()
                        .build();
        target.getStatus()
                .setInitContainerStatuses(List.of(new ContainerStatusBuilder()
                        .withName(PodContract.SIDECAR)
                        .withState(state)
                        .build()));
    }
}
