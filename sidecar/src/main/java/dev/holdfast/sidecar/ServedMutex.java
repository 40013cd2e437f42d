package dev.holdfast.sidecar;

import dev.holdfast.redlock.election.Election;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.mutex.Mutex;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A lock of mode Mutex. The keys of all such locks share one limit, so {@code Leases} stops and releases them. */
record ServedMutex(Mutex mutex) implements ServedLock {

    @Override
    public String name() {
        return mutex.lock();
    }

    @Override
    public List<Election> elections() {
        return List.of();
    }

    @Override
    public long resume() {
        return mutex.resume().stream().filter(CompletableFuture::join).count();
    }

    @Override
    public void change(LockConfig before, LockConfig now) {
        mutex.limitLeases(now.longestKeyLease());
        mutex.change(now.lock());
    }
}
