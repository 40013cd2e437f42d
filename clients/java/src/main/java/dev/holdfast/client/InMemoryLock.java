package dev.holdfast.client;

import static dev.holdfast.client.InMemoryLocks.LEASE_DURATION;

import dev.holdfast.client.Sidecar.PinTimes;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.Held;
import dev.holdfast.client.Sidecar.Response.NotHeld;
import dev.holdfast.client.Sidecar.WaitOptions;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The state of one leadership or one key in {@link InMemoryLocks}: its holder and its FIFO queue of waiters.
 * Thread-safe.
 */
final class InMemoryLock {

    private final Queue<Waiter> waiters = new PriorityQueue<>(Comparator.comparingLong(
            waiter -> waiter.waitingSinceNanos() - waiter.options().waited().toNanos()));
    private volatile Runnable handOverListener = () -> {};
    private @Nullable Held currentGrant;

    /**
     * The last fencing token that was issued. Like a real one, it starts at the time in microseconds, and so above the
     * tokens of earlier tests, which a database may have stored.
     */
    private long lastFencingToken = ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());

    // These deadlines are readings of System.nanoTime.
    private long blockedByKeepForUntilNanos = System.nanoTime();
    private long pinnedAtLeastUntilNanos = System.nanoTime();
    private long expiresAtNanos;
    private long handOverDeadlineNanos;

    private record Waiter(
            String leaseId, WaitOptions options, long waitingSinceNanos, CompletableFuture<Response> responseFuture) {}

    /**
     * Queues a caller for the lock. The result completes with a grant, or with a refusal if the caller's wait ends
     * first.
     *
     * @param leaseId empty for a leadership
     */
    synchronized CompletableFuture<Response> acquire(String leaseId, WaitOptions waitOptions) {
        CompletableFuture<Response> answer = new CompletableFuture<>();
        waiters.removeIf(waiter -> waiter.responseFuture().isDone());
        waiters.add(new Waiter(leaseId, waitOptions, System.nanoTime(), answer));
        grantToNextWaiter();
        NotHeld refusal = new NotHeld("another pod holds it", isBlockedByKeepFor());
        // Choose how long the request waits before it is refused. A real sidecar refuses a "wait until the holder
        // renews" request at the next renewal, so imitate that with the renewal interval, a third of the lease. A key
        // that is blocked by keepFor has no holder that renews it, so maxWait applies, as it does to all other
        // requests.
        Duration maxWait =
                waitOptions.waitFor().equals(WaitOptions.WAIT_UNTIL_HOLDER_RENEWS_OR_VANISHES) && !isBlockedByKeepFor()
                        ? LEASE_DURATION.dividedBy(3)
                        : waitOptions.maxWait();
        if (maxWait.isZero()) {
            answer.complete(refusal);
        }
        return answer.completeOnTimeout(refusal, maxWait.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Grants the lock, if it is free, to the first caller that is still waiting. */
    private synchronized void grantToNextWaiter() {
        while (currentGrant == null && !isBlockedByKeepFor() && !waiters.isEmpty()) {
            Waiter next = waiters.remove();
            Duration waited = Duration.ofNanos(System.nanoTime() - next.waitingSinceNanos());
            Held offer = new Held(next.leaseId(), lastFencingToken + 1, 0, waited, LEASE_DURATION, false);
            if (next.responseFuture().complete(offer)) {
                currentGrant = offer;
                lastFencingToken++;
                expiresAtNanos = System.nanoTime() + LEASE_DURATION.toNanos();
                releaseIfExpiredOrScheduleCheck(offer);
            }
        }
    }

    private synchronized void releaseIfExpiredOrScheduleCheck(Held grant) {
        if (currentGrantMatching(grant) == null) {
            return;
        }
        long left = expiresAtNanos - System.nanoTime();
        if (left > 0) {
            schedule(left, () -> releaseIfExpiredOrScheduleCheck(grant));
        } else {
            release(grant, Duration.ZERO);
        }
    }

    private static void schedule(long nanos, Runnable task) {
        CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS).execute(task);
    }

    private boolean isBlockedByKeepFor() {
        return blockedByKeepForUntilNanos - System.nanoTime() > 0;
    }

    private @Nullable Held currentGrantMatching(Held grant) {
        return currentGrant != null && currentGrant.fencingToken() == grant.fencingToken() ? currentGrant : null;
    }

    synchronized Response renew(Held grant) {
        Held current = currentGrantMatching(grant);
        if (current == null) {
            return new NotHeld("it was released", false);
        }
        long nowNanos = System.nanoTime();
        long validFor = current.isHandingOver()
                ? Math.min(LEASE_DURATION.toNanos(), handOverDeadlineNanos - nowNanos)
                : LEASE_DURATION.toNanos();
        expiresAtNanos = nowNanos + validFor;
        return new Held(
                grant.leaseId(),
                grant.fencingToken(),
                0,
                Duration.ZERO,
                Duration.ofNanos(validFor),
                current.isHandingOver());
    }

    /** Holds the key for these times from now, without renewals. A key that was handed over is released instead. */
    synchronized Response pin(Held grant, PinTimes times) {
        long nowNanos = System.nanoTime();
        Held current = currentGrantMatching(grant);
        if (current == null || current.isHandingOver() || expiresAtNanos - nowNanos <= 0) {
            release(grant, Duration.ZERO);
            return new NotHeld("it has ended", false);
        }
        expiresAtNanos = nowNanos + times.atMost().toNanos();
        pinnedAtLeastUntilNanos = nowNanos + times.atLeast().toNanos();
        releaseIfExpiredOrScheduleCheck(grant);
        return grant;
    }

    synchronized void release(Held grant, Duration requestedKeepFor) {
        if (currentGrantMatching(grant) == null) {
            return;
        }
        currentGrant = null;
        Duration keepFor =
                Duration.ofNanos(Math.max(requestedKeepFor.toNanos(), pinnedAtLeastUntilNanos - System.nanoTime()));
        if (!keepFor.isZero()) {
            blockedByKeepForUntilNanos = System.nanoTime() + keepFor.toNanos();
            schedule(keepFor.toNanos(), this::grantToNextWaiter);
            waiters.stream()
                    .filter(waiter -> waiter.options().hasWaitForCondition())
                    .forEach(waiter ->
                            waiter.responseFuture().complete(new NotHeld("it was released with keepFor", true)));
        }
        grantToNextWaiter();
    }

    /** Sets the callback that runs each time a hand-over of this lock is requested. It replaces the previous one. */
    void setHandOverListener(Runnable onChange) {
        handOverListener = onChange;
    }

    void handOver() {
        synchronized (this) {
            if (currentGrant != null && !currentGrant.isHandingOver()) {
                handOverDeadlineNanos = currentGrant.leaseId().isEmpty()
                        ? System.nanoTime() + WorkerState.DEFAULT_HAND_OVER_TIMEOUT.toNanos()
                        : expiresAtNanos;
                currentGrant = new Held(
                        currentGrant.leaseId(), currentGrant.fencingToken(), 0, Duration.ZERO, LEASE_DURATION, true);
            }
        }
        handOverListener.run();
    }
}
