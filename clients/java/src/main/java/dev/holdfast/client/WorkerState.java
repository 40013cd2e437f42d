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

/** One call of {@link Leader#run} or {@link ShardedLock#run}. The sidecar gives each term to one worker of its pod. Thread-safe. */
final class WorkerState {

    /** What a sidecar uses if it does not report these settings. */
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

    /** Each later poll names this lease until it is closed, so that a hand-over waits for its work. */
    void add(Lease lease) {
        leases.add(lease);
    }

    List<Long> tokens() {
        leases.removeIf(Lease::isClosed);
        return leases.stream().map(Lease::fencingToken).toList();
    }

    /**
     * Retries until the sidecar responds. A term that arrives after the next poll is due has used up much of its validity,
     * so new work would lose it at once. Unless work runs, one more poll replaces that response.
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

    /** Takes the time until the next poll from a response; zero if it has none. */
    void onPoll(Duration next) {
        pollAfter = next;
    }

    /** Takes the lock's settings from a response; zero for one that it lacks. */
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

    /** Returns zero if the sidecar {@linkplain #isIgnored ignores ids}. */
    Duration pollAfter() {
        return pollAfter;
    }

    /** Returns whether the sidecar is an older one, which leads for its whole pod and waits for no work that stops. */
    boolean isIgnored() {
        return pollAfter.isZero();
    }

    /** Ends the present or the next {@link #await}. */
    void wake() {
        changes.release();
    }

    void await(Duration longest) throws InterruptedException {
        if (changes.tryAcquire(longest.toNanos(), TimeUnit.NANOSECONDS)) {
            changes.drainPermits();
        }
    }
}
