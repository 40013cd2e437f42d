package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.WorkerCoordinator.PollRequest;
import java.util.Collection;

/**
 * The rules of {@link WorkerCoordinator} that depend on the {@linkplain WorkerCoordinator.LockKind kind of lock}. Each default method is the
 * rule that two of the three kinds share. Call it only on the thread that uses {@link WorkerCoordinator}.
 */
sealed interface AssignmentPolicy permits LeaderAssignmentPolicy, WhenHeldAssignmentPolicy, ShardAssignmentPolicy {

    static AssignmentPolicy of(WorkerCoordinator.LockKind kind, WorkerHost host, ShardBackOff backOff) {
        return switch (kind) {
            case LEADER -> new LeaderAssignmentPolicy(host);
            case WHEN_HELD -> new WhenHeldAssignmentPolicy();
            case SHARDS -> new ShardAssignmentPolicy(host, backOff);
        };
    }

    /** Whether the polling worker may be given a term that it does not have yet. */
    default boolean mayAssignNewTermToWorker(WorkerCoordinator workerCoordinator, PollRequest pollRequest) {
        return pollRequest.wantsNewTerm();
    }

    /** Whether the polling worker gets more validity for a term that is already assigned to it. */
    default boolean mayExtendValidity(
            WorkerCoordinator workerCoordinator, TermAssignment assignment, PollRequest pollRequest) {
        return true;
    }

    /**
     * Whether the polling worker may continue a term, with the same fencing token, after the validity of the term's
     * worker has run out. The coordinator does not consult this rule for a new worker that replaces a crashed one.
     */
    default boolean mayContinueTermAfterValidityEnded(
            WorkerCoordinator workerCoordinator, TermAssignment assignment, PollRequest pollRequest) {
        return false;
    }

    /** Called when a term has just entered the phase {@code EXPIRED}. */
    default void onExpired(WorkerCoordinator workerCoordinator, TermAssignment assignment) {}

    /**
     * Called when a worker that wants a term has polled, and was not given this expired one.
     *
     * @return the maximum delay until that worker's next poll, in nanoseconds; {@link TermAssignment#NEVER} for no limit
     */
    long onPollForExpiredTerm(WorkerCoordinator workerCoordinator, TermAssignment assignment);

    /** Whether a term is offered to other pods once this pod has no worker left. */
    default boolean offersWorkerlessTermsToOtherPods() {
        return true;
    }

    /** Offers a term without a worker to other pods. Called periodically, and only if {@link #offersWorkerlessTermsToOtherPods}. */
    void offerWorkerlessTermToOtherPods(WorkerCoordinator workerCoordinator, TermAssignment assignment);

    /** Whether this pod, which has no worker left, is still looking for a standby to take one of these terms. */
    default boolean isLookingForStandbyPod(Collection<TermAssignment> assignments) {
        return false;
    }

    /** Whether requests without a worker id stop extending a term's validity once the term's worker is overdue. */
    default boolean limitsValidityForAnonymousRequestsIfWorkerIsOverdue() {
        return true;
    }

    /** Whether a worker that resigns a term is assumed to want another one, until its next poll says otherwise. */
    default boolean assumesResigningWorkerWantsNewTerm() {
        return true;
    }

    /** Whether a responsive worker counts as available even if it has said that it wants no further term. */
    default boolean treatsWorkerWantingNoTermAsAvailable() {
        return false;
    }

    /** Whether worker crashes are counted, so that repeated ones are reported as a crash loop. */
    default boolean detectsCrashLoops() {
        return true;
    }

    /** Called for each worker crash that follows another one within ten minutes. */
    default void onCrashLoop() {}
}
