package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.workers.WorkerCoordinator;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The start policy under which the application starts without waiting for locks, and polls to learn when it may work.
 */
record StartAlways() implements StartPolicy {

    @Override
    public PodWatch startPodWatch(
            Environment environment,
            OwnPod pod,
            List<InternalElection> leaders,
            Consumer<CandidatePriority> onPriority,
            Optional<Path> restartRequestMarkerFile) {
        if (leaders.isEmpty()) {
            return new PodWatch() {};
        }
        PodPriorityWatch podPriorityWatch = new PodPriorityWatch(
                environment, pod, onPriority, () -> leaders.forEach(InternalElection::yieldToHigherPriority));
        leaders.forEach(election -> election.observe(event -> {
            if (event instanceof ElectionEvent.Acquired || event instanceof ElectionEvent.Lost) {
                podPriorityWatch.onLockHeldChanged(event instanceof ElectionEvent.Acquired);
            }
        }));
        return podPriorityWatch;
    }

    @Override
    public void enforceLockAcquisitionOrder(List<InternalElection> leaders) {}

    @Override
    public List<InternalElection> locksRequiredForStartup(List<InternalElection> leaders) {
        return List.of();
    }

    @Override
    public Optional<String> startupBlockReason(
            Optional<String> noLocksReason, Supplier<Optional<String>> noQuorumReason) {
        return noQuorumReason.get();
    }

    @Override
    public String formatNoLocksWarning(String reason) {
        return reason;
    }

    @Override
    public boolean isPresumedHealthyBeforeFirstProbe() {
        return false;
    }

    @Override
    public boolean isStartupFailure(Exception probeFailure) {
        return false;
    }

    @Override
    public WorkerCoordinator.LockKind leaderLockKind() {
        return WorkerCoordinator.LockKind.LEADER;
    }

    @Override
    public boolean mayHandOverOnRequest() {
        return true;
    }

    @Override
    public boolean mayApplicationWorkWithoutPolling() {
        return false;
    }
}
