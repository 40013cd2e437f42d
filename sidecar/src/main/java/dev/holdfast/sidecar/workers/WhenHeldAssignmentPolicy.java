package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.TermAssignment.Phase;
import dev.holdfast.sidecar.workers.WorkerCoordinator.PollRequest;
import java.time.Duration;

/**
 * The rules for a Leader lock in a pod with the start policy {@code WhenHeld}. The pod's containers may run only under
 * the term in which they have started, so the loss of a worker never ends the term. The same worker or the replacement
 * of a crashed one may continue it at any time, and another worker after {@code lockDelay}, all with the same fencing
 * token.
 */
final class WhenHeldAssignmentPolicy implements AssignmentPolicy {

    /**
     * Added to the delay until a worker's next poll. The response rounds that delay down to whole milliseconds, so the
     * worker could otherwise poll just before {@code lockDelay} has passed.
     */
    private static final long POLL_DELAY_ROUNDING_MARGIN_NANOS =
            Duration.ofMillis(1).toNanos();

    @Override
    public boolean mayContinueTermAfterValidityEnded(
            WorkerCoordinator workerCoordinator, TermAssignment assignment, PollRequest pollRequest) {
        return assignment.belongsTo(pollRequest.workerId())
                || (assignment.phase == Phase.EXPIRED
                        && pollRequest.wantsNewTerm()
                        && workerCoordinator.remainingLockDelayNanos(assignment) <= 0);
    }

    @Override
    public boolean continuesTermAfterCrash() {
        return true;
    }

    /** Makes the waiting worker poll again as soon as {@code lockDelay} has passed. */
    @Override
    public long onPollForExpiredTerm(WorkerCoordinator workerCoordinator, TermAssignment assignment) {
        long remainingNanos = workerCoordinator.remainingLockDelayNanos(assignment);
        return remainingNanos > 0 ? remainingNanos + POLL_DELAY_ROUNDING_MARGIN_NANOS : TermAssignment.NEVER;
    }

    @Override
    public boolean offersWorkerlessTermsToOtherPods() {
        return false;
    }

    @Override
    public void offerWorkerlessTermToOtherPods(WorkerCoordinator workerCoordinator, TermAssignment assignment) {}

    @Override
    public boolean limitsValidityForAnonymousRequestsIfWorkerIsOverdue() {
        return false;
    }

    @Override
    public boolean detectsCrashLoops() {
        return false;
    }
}
