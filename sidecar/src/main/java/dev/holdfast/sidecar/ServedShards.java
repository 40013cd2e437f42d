package dev.holdfast.sidecar;

import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Shards;
import dev.holdfast.sidecar.config.LockConfig;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;

/**
 * A Shards lock that this sidecar serves.
 *
 * @param confirmResize confirms to the operator that this pod is ready for the new shard count, {@link LockConfig#pendingShardCount}
 */
record ServedShards(Shards shards, IntConsumer confirmResize) implements ServedLock {

    @Override
    public String name() {
        return shards.lock();
    }

    @Override
    public List<InternalElection> elections() {
        return shards.elections();
    }

    @Override
    public long resumeSavedLeases() {
        return elections().stream()
                .map(InternalElection::resume)
                .filter(CompletableFuture::join)
                .count();
    }

    @Override
    public void start() {
        shards.start();
    }

    @Override
    public void applyConfigChange(LockConfig before, LockConfig updated) {
        if (!updated.lock().equals(before.lock())) {
            shards.change(updated.lock());
        }
        shards.setHandOverTimeout(updated.handOverTimeout());
        // Resize before unpausing the lock. Otherwise the pod would briefly compete for shards with the old shard
        // count.
        shards.resize(updated.shardCount());
        shards.suspend(updated.suspend());
        confirmResize.accept(updated.pendingShardCount());
    }

    @Override
    public void stopAcquiring() {
        shards.takeNoMore();
    }

    @Override
    public CompletableFuture<Void> leaveShardRoster() {
        return shards.stop();
    }

    @Override
    public void release() {
        shards.close();
    }
}
