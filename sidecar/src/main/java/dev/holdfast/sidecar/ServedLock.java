package dev.holdfast.sidecar;

import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.config.LockConfig;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The lifecycle of one lock that this sidecar serves, in any mode. The methods are listed in lifecycle order. */
sealed interface ServedLock permits ServedLeader, ServedMutex, ServedShards {

    String name();

    /** The lock's elections: one for a Leader lock, one per shard for a Shards lock, and none for a Mutex lock. */
    List<InternalElection> elections();

    /**
     * Resumes the leases that the previous sidecar process saved, and returns their count. It does not wait for Redis.
     */
    long resumeSavedLeases();

    /** Starts campaigning. Called after the API has started listening. */
    default void start() {}

    /**
     * Applies changed settings.
     *
     * @throws IllegalArgumentException if the settings cannot be used
     */
    void applyConfigChange(LockConfig before, LockConfig updated);

    /** Stops acquiring shards, because this process is about to exit. */
    default void stopAcquiring() {}

    /**
     * Removes this pod from the shard roster, the list in Redis of the pods that share the lock's shards. Call it
     * before the {@link #elections} stop, so that the next owner of each shard is known when the shard is released.
     *
     * @return a future that completes when the roster is updated, or at once if the lock has no roster
     */
    default CompletableFuture<Void> leaveShardRoster() {
        return CompletableFuture.completedFuture(null);
    }

    /** Releases the lock immediately, because the application has exited. Blocks for at most two seconds. */
    default void release() {
        elections().forEach(InternalElection::close);
    }
}
