package dev.holdfast.sidecar.workers;

import java.util.Collection;

/**
 * The rules for a Leader lock. A term that has lost its worker ends as soon as another worker or pod wants the lock, so
 * the successor gets a new fencing token. Until then, this pod keeps the lock.
 */
final class LeaderAssignmentPolicy implements AssignmentPolicy {

    private final WorkerHost host;

    LeaderAssignmentPolicy(WorkerHost host) {
        this.host = host;
    }

    @Override
    public long onPollForExpiredTerm(WorkerCoordinator workerCoordinator, TermAssignment assignment) {
        workerCoordinator.handOverTerm(assignment);
        return TermAssignment.NEVER;
    }

    @Override
    public void offerWorkerlessTermToOtherPods(WorkerCoordinator workerCoordinator, TermAssignment assignment) {
        host.checkForStandbyPod(isWaiting -> workerCoordinator.onStandbyPodCheckResult(assignment, isWaiting));
    }

    @Override
    public boolean isLookingForStandbyPod(Collection<TermAssignment> assignments) {
        return assignments.stream().anyMatch(assignment -> !assignment.foundNoStandbyPod);
    }
}
