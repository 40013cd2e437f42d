package dev.holdfast.operator.lock.status;

import dev.holdfast.crds.DistributedLock;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongSupplier;

/**
 * Measures how long each lock's {@link Outage} has lasted. The pods' conditions do not show that, because a change of
 * their message has no timestamp, and an outage may span several holders. Thread-safe.
 */
public final class OutageTimers {

    /**
     * A timer that has not been read for this long is discarded. It belongs to a deleted lock, because existing locks
     * are reconciled more often.
     */
    private static final Duration IDLE_TIMER_TTL = Duration.ofMinutes(10);

    private record Timer(long startedAtNanos, long lastUsedNanos) {}

    private final LongSupplier nanoClock;
    private final Map<String, Timer> timersByLockUid = new HashMap<>();

    public OutageTimers(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
    }

    /**
     * Returns the remaining grace period of the outage. Empty if there is no outage, or if it should be reported now.
     */
    public synchronized Optional<Duration> remainingGracePeriod(DistributedLock lock, Optional<Outage> outage) {
        String uid = lock.getMetadata().getUid();
        Timer before = timersByLockUid.remove(uid);
        if (outage.isEmpty()) {
            return Optional.empty();
        }
        long now = nanoClock.getAsLong();
        long startedAtNanos = before == null ? now : before.startedAtNanos;
        timersByLockUid.values().removeIf(timer -> now - timer.lastUsedNanos > IDLE_TIMER_TTL.toNanos());
        timersByLockUid.put(uid, new Timer(startedAtNanos, now));
        // An outage that the status already shows stays reported, even if its cause or the operator's leader changes.
        return DegradedCondition.statusHasAnyReason(lock, Outage.DEGRADED_REASONS)
                ? Optional.empty()
                : Optional.of(outage.get().gracePeriod().minusNanos(now - startedAtNanos))
                        .filter(Duration::isPositive);
    }
}
