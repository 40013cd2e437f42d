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

/** What successive readings of one lock show, and a single one does not. Not thread-safe. */
final class LockSightings {

    /** A pod leaves the queue for a moment after it has handed over. */
    private static final Duration ABSENCE = Duration.ofSeconds(5);

    private final Map<String, Long> lastSeen = new HashMap<>();
    private Optional<ShownLease> lease = Optional.empty();
    private long unchangedSince;
    private Set<String> pausing = Set.of();

    /** @param now of a monotonic clock, in nanoseconds */
    Contest add(LockCensus census, long now) {
        if (!census.lease().equals(lease)) {
            lease = census.lease();
            unchangedSince = now;
        }
        // The entry of a holder that has vanished stays until another pod takes the lock over.
        Optional<Renewed> renewed = lease.filter(
                        it -> now - unchangedSince <= it.length().toNanos())
                .map(it -> new Renewed(it.holder().pod(), it.holder().token()));
        renewed.ifPresent(it -> lastSeen.put(it.holder(), now));
        census.waiters().forEach(waiter -> lastSeen.put(waiter, now));
        lastSeen.values().removeIf(seen -> now - seen > ABSENCE.toNanos());
        pausing = census.pausing();
        return new Contest(renewed, Set.copyOf(lastSeen.keySet()));
    }

    /** The clusters that paused the lock in the last reading. */
    Set<String> pausing() {
        return pausing;
    }
}
