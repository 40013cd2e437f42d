package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimedAnswer;
import dev.holdfast.client.Sidecar.Answer;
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
 * and the settings that its polls have returned. The sidecar gives each term to one worker of its pod. Thread-safe.
 */
final class WorkerState {

    /** The hand-over timeout of a sidecar that does not report its settings. */
    static final Duration DEFAULT_HAND_OVER_TIMEOUT = Duration.ofSeconds(30);

    private static final Duration DEFAULT_LEASE = Duration.ofSeconds(10);

    private final String id = UUID.randomUUID().toString();
    private final Set<Lease> leases = ConcurrentHashMap.newKeySet();
    private final Semaphore changes = new Semaphore(0);
    private volatile Duration pollAfter = Duration.ZERO;
    private volatile Duration leaseDuration = DEFAULT_LEASE;
    private volatile Duration handOverTimeout = DEFAULT_HAND_OVER_TIMEOUT;

    String id() {
        return id;
    }

    /**
     * Registers a lease. Each later poll reports its fencing token until it is closed, so that a hand-over waits for
     * its work.
     */
    void add(Lease lease) {
        leases.add(lease);
    }

    List<Long> tokens() {
        leases.removeIf(Lease::isClosed);
        return leases.stream().map(Lease::fencingToken).toList();
    }

    /**
     * Polls, and retries until the sidecar responds. A grant that arrives after the next poll is due has used up much
     * of its validity, so new work would lose it at once. Unless work is already running, such a stale response is
     * replaced by one more poll.
     */
    TimedAnswer poll(Holdfast holdfast, String lock, Supplier<CompletableFuture<Answer>> request)
            throws InterruptedException {
        TimedAnswer reply = holdfast.keepAsking(lock, request);
        boolean isLate = !isIgnored() && System.nanoTime() - reply.asked() > pollAfter.toNanos();
        boolean hasTerm = reply.answer() instanceof Answer.Held
                || (reply.answer() instanceof Answer.Share share
                        && !share.shards().isEmpty());
        return isLate && hasTerm && tokens().isEmpty() ? holdfast.keepAsking(lock, request) : reply;
    }

    /** Stores the poll interval from a response, which is zero if the response has none. */
    void onPoll(Duration next) {
        pollAfter = next;
    }

    /** Stores the lock's settings from a response. Zero stands for a missing setting, and selects its default. */
    void onSettings(Duration lease, Duration handOver) {
        leaseDuration = lease.isZero() ? DEFAULT_LEASE : lease;
        handOverTimeout = handOver.isZero() ? DEFAULT_HAND_OVER_TIMEOUT : handOver;
    }

    Duration leaseDuration() {
        return leaseDuration;
    }

    Duration handOverTimeout() {
        return handOverTimeout;
    }

    /**
     * Returns the poll interval that the sidecar has requested, or zero if it {@linkplain #isIgnored ignores worker
     * IDs}.
     */
    Duration pollAfter() {
        return pollAfter;
    }

    /**
     * Returns whether the sidecar ignores worker IDs, as an older one does. Such a sidecar leads for its whole pod, and
     * its hand-overs do not wait for stopping work. Also true before the first response.
     */
    boolean isIgnored() {
        return pollAfter.isZero();
    }

    /** Makes the current or the next call of {@link #await} return at once. */
    void wake() {
        changes.release();
    }

    void await(Duration longest) throws InterruptedException {
        if (changes.tryAcquire(longest.toNanos(), TimeUnit.NANOSECONDS)) {
            changes.drainPermits();
        }
    }
}
