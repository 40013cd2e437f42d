package dev.holdfast.operator.nodeset.clusters;

import dev.holdfast.operator.nodeset.clusters.SharedLock.Contest;
import dev.holdfast.operator.nodeset.clusters.SharedLock.Renewed;
import dev.holdfast.redlock.redis.LockCensus;
import dev.holdfast.redlock.redis.LockCensus.ShownLease;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Combines successive reads of one multi-cluster lock to find what a single read cannot show: whether the lease is
 * still being renewed, and which pods are candidates. Not thread-safe.
 */
final class LockSightings {

    /**
     * How long a pod still counts as a candidate after it was last seen. A pod briefly leaves the wait queue after a
     * hand-over.
     */
    private static final Duration ABSENCE = Duration.ofSeconds(5);

    private final Map<String, Long> lastSeen = new HashMap<>();
    private Optional<ShownLease> lease = Optional.empty();
    private long unchangedSince;
    private Set<String> pausing = Set.of();

    /**
     * Records a read of the lock, and returns its active lease and its candidates.
     *
     * @param now the time of a monotonic clock, in nanoseconds
     */
    Contest add(LockCensus census, long now) {
        if (!census.lease().equals(lease)) {
            lease = census.lease();
            unchangedSince = now;
        }
        // Ignore a lease that has not changed for its whole duration. The entry of a vanished holder stays in Redis
        // until another pod takes over the lock.
        Optional<Renewed> renewed = lease.filter(
                        it -> now - unchangedSince <= it.length().toNanos())
                .map(it -> new Renewed(it.holder().pod(), it.holder().token()));
        renewed.ifPresent(it -> lastSeen.put(it.holder(), now));
        census.waiters().forEach(waiter -> lastSeen.put(waiter, now));
        lastSeen.values().removeIf(seen -> now - seen > ABSENCE.toNanos());
        pausing = census.pausing();
        return new Contest(renewed, Set.copyOf(lastSeen.keySet()));
    }

    /** The clusters that were pausing the lock at the last read. */
    Set<String> pausing() {
        return pausing;
    }
}
