package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.operator.nodeset.clusters.SharedLock.ActiveLease;
import dev.holdfast.operator.nodeset.clusters.SharedLock.LockContenders;
import dev.holdfast.redlock.internal.admin.LockSnapshot;
import dev.holdfast.redlock.internal.admin.LockSnapshot.ObservedLease;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Combines successive reads of one multi-cluster lock to find what a single read cannot show: whether the lease is
 * still being renewed, and which pods are candidates. Not thread-safe.
 */
final class LockObservations {

    /**
     * How long a pod still counts as a candidate after it was last seen. A pod briefly leaves the wait queue after a
     * hand-over.
     */
    private static final Duration CANDIDATE_RETENTION_AFTER_LAST_SEEN = Duration.ofSeconds(5);

    private final Map<String, Long> lastSeenNanosByPod = new HashMap<>();
    private Optional<ObservedLease> lastLease = Optional.empty();
    private long leaseChangedAtNanos;
    private Set<String> pausingClusters = Set.of();

    /**
     * Records a read of the lock, and returns its active lease and its candidates.
     *
     * @param nowNanos the time of a monotonic clock, in nanoseconds
     */
    LockContenders observe(LockSnapshot census, long nowNanos) {
        if (!census.lease().equals(lastLease)) {
            lastLease = census.lease();
            leaseChangedAtNanos = nowNanos;
        }
        // Ignore a lease that has not changed for its whole duration. The entry of a vanished holder stays in Redis
        // until another pod takes over the lock.
        Optional<ActiveLease> renewed = lastLease
                .filter(it -> nowNanos - leaseChangedAtNanos <= it.length().toNanos())
                .map(it -> new ActiveLease(it.holder().pod(), it.holder().token()));
        renewed.ifPresent(it -> lastSeenNanosByPod.put(it.holder(), nowNanos));
        census.waiters().forEach(waiter -> lastSeenNanosByPod.put(waiter, nowNanos));
        lastSeenNanosByPod.values().removeIf(seen -> nowNanos - seen > CANDIDATE_RETENTION_AFTER_LAST_SEEN.toNanos());
        pausingClusters = census.pausing();
        return new LockContenders(renewed, Set.copyOf(lastSeenNanosByPod.keySet()));
    }

    /** The clusters that were pausing the lock at the last read. */
    Set<String> pausingClusters() {
        return pausingClusters;
    }
}
