package dev.holdfast.sidecar;

import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.config.LockConfig;
import dev.holdfast.sidecar.mutex.Mutex;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A Mutex lock that this sidecar serves. It does not stop or release its own keys: {@code KeyLeaseRegistry} does that for all
 * Mutex locks, because their keys share one limit.
 */
record ServedMutex(Mutex mutex) implements ServedLock {

    @Override
    public String name() {
        return mutex.lockName();
    }

    @Override
    public List<InternalElection> elections() {
        return List.of();
    }

    @Override
    public long resumeSavedLeases() {
        return mutex.resume().stream().filter(CompletableFuture::join).count();
    }

    @Override
    public void applyConfigChange(LockConfig before, LockConfig updated) {
        mutex.setMaxLeaseDuration(updated.maxKeyLeaseDuration());
        mutex.applySettings(updated.lock());
    }
}
