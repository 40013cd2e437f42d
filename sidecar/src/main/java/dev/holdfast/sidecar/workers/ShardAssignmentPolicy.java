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

    /**
     * Assigns a new shard to a worker that wants one. If no worker wants one, any worker gets it, because some worker
     * must either process or release the shard.
     */
    @Override
    public boolean mayAssignNewTermToWorker(WorkerCoordinator workerCoordinator, PollRequest pollRequest) {
        return pollRequest.wantsNewTerm() || !workerCoordinator.isTermWantedByOtherWorker(pollRequest.workerId());
    }

    /**
     * Returns false for a shard whose worker is too stuck to start on it, so that the shard expires and moves to
     * another pod. That requires all of the following:
     *
     * <ul>
     *   <li>The worker is stuck in the work of an earlier term, which has ended.
     *   <li>The worker has not started on this shard within
     *       {@link WorkerCoordinator#WORKER_RESPONSE_GRACE_PERIOD_NANOS}.
     *   <li>Another pod accepts shards.
     * </ul>
     *
     * <p>A pod with a stuck worker normally declines new shards. It may have accepted this one while no other pod
     * accepted any.
     */
    @Override
    public boolean mayExtendValidity(
            WorkerCoordinator workerCoordinator, TermAssignment assignment, PollRequest pollRequest) {
        boolean isBlockedByHungRound = workerCoordinator.isStuckOnEndedTerm(pollRequest.workerId())
                && !WorkerCoordinator.isFencingTokenListedInPoll(assignment, pollRequest)
                && host.now() - assignment.assignedAtNanos > WorkerCoordinator.WORKER_RESPONSE_GRACE_PERIOD_NANOS
                && host.hasOtherPodInShardRoster(true);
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

    /**
     * Hands over all shards by leaving the shard roster, the list in Redis of the pods that share them. Does nothing if
     * no other pod is in the roster.
     */
    @Override
    public void offerWorkerlessTermToOtherPods(WorkerCoordinator workerCoordinator, TermAssignment assignment) {
        if (!assignment.term.isHandingOver() && backOff.tryLeaveRoster()) {
            assignment.phase = TermAssignment.Phase.ENDED;
        }
    }

    @Override
    public boolean assumesResigningWorkerWantsNewTerm() {
        return false;
    }

    @Override
    public boolean treatsWorkerWantingNoTermAsAvailable() {
        return true;
    }

    @Override
    public void onCrashLoop() {
        backOff.onCrashLoop();
    }
}
