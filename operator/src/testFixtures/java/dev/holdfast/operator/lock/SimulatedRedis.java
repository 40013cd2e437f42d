package dev.holdfast.operator.lock;

import dev.holdfast.operator.nodeset.redis.LockEntriesSnapshot;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The simulated state of one lock on a quorum of Redis nodes: its leases, and the marks of unreachable pods. A lease
 * has no TTL, so the lease of a crashed holder remains.
 */
final class SimulatedRedis implements LockEntriesSnapshot.LockSlots {

    /** @param renewedAt in seconds */
    record Entry(String pod, long token, int renewedAt) {}

    final Map<Integer, Entry> slots = new TreeMap<>();

    /** The pod that a hand-over has named, by slot. */
    final Map<Integer, String> successors = new HashMap<>();

    private final Timeline time;
    private final Map<String, Long> markedUntil = new HashMap<>();
    private long lastToken;

    SimulatedRedis(Timeline time) {
        this.time = time;
    }

    long acquire(int slot, String pod) {
        successors.remove(slot);
        slots.put(slot, new Entry(pod, ++lastToken, time.second()));
        return lastToken;
    }

    /** As in {@code unreachable.lua}, a TTL of zero removes the mark. */
    void mark(String pod, Duration ttl) {
        if (isMarked(pod) != ttl.isPositive()) {
            time.logEvent("the operator " + (ttl.isPositive() ? "marks " : "unmarks ") + pod);
        }
        markedUntil.put(pod, time.second() + ttl.toSeconds());
    }

    boolean isMarked(String pod) {
        return markedUntil.getOrDefault(pod, 0L) > time.second();
    }

    @Override
    public boolean hasTermEnded(int slot, String pod, long token) {
        Entry entry = slots.get(slot);
        return entry == null || entry.token > token;
    }

    @Override
    public Optional<LockEntriesSnapshot.StoredLease> lease(int slot) {
        return Optional.ofNullable(slots.get(slot))
                .map(it -> new LockEntriesSnapshot.StoredLease(it.pod, it.renewedAt));
    }
}
