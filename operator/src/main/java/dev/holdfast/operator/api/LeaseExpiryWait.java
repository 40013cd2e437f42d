package dev.holdfast.operator.api;

import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Timers that tell when leases in Redis have certainly expired, one for each key that the caller chooses. A timer
 * starts once no holder can renew its lease any more, and runs for slightly longer than the longest lease. No method
 * blocks. The timers exist only in memory, so they start from zero when another replica of the operator takes over.
 * Thread-safe for different keys.
 */
public final class LeaseExpiryWait {

    /** Factor by which a wait exceeds the lease, because clocks may drift by up to 5 %. */
    private static final double CLOCK_DRIFT_FACTOR = 1.06;

    /**
     * A wait that is not checked for this long is evicted, because its resource was probably deleted. If the resource
     * still exists, its wait merely restarts.
     */
    private static final Duration IDLE_ENTRY_TTL = Duration.ofHours(1);

    private final LongSupplier nanoClock;
    private final LongSupplier cacheOutageCount;
    private final Map<String, Wait> waitsByKey = new ConcurrentHashMap<>();

    /**
     * The state of one wait. Times are monotonic nanoseconds.
     *
     * @param startedAtNanos when the last holder was gone; empty while a holder may still exist
     */
    private record Wait(OptionalLong startedAtNanos, long lastCheckedNanos, long cacheOutageCount) {}

    /** @param nanoClock monotonic, in nanoseconds */
    public LeaseExpiryWait(LongSupplier nanoClock) {
        this(nanoClock, () -> 0);
    }

    /**
     * Creates an instance whose timers restart whenever an informer cache has been stale.
     *
     * @param cacheOutageCount counts the outages of the cache that shows the holders. A holder may have come and gone unseen
     *     during one
     */
    public LeaseExpiryWait(LongSupplier nanoClock, LongSupplier cacheOutageCount) {
        this.nanoClock = nanoClock;
        this.cacheOutageCount = cacheOutageCount;
    }

    /** Resets the wait, because a holder may still renew its lease. It starts again at the next {@link #hasElapsed}. */
    public void reset(String key) {
        waitsByKey.put(key, new Wait(OptionalLong.empty(), nanoClock.getAsLong(), cacheOutageCount.getAsLong()));
    }

    /**
     * Whether all leases have expired. Call it only while no holder can renew a lease. The first call starts the wait,
     * and once the result is true it stays true until the wait is removed or reset, or the cache has an outage.
     */
    public boolean hasElapsed(String key, Duration maxLeaseDuration) {
        long now = nanoClock.getAsLong();
        Wait before = waitsByKey.get(key);
        long outagesNow = cacheOutageCount.getAsLong();
        long startedAtNanos =
                before == null || before.cacheOutageCount != outagesNow ? now : before.startedAtNanos.orElse(now);
        waitsByKey.put(key, new Wait(OptionalLong.of(startedAtNanos), now, outagesNow));
        return now - startedAtNanos >= (long) (maxLeaseDuration.toNanos() * CLOCK_DRIFT_FACTOR);
    }

    /** Whether a wait exists for this key, even one that was reset or has elapsed. */
    public boolean contains(String key) {
        return waitsByKey.containsKey(key);
    }

    /** Removes the wait for this key, if there is one, and evicts all waits that have not been checked for an hour. */
    public void remove(String key) {
        long now = nanoClock.getAsLong();
        waitsByKey.remove(key);
        waitsByKey.values().removeIf(wait -> now - wait.lastCheckedNanos > IDLE_ENTRY_TTL.toNanos());
    }
}
