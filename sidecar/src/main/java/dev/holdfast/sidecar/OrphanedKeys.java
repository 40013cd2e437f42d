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
 * Detects Mutex keys that the sidecar keeps renewing ({@code autoRenew}) although the process that acquired them may
 * have died in a container restart. Thread-safe, and never blocks.
 *
 * <p>Such a key is released if all containers have restarted since its last use. If only some have, its holder may
 * still be alive, so the key is only counted for a metric. A pinned key is released as soon as all containers have
 * restarted since its acquisition, unless it is a Dapr-style caller's, whose owner name outlives a process.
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
        keyLeaseRegistry.heldLeases().stream()
                .filter(key -> key.isPinned() && key.caller().kind() != Caller.Kind.OWNER)
                .filter(key -> updated.isEveryContainerNewerThan(key.acquiredAt()))
                .forEach(KeyLease::releaseAsAbandoned);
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
