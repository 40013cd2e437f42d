package dev.holdfast.redlock.internal.protocol;

import java.time.Duration;

/**
 * The timeouts and intervals that are derived from a lease duration, all in nanoseconds.
 *
 * @param lease the lease duration that the nodes record. A contender must see the record unchanged for this long on its
 *     own clock
 * @param validity how long an acknowledgement counts for the holder, from the moment its request was sent
 * @param acquireWithin the acquisition timeout, from the first request to the final check. A slower acquisition fails
 * @param renewEvery the renewal interval
 * @param rejoinEvery the retry interval for nodes that have not acknowledged a renewal
 * @param operationTimeout the timeout of a request to a node
 * @param riskBudget the remaining validity at which the lease counts as at risk. By then a renewal has failed, and at
 *     most half of the lease is left
 * @param pollEvery the interval at which a waiter polls the nodes, in case a notification was lost
 */
public record LeaseTiming(
        long lease,
        long validity,
        long acquireWithin,
        long renewEvery,
        long rejoinEvery,
        long operationTimeout,
        long riskBudget,
        long pollEvery) {

    /** The minimum lease duration. A shorter lease would leave no time to retry a lost renewal. */
    public static final Duration MIN_LEASE = Duration.ofMillis(100);

    /** The maximum lease duration. */
    public static final Duration MAX_LEASE = Duration.ofMinutes(10);

    /** A fixed margin that is subtracted from the validity, in addition to the allowance for clock drift. */
    private static final long VALIDITY_MARGIN_NANOS = Duration.ofMillis(10).toNanos();

    public static final Duration MAX_REQUEST_TIMEOUT = Duration.ofMillis(500);

    /**
     * Derives the timing of a lease.
     *
     * @param drift the largest rate error of any clock, e.g. 0.05
     * @throws IllegalArgumentException if the lease is too short or too long to be held safely
     */
    public static LeaseTiming of(Duration leaseDuration, double drift) {
        if (leaseDuration.compareTo(MIN_LEASE) < 0 || leaseDuration.compareTo(MAX_LEASE) > 0) {
            throw new IllegalArgumentException("leaseDuration is " + formatDuration(leaseDuration) + "; set it between "
                    + formatDuration(MIN_LEASE) + " and " + formatDuration(MAX_LEASE));
        }
        if (!(drift >= 0 && drift <= 0.2)) {
            throw new IllegalArgumentException("clock drift is " + drift + "; set it between 0 and 0.2");
        }
        long lease = leaseDuration.toNanos();
        long validity = (long) (lease * (1 - drift) / (1 + drift)) - VALIDITY_MARGIN_NANOS;
        long operationTimeout = Math.min(MAX_REQUEST_TIMEOUT.toNanos(), lease / 10);
        long stopBudget = lease / 10;
        // Leaves time for two renewal rounds before the holder has to stop.
        long renewEvery = Math.min(lease / 3, (validity - stopBudget - operationTimeout) / 2);
        if (renewEvery <= operationTimeout) {
            throw new IllegalArgumentException("leaseDuration " + formatDuration(leaseDuration)
                    + " leaves no time to renew with a clock drift of " + drift + "; set a longer leaseDuration");
        }
        // When only this much validity is left, the next renewal has been sent and has timed out.
        long riskBudget = Math.min(lease / 2, validity - renewEvery - operationTimeout);
        long rejoinEvery =
                (renewEvery + 2) / 3; // Rounded up, or the third retry would come just before a renewal is due.
        return new LeaseTiming(
                lease, validity, lease / 2, renewEvery, rejoinEvery, operationTimeout, riskBudget, lease / 8);
    }

    public long leaseMillis() {
        return lease / 1_000_000;
    }

    private static String formatDuration(Duration duration) {
        return duration.toMillis() % 1000 == 0 ? duration.toSeconds() + "s" : duration.toMillis() + "ms";
    }
}
