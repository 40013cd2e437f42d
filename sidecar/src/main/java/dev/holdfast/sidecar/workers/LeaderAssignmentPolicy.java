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
    public long onPollForExpiredTerm(Workers workers, Assignment assignment) {
        workers.end(assignment);
        return Assignment.NEVER;
    }

    @Override
    public void offerIdleTerm(Workers workers, Assignment assignment) {
        host.checkForStandby(isWaiting -> workers.onStandbyCheck(assignment, isWaiting));
    }

    @Override
    public boolean isLookingForStandby(Collection<Assignment> assignments) {
        return assignments.stream().anyMatch(assignment -> !assignment.hasNoStandby);
    }
}
