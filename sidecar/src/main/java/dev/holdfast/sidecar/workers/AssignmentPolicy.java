package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.WorkerCoordinator.PollRequest;
import java.util.Collection;

/**
 * The rules for assigning a lock's terms to workers that differ between the
 * {@linkplain WorkerCoordinator.LockKind kinds of lock}. Each default method implements the rule that two of the three
 * kinds share, and the third kind overrides it. Use a policy only on the thread that uses its
 * {@link WorkerCoordinator}.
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
     * Whether the polling worker may continue a term, with the same fencing token, after the worker to which the term
     * is assigned has failed to poll before its validity ended. The polling worker may be that same worker or another
     * one. A new worker that replaces a crashed one does not need this permission.
     */
    default boolean mayContinueTermAfterValidityEnded(
            WorkerCoordinator workerCoordinator, TermAssignment assignment, PollRequest pollRequest) {
        return false;
    }

    /** Whether the replacement of a crashed worker continues its term, instead of getting a new one. */
    default boolean continuesTermAfterCrash() {
        return false;
    }

    /** Called when a term has just entered the phase {@code EXPIRED}. */
    default void onExpired(WorkerCoordinator workerCoordinator, TermAssignment assignment) {}

    /**
     * Called when a worker that wants a term has polled, but was not given the term of {@code assignment}, which is in
     * the phase {@code EXPIRED} because it has lost its previous worker.
     *
     * @return the maximum delay until the polling worker's next poll, in nanoseconds; {@link TermAssignment#NEVER} for
     *     no limit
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

    /**
     * Whether requests without a worker id stop extending a term's validity once the term's worker is late with its
     * poll. Otherwise such requests, for example health checks, could keep the lock on behalf of a frozen worker.
     */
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
