package dev.holdfast.operator.api;

import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * Waits until all leases have expired that may still run after their holders are gone. It keeps the waits in memory only,
 * so another replica of the operator begins them again. Thread-safe for different keys.
 */
public final class LeaseExpiryWait {

    /** Waits are this much longer than the lease, because clocks may run up to 5 % wrong. */
    private static final double MARGIN = 1.06;

    /** A wait that is not checked for so long belongs to a deleted resource. Otherwise it only begins again. */
    private static final Duration FORGET_AFTER = Duration.ofHours(1);

    private final LongSupplier nanoClock;
    private final LongSupplier outages;
    private final Map<String, Wait> waits = new ConcurrentHashMap<>();

    /** @param since when the last holder was gone; empty while one lives */
    private record Wait(OptionalLong since, long checkedAt, long outages) {}

    /** @param nanoClock monotonic, in nanoseconds */
    public LeaseExpiryWait(LongSupplier nanoClock) {
        this(nanoClock, () -> 0);
    }

    /** @param outages of the cache that shows the holders. Each begins the wait again, because a holder may have come and gone unseen */
    public LeaseExpiryWait(LongSupplier nanoClock, LongSupplier outages) {
        this.nanoClock = nanoClock;
        this.outages = outages;
    }

    /** Notes that a holder may still renew its lease. The time counts again from the next {@link #isOver}. */
    public void postpone(String key) {
        waits.put(key, new Wait(OptionalLong.empty(), nanoClock.getAsLong(), outages.getAsLong()));
    }

    /** Call it while no holder can renew a lease. The time counts from the first call, and the wait stays over until {@link #end}. */
    public boolean isOver(String key, Duration longestLease) {
        long now = nanoClock.getAsLong();
        Wait before = waits.get(key);
        long outagesNow = outages.getAsLong();
        long since = before == null || before.outages != outagesNow ? now : before.since.orElse(now);
        waits.put(key, new Wait(OptionalLong.of(since), now, outagesNow));
        return now - since >= (long) (longestLease.toNanos() * MARGIN);
    }

    /** Whether there is a wait, even one that is postponed or over. */
    public boolean has(String key) {
        return waits.containsKey(key);
    }

    /** Forgets this wait, if there is one, and those of deleted resources. */
    public void end(String key) {
        long now = nanoClock.getAsLong();
        waits.remove(key);
        waits.values().removeIf(wait -> now - wait.checkedAt > FORGET_AFTER.toNanos());
    }
}
