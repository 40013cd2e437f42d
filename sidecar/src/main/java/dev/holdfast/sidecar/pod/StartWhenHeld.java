package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.election.Election.Condition;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import java.net.ConnectException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The start policy under which the application starts only when its pod holds all Leader locks. The pod then keeps its
 * locks for as long as a container may run. That is necessary because the application might not poll the sidecar at
 * all, and Kubernetes restarts a container without repeating the startup probe that checks the locks.
 *
 * @param stopsContainersOnLockLoss whether the pod has {@code holdfast.dev/on-lost: Stop}, so that the kubelet stops
 *     its containers after a hand-over
 * @param wasApplicationStartBlockedAtSidecarLaunch whether the annotation {@code holdfast.dev/may-start} was empty when
 *     the kubelet created this sidecar's container. An empty value blocks the creation of the application's containers
 */
record StartWhenHeld(boolean stopsContainersOnLockLoss, boolean wasApplicationStartBlockedAtSidecarLaunch)
        implements StartPolicy {

    @Override
    public PodWatch startPodWatch(
            Environment environment,
            OwnPod pod,
            List<InternalElection> leaders,
            Consumer<CandidatePriority> onPriority,
            Optional<Path> restartRequestMarkerFile) {
        return restartRequestMarkerFile
                .<PodWatch>map(file -> new UnstartedHolderWatch(
                        environment,
                        pod,
                        new UnstartedHolderWatch.ElectionPodLocks(leaders, onPriority),
                        file,
                        wasApplicationStartBlockedAtSidecarLaunch))
                .orElseGet(() -> new PodWatch() {});
    }

    /**
     * Makes the pod acquire its locks in the order of their names, and hand over all later ones if it loses one. This
     * prevents a deadlock between two pods.
     */
    @Override
    public void enforceLockAcquisitionOrder(List<InternalElection> leaders) {
        List<InternalElection> ordered = leaders.stream()
                .sorted(Comparator.comparing(InternalElection::lock))
                .toList();
        for (int i = 0; i + 1 < ordered.size(); i++) {
            InternalElection next = ordered.get(i + 1);
            // Check the current state, because a resumed lock is already held before its event is delivered.
            next.allow(Condition.IN_ORDER, ordered.get(i).leadership() instanceof Leadership.Leading);
            // Losing a lock hands over the next lock in the order. That lock's own event then does the same for the one
            // after it.
            ordered.get(i).observe(event -> {
                switch (event) {
                    case ElectionEvent.Acquired _ -> next.allow(Condition.IN_ORDER, true);
                    case ElectionEvent.HandingOver _, ElectionEvent.Lost _ -> next.allow(Condition.IN_ORDER, false);
                    default -> {}
                }
            });
        }
    }

    @Override
    public List<InternalElection> locksRequiredForStartup(List<InternalElection> leaders) {
        return leaders;
    }

    @Override
    public Optional<String> startupBlockReason(
            Optional<String> noLocksReason, Supplier<Optional<String>> noQuorumReason) {
        return noLocksReason;
    }

    @Override
    public String formatNoLocksWarning(String reason) {
        return reason + "; with WhenHeld, the containers of this pod never start";
    }

    /** Returns true, because the application cannot pass a health check before the pod holds its locks. */
    @Override
    public boolean isPresumedHealthyBeforeFirstProbe() {
        return true;
    }

    /**
     * Treats a refused connection as a sign that the container is starting, rather than unhealthy. The pod must keep
     * its locks meanwhile, because the kubelet starts or restarts the container without checking again that they are
     * held.
     */
    @Override
    public boolean isStartupFailure(Exception probeFailure) {
        return probeFailure instanceof ConnectException;
    }

    @Override
    public WorkerCoordinator.LockKind leaderLockKind() {
        return WorkerCoordinator.LockKind.WHEN_HELD;
    }

    @Override
    public boolean mayHandOverOnRequest() {
        return stopsContainersOnLockLoss;
    }

    @Override
    public boolean mayApplicationWorkWithoutPolling() {
        return true;
    }
}
