package dev.holdfast.sidecar;

import dev.holdfast.sidecar.kubernetes.ContainerRestarts;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.KeyLeaseRegistry;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.stream.Stream;

/**
 * Detects {@code autoRenew} keys whose caller died in a container restart. It releases a key if all containers have
 * restarted since the key's last use, and otherwise only counts it for a metric. Thread-safe, and never blocks.
 */
final class OrphanedKeys {
    /**
     * How long after a container restart no key is released. This gives an application that has persisted a lease id
     * time to use the key again.
     */
    private static final Duration POST_RESTART_GRACE_PERIOD = Duration.ofSeconds(10);

    private final KeyLeaseRegistry keyLeaseRegistry;
    private final Clock wallClock;
    private volatile ContainerRestarts containerRestarts = ContainerRestarts.NONE;

    OrphanedKeys(KeyLeaseRegistry keyLeaseRegistry, Clock wallClock) {
        this.keyLeaseRegistry = keyLeaseRegistry;
        this.wallClock = wallClock;
    }

    void onContainerRestarts(ContainerRestarts updated) {
        containerRestarts = updated;
        if (!updated.hasAnyRestartedSince(wallClock.instant().minus(POST_RESTART_GRACE_PERIOD))) {
            autoRenewKeysUnusedSinceContainerRestart()
                    .filter(key -> updated.haveAllRestartedSince(lastUsedAt(key)))
                    .forEach(KeyLease::releaseAsAbandoned);
        }
    }

    /**
     * Counts the keys of a lock that have not been used since a container restarted. They are still held, because
     * another container may rely on them.
     */
    long countPossiblyOrphanedKeys(String lock) {
        return autoRenewKeysUnusedSinceContainerRestart()
                .filter(key -> key.lock().equals(lock))
                .count();
    }

    private Stream<KeyLease> autoRenewKeysUnusedSinceContainerRestart() {
        return keyLeaseRegistry.heldLeases().stream()
                .filter(key -> key.autoRenew() && key.caller().kind() != Caller.Kind.STREAM)
                .filter(key -> containerRestarts.hasAnyRestartedSince(lastUsedAt(key)));
    }

    private Instant lastUsedAt(KeyLease key) {
        return wallClock.instant().minus(key.timeSinceLastUse());
    }
}
