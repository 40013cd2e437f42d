package dev.holdfast.operator.lock;

import dev.holdfast.crds.DistributedLock;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Measures how long each lock's {@link Outage} has lasted. The pods' conditions cannot say that, because a new message
 * has no time, and an outage may outlast several holders. Thread-safe.
 */
final class OutageTimers {

    /** Each lock is reconciled more often, so the timer is that of a deleted lock. */
    private static final Duration ABANDONED = Duration.ofMinutes(10);

    private record Timer(long started, long read) {}

    private final LongSupplier nanoClock;
    private final Map<String, Timer> byUid = new HashMap<>();

    OutageTimers(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /** Returns the rest of the outage's grace period. It is empty if there is no outage, or if its report is due. */
    synchronized Optional<Duration> remainingGrace(DistributedLock lock, Optional<Outage> outage) {
        String uid = lock.getMetadata().getUid();
        Timer before = byUid.remove(uid);
        if (outage.isEmpty()) {
            return Optional.empty();
        }
        long now = nanoClock.getAsLong();
        long started = before == null ? now : before.started;
        byUid.values().removeIf(timer -> now - timer.read > ABANDONED.toNanos());
        byUid.put(uid, new Timer(started, now));
        // Neither a new leader of the operator nor another cause takes a report back.
        return DegradedCondition.isShown(lock, Outage.REASONS)
                ? Optional.empty()
                : Optional.of(outage.get().grace().minusNanos(now - started)).filter(Duration::isPositive);
    }
}
