package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimestampedResponse;
import dev.holdfast.client.Sidecar.Response;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * The state of one worker, which is one call of {@link Leader#run} or {@link ShardedLock#run}: its ID, its open leases,
 * and the settings that its polls have returned. The ID lets the sidecar give a leadership or a shard to exactly one of
 * the workers in its pod. Thread-safe.
 */
final class WorkerState {

    /** The hand-over timeout of a lock that sets none. Like the sidecar's, it stands for no limit. */
    static final Duration DEFAULT_HAND_OVER_TIMEOUT = Duration.ofDays(3650);

    private static final Duration DEFAULT_LEASE_DURATION = Duration.ofSeconds(10);

    private final String id = UUID.randomUUID().toString();
    private final Set<Lease> openLeases = ConcurrentHashMap.newKeySet();
    private final Semaphore wakeSignals = new Semaphore(0);
    private volatile Duration pollInterval = Duration.ZERO;
    private volatile Duration leaseDuration = DEFAULT_LEASE_DURATION;
    private volatile Duration handOverTimeout = DEFAULT_HAND_OVER_TIMEOUT;

    String id() {
        return id;
    }

    /**
     * Registers a lease. Each later poll reports its fencing token until it is closed, so that a hand-over waits for
     * its work.
     */
    void addLease(Lease lease) {
        openLeases.add(lease);
    }

    List<Long> fencingTokensOfOpenLeases() {
        openLeases.removeIf(Lease::isClosed);
        return openLeases.stream().map(Lease::fencingToken).toList();
    }

    /**
     * Polls the sidecar, and retries until it responds. It discards the response and polls once more if all of these
     * hold:
     *
     * <ul>
     *   <li>The response grants a leadership or shards.
     *   <li>It took longer than the poll interval that the sidecar has requested. Much of its validity is then used up,
     *       so new work would lose the lease at once.
     *   <li>No work of this worker is running yet.
     * </ul>
     */
    TimestampedResponse poll(Holdfast holdfast, String lock, Supplier<CompletableFuture<Response>> request)
            throws InterruptedException {
        TimestampedResponse reply = holdfast.sendUntilResponse(lock, request);
        boolean isStale = !pollInterval.isZero() && System.nanoTime() - reply.sentAtNanos() > pollInterval.toNanos();
        boolean hasTerm = reply.response() instanceof Response.Held
                || (reply.response() instanceof Response.ShardAssignment shardAssignment
                        && !shardAssignment.shards().isEmpty());
        return isStale && hasTerm && fencingTokensOfOpenLeases().isEmpty()
                ? holdfast.sendUntilResponse(lock, request)
                : reply;
    }

    void setPollInterval(Duration interval) {
        pollInterval = interval;
    }

    /** Stores the lock's settings from a response. Zero stands for a missing setting, and selects its default. */
    void setLeaseDurationAndHandOverTimeout(Duration reportedLeaseDuration, Duration reportedHandOverTimeout) {
        leaseDuration = reportedLeaseDuration.isZero() ? DEFAULT_LEASE_DURATION : reportedLeaseDuration;
        handOverTimeout = reportedHandOverTimeout.isZero() ? DEFAULT_HAND_OVER_TIMEOUT : reportedHandOverTimeout;
    }

    Duration leaseDuration() {
        return leaseDuration;
    }

    Duration handOverTimeout() {
        return handOverTimeout;
    }

    /**
     * Returns the poll interval that the sidecar has requested. It is zero before the first response, and with the
     * in-memory locks, which request none.
     */
    Duration pollInterval() {
        return pollInterval;
    }

    /** Makes the current or the next call of {@link #sleepUnlessWoken} return at once. */
    void wake() {
        wakeSignals.release();
    }

    void sleepUnlessWoken(Duration timeout) throws InterruptedException {
        if (wakeSignals.tryAcquire(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
            wakeSignals.drainPermits();
        }
    }
}
