package dev.holdfast.sidecar;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.config.LockConfig;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** One lock of this pod, in any mode, from the start of the process to its end. The methods are in that order. */
sealed interface ServedLock permits ServedLeader, ServedMutex, ServedShards {

    String name();

    /** One for a leader, one for each shard, and none for keys. */
    List<Election> elections();

    /** Resumes the leases of the last process, and returns their number. It waits for no node. */
    long resume();

    /** Begins to campaign. The API listens by then. */
    default void start() {}

    /**
     * Applies changed settings.
     *
     * @throws IllegalArgumentException if the settings cannot be used
     */
    void change(LockConfig before, LockConfig now);

    /** This process ends soon, so it takes no more shards. */
    default void takeNoMore() {}

    /**
     * Tells the other pods that this one takes no part any more. Call it before the {@link #elections} stop, so that each
     * shard has its standby's name when it is released.
     *
     * @return completes when the roster says so, or at once in a mode without one
     */
    default CompletableFuture<Void> leave() {
        return CompletableFuture.completedFuture(null);
    }

    /** Releases at once, because the application has ended. Blocks for two seconds at most. */
    default void release() {
        elections().forEach(Election::close);
    }
}
