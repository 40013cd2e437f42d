package dev.holdfast.sidecar.workers;

import dev.holdfast.sidecar.workers.Workers.Poll;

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
    public boolean acceptsNewTerm(Workers workers, Poll poll) {
        return poll.wantsMore() || !workers.isWantedByOthers(poll.worker());
    }

    /**
     * Refuses more validity if the worker has not started this shard while a round of an earlier term hangs, and another
     * pod would take the shard. The shard may have arrived while no other pod accepted any. Without more validity, it
     * moves like the shard of an unresponsive worker.
     */
    @Override
    public boolean mayExtendValidity(Workers workers, Assignment assignment, Poll poll) {
        boolean isBlockedByHungRound = workers.hasHungRound(poll.worker())
                && !Workers.isNamed(assignment, poll)
                && host.now() - assignment.assignedAt > Workers.GRACE
                && host.hasOtherMember(true);
        return !isBlockedByHungRound;
    }

    @Override
    public void onExpired(Workers workers, Assignment assignment) {
        workers.end(assignment);
    }

    /** Does nothing, because {@link #onExpired} ends an expired term before any poll can see it. */
    @Override
    public long onPollForExpiredTerm(Workers workers, Assignment assignment) {
        return Assignment.NEVER;
    }

    /** Leaves the roster if another pod is in it, which hands over all shards. */
    @Override
    public void offerIdleTerm(Workers workers, Assignment assignment) {
        if (!assignment.term.isHandingOver() && backOff.leave()) {
            assignment.phase = Assignment.Phase.ENDED;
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
