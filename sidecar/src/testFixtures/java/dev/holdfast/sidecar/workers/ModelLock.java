package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.internal.election.ActiveTerm;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * A model of the lock and the sidecar as {@link WorkerCoordinator} sees them, with a clock that the test advances. Times are in
 * milliseconds.
 */
final class ModelLock implements WorkerHost {

    final long lease;
    final long lockDelay;
    final List<ModelTerm> held = new ArrayList<>();
    final ModelRoster roster = new ModelRoster(this);
    long millis;
    boolean hasStandby;
    boolean standbyTakesShards = true;
    int standbyChecks;
    int wakeUps;
    WorkerReport.Status status = WorkerReport.Status.NO_WORKER_HISTORY;
    WorkerReport.History history = WorkerReport.History.NONE;
    WorkerReport.Demand demand = WorkerReport.Demand.NONE;
    boolean isCrashLooping;
    boolean isSupervised = true;
    Consumer<ModelTerm> onGivenUp = _ -> {};
    Consumer<ModelTerm> onValidityRevoked = _ -> {};

    private final List<Runnable> replies = new ArrayList<>();
    private long updateAt;
    private long tokens;

    ModelLock(long lease, long lockDelay) {
        this.lease = lease;
        this.lockDelay = lockDelay;
    }

    ModelTerm acquire(int shard) {
        held.add(new ModelTerm(this, shard, ++tokens));
        onChange();
        return held.getLast();
    }

    void release(ModelTerm term) {
        term.isOver = true;
        held.remove(term);
        onChange();
    }

    /** An election has an event. */
    void onChange() {
        updateAt = millis;
    }

    /** The next process knows nothing of the requests of this one. */
    void restart() {
        replies.clear();
        roster.restart();
        isCrashLooping = false;
        onChange();
    }

    /** Runs what is due on the event loop. */
    void runDueTasks(WorkerCoordinator workerCoordinator) {
        List<Runnable> due = List.copyOf(replies);
        replies.clear();
        due.forEach(Runnable::run);
        if (updateAt <= millis) {
            updateAt = Long.MAX_VALUE;
            workerCoordinator.update();
        }
    }

    @Override
    public long now() {
        return millis * 1_000_000;
    }

    @Override
    public List<ActiveTerm> heldTerms() {
        return List.copyOf(held);
    }

    @Override
    public Duration leaseDuration() {
        return Duration.ofMillis(lease);
    }

    @Override
    public Duration lockDelay() {
        return Duration.ofMillis(lockDelay);
    }

    @Override
    public void scheduleUpdateWithin(long nanos) {
        updateAt = Math.min(updateAt, millis + Math.ceilDiv(nanos, 1_000_000));
    }

    @Override
    public void notifyWorkersToPoll() {
        wakeUps++;
    }

    @Override
    public void checkForStandbyPod(Consumer<Boolean> result) {
        standbyChecks++;
        replies.add(() -> result.accept(hasStandby));
    }

    @Override
    public boolean hasOtherPodInShardRoster(boolean thatTakes) {
        return hasStandby && (standbyTakesShards || !thatTakes);
    }

    @Override
    public boolean hasOtherHealthyPodInShardRoster(Duration minAge) {
        return hasOtherPodInShardRoster(true);
    }

    @Override
    public void reportFailingToOtherPods(boolean isFailing) {
        // The model of the other pods reads no roster.
    }

    @Override
    public void leaveShardRosterFor(Duration time) {
        roster.resign(time.toMillis());
    }

    @Override
    public void onLastOneShotWorkerExited() {
        isSupervised = false;
    }

    @Override
    public void onReport(WorkerReport report) {
        status = report.status();
        history = report.history();
        demand = report.demand();
        isCrashLooping = report.isCrashLooping();
        if (report.areAllWorkersGone() && !roster.hasResigned()) {
            roster.resign(0);
        }
    }
}
