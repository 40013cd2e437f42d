package dev.holdfast.sidecar;

import dev.holdfast.sidecar.kubernetes.Restarts;
import dev.holdfast.sidecar.mutex.Caller;
import dev.holdfast.sidecar.mutex.KeyLease;
import dev.holdfast.sidecar.mutex.Leases;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.stream.Stream;

/**
 * Detects {@code autoRenew} keys whose caller died in a container restart. It releases a key if all containers have
 * restarted since the key's last use, and otherwise only counts it for a metric. Thread-safe, and never blocks.
 */
final class OrphanedKeys {
    /** How long a restarted application has to use a lease id that it saved, before the key is released. */
    private static final Duration TIME_TO_RECLAIM = Duration.ofSeconds(10);

    private final Leases leases;
    private final Clock wallClock;
    private volatile Restarts restarts = Restarts.NONE;

    OrphanedKeys(Leases leases, Clock wallClock) {
        this.leases = leases;
        this.wallClock = wallClock;
    }

    void onRestarts(Restarts now) {
        restarts = now;
        if (!now.hasAnyRestartedSince(wallClock.instant().minus(TIME_TO_RECLAIM))) {
            suspects().filter(key -> now.haveAllRestartedSince(lastUse(key))).forEach(KeyLease::abandon);
        }
    }

    /**
     * Counts the keys of a lock that have not been used since a container restarted. They are still held, because
     * another container may rely on them.
     */
    long count(String lock) {
        return suspects().filter(key -> key.lock().equals(lock)).count();
    }

    private Stream<KeyLease> suspects() {
        return leases.held().stream()
                .filter(key -> key.autoRenew() && key.caller().kind() != Caller.Kind.STREAM)
                .filter(key -> restarts.hasAnyRestartedSince(lastUse(key)));
    }

    private Instant lastUse(KeyLease key) {
        return wallClock.instant().minus(key.idleFor());
    }
}
