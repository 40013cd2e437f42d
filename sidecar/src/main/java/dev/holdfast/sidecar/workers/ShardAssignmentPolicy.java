package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.WorkerCoordinator.PollRequest;

/**
 * The rules for a Shards lock, where each term is one shard and a worker may have many. A shard whose worker has expired
 * is handed over at once. Shards have no priorities, so {@link ShardBackOff} keeps them away from a pod that cannot work.
 */
final class ShardAssignmentPolicy implements AssignmentPolicy {

    private final WorkerHost host;
    private final ShardBackOff backOff;

    ShardAssignmentPolicy(WorkerHost host, ShardBackOff backOff) {
        this.host = host;
        this.backOff = backOff;
    }

    /** A shard that no worker wants must still be assigned to one, which then works on it or releases it. */
    @Override
    public boolean acceptsNewTerm(WorkerCoordinator workerCoordinator, PollRequest pollRequest) {
        return pollRequest.wantsNewTerm() || !workerCoordinator.isTermWantedByOtherWorker(pollRequest.workerId());
    }

    /**
     * Refuses more validity if the worker has not started this shard while a round of an earlier term hangs, and another
     * pod would take the shard. The shard may have arrived while no other pod accepted any. Without more validity, it
     * moves like the shard of an unresponsive worker.
     */
    @Override
    public boolean mayExtendValidity(
            WorkerCoordinator workerCoordinator, TermAssignment assignment, PollRequest pollRequest) {
        boolean isBlockedByHungRound = workerCoordinator.hasHungRound(pollRequest.workerId())
                && !WorkerCoordinator.isListedInPoll(assignment, pollRequest)
                && host.now() - assignment.assignedAtNanos > WorkerCoordinator.WORKER_GRACE_PERIOD_NANOS
                && host.hasOtherRosterMember(true);
        return !isBlockedByHungRound;
    }

    @Override
    public void onExpired(WorkerCoordinator workerCoordinator, TermAssignment assignment) {
        workerCoordinator.handOverTerm(assignment);
    }

    /** Does nothing, because {@link #onExpired} ends an expired term before any poll can see it. */
    @Override
    public long onPollForExpiredTerm(WorkerCoordinator workerCoordinator, TermAssignment assignment) {
        return TermAssignment.NEVER;
    }

    /** Leaves the roster if another pod is in it, which hands over all shards. */
    @Override
    public void offerIdleTerm(WorkerCoordinator workerCoordinator, TermAssignment assignment) {
        if (!assignment.term.isHandingOver() && backOff.tryLeaveRoster()) {
            assignment.phase = TermAssignment.Phase.ENDED;
        }
    }

    @Override
    public boolean wantsNewTermAfterResigning() {
        return false;
    }

    @Override
    public boolean countsWorkersThatWantNoTerm() {
        return true;
    }

    @Override
    public void onCrashLoop() {
        backOff.onCrashLoop();
    }
}
