package dev.holdfast.sidecar.workers;

import dev.holdfast.redlock.internal.election.ActiveTerm;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;

/**
 * The interface through which {@link WorkerCoordinator} uses its lock, the clock and the rest of the sidecar. No method may call
 * back into {@link WorkerCoordinator} before it returns.
 */
public interface WorkerHost {
    /** A monotonic clock in nanoseconds, which is never negative. */
    long now();

    /** The terms that this pod holds now: at most one for a Leader lock, and one for each owned shard. */
    List<ActiveTerm> heldTerms();

    Duration leaseDuration();

    Duration lockDelay();

    /** Calls {@link WorkerCoordinator#update} after this many nanoseconds at the latest. */
    void scheduleUpdateWithin(long nanos);

    /** Tells all connected workers to poll. */
    void notifyWorkersToPoll();

    /** Checks asynchronously whether another pod that is able to work is waiting for the lock. */
    void checkForStandbyPod(Consumer<Boolean> result);

    /**
     * Whether another pod is in the shard roster, the list in Redis of the pods that share the lock's shards. Only for
     * a Shards lock.
     *
     * @param mustAcceptShards whether to count only pods that accept more shards
     */
    boolean hasOtherPodInShardRoster(boolean mustAcceptShards);

    /**
     * Whether another pod accepts more shards and does not {@linkplain #reportFailingToOtherPods report that it is failing}. Only
     * for a Shards lock.
     *
     * @param minAge how long a pod must have been in the roster to count
     */
    boolean hasOtherHealthyPodInShardRoster(Duration minAge);

    /** Reports to the other pods whether most of this pod's shards have recently failed. Only for a Shards lock. */
    void reportFailingToOtherPods(boolean isFailing);

    /**
     * Hands over all shards, and removes this pod from the list of pods that share them. Only for a Shards lock.
     *
     * @param time how long the pod must not rejoin, even if its application asks for shards. It replaces the time of
     *     any earlier call, so zero lets the pod rejoin at the application's next poll
     */
    void leaveShardRosterFor(Duration time);

    /**
     * Called when the last {@code holdfast-run --once} has exited, so that the election stops treating the application
     * as supervised by holdfast-run. May be called repeatedly.
     */
    void onLastOneShotWorkerExited();

    void onReport(WorkerReport report);
}
