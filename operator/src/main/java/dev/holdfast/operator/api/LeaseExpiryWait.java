package dev.holdfast.operator.api;

import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Tracks, per key, whether all leases have expired that may have outlived their holders. No method blocks. The timers
 * exist only in memory, so another replica of the operator starts them again. Thread-safe for different keys.
 */
public final class LeaseExpiryWait {

    /** Factor by which a wait exceeds the lease, because clocks may drift by up to 5 %. */
    private static final double MARGIN = 1.06;

    /**
     * A wait that is not checked for this long is evicted, because its resource was probably deleted. If the resource
     * still exists, its wait merely restarts.
     */
    private static final Duration FORGET_AFTER = Duration.ofHours(1);

    private final LongSupplier nanoClock;
    private final LongSupplier outages;
    private final Map<String, Wait> waits = new ConcurrentHashMap<>();

    /**
     * The state of one wait. Times are monotonic nanoseconds.
     *
     * @param since when the last holder was gone; empty while a holder may still exist
     */
    private record Wait(OptionalLong since, long checkedAt, long outages) {}

    /** @param nanoClock monotonic, in nanoseconds */
    public LeaseExpiryWait(LongSupplier nanoClock) {
        this(nanoClock, () -> 0);
    }

    /**
     * Creates waits that restart after each outage of a cache.
     *
     * @param outages counts the outages of the cache that shows the holders. A holder may have come and gone unseen
     *     during one
     */
    public LeaseExpiryWait(LongSupplier nanoClock, LongSupplier outages) {
        this.nanoClock = nanoClock;
        this.outages = outages;
    }

    /** Resets the wait, because a holder may still renew its lease. It starts again at the next {@link #isOver}. */
    public void postpone(String key) {
        waits.put(key, new Wait(OptionalLong.empty(), nanoClock.getAsLong(), outages.getAsLong()));
    }

    /**
     * Whether all leases have expired. Call it only while no holder can renew a lease. The first call starts the wait,
     * and the result then stays true until {@link #end}, unless the wait is reset.
     */
    public boolean isOver(String key, Duration longestLease) {
        long now = nanoClock.getAsLong();
        Wait before = waits.get(key);
        long outagesNow = outages.getAsLong();
        long since = before == null || before.outages != outagesNow ? now : before.since.orElse(now);
        waits.put(key, new Wait(OptionalLong.of(since), now, outagesNow));
        return now - since >= (long) (longestLease.toNanos() * MARGIN);
    }

    /** Whether a wait exists for this key, even one that was reset or has elapsed. */
    public boolean has(String key) {
        return waits.containsKey(key);
    }

    /** Removes the wait for this key, if there is one, and evicts the waits of deleted resources. */
    public void end(String key) {
        long now = nanoClock.getAsLong();
        waits.remove(key);
        waits.values().removeIf(wait -> now - wait.checkedAt > FORGET_AFTER.toNanos());
    }
}
