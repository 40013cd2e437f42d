package dev.holdfast.sidecar;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.config.LockConfig;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;

/**
 * A Shards lock that this sidecar serves.
 *
 * @param onNextShards confirms to the operator that this pod is ready for the shard count {@link LockConfig#nextShards}
 */
record ServedShards(Shards shards, IntConsumer onNextShards) implements ServedLock {

    @Override
    public String name() {
        return shards.lock();
    }

    @Override
    public List<Election> elections() {
        return shards.elections();
    }

    @Override
    public long resume() {
        return elections().stream()
                .map(Election::resume)
                .filter(CompletableFuture::join)
                .count();
    }

    @Override
    public void start() {
        shards.start();
    }

    @Override
    public void change(LockConfig before, LockConfig now) {
        if (!now.lock().equals(before.lock())) {
            shards.change(now.lock());
        }
        shards.setHandOverTimeout(now.handOverTimeout());
        shards.expectResize(now.nextShards() > 0);
        // Resize before lifting a pause. Otherwise the pod would briefly rejoin with the old shard count.
        shards.resize(now.shards());
        shards.suspend(now.suspend());
        onNextShards.accept(now.nextShards());
    }

    @Override
    public void takeNoMore() {
        shards.takeNoMore();
    }

    @Override
    public CompletableFuture<Void> leave() {
        return shards.stop();
    }

    @Override
    public void release() {
        shards.close();
    }
}
