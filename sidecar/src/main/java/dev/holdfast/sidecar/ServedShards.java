package dev.holdfast.sidecar;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.redlock.election.Shards;
import dev.holdfast.sidecar.config.LockConfig;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A lock of mode Shards. */
record ServedShards(Shards shards) implements ServedLock {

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
