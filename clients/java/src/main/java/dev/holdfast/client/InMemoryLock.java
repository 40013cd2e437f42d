package dev.holdfast.client;

import static dev.holdfast.client.InMemoryLocks.PROMISE;

import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Held;
import dev.holdfast.client.Sidecar.Answer.NotHeld;
import dev.holdfast.client.Sidecar.Wait;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The state of one leadership or one key in {@link InMemoryLocks}: its holder and its FIFO queue of waiters.
 * Thread-safe.
 */
final class InMemoryLock {

    private final Queue<Waiter> waiters = new ArrayDeque<>();
    private volatile Runnable listener = () -> {};
    private @Nullable Held held;

    /**
     * The last fencing token that was issued. Like a real one, it starts at the time in microseconds, and so above the
     * tokens of earlier tests, which a database may have stored.
     */
    private long lastToken = ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now());

    // These three deadlines are readings of System.nanoTime.
    private long keptUntil = System.nanoTime();
    private long expiresAt;
    private long handOverEnd;

    private record Waiter(String leaseId, Wait terms, long since, CompletableFuture<Answer> answer) {}

    /**
     * Queues a caller, and returns its grant, or its refusal after the wait.
     *
     * @param leaseId empty for a leadership
     */
    synchronized CompletableFuture<Answer> acquire(String leaseId, Wait wait) {
        CompletableFuture<Answer> answer = new CompletableFuture<>();
        waiters.add(new Waiter(leaseId, wait, System.nanoTime(), answer));
        serve();
        NotHeld refusal = new NotHeld("another pod holds it", isKept());
        // Without a wait, a real sidecar refuses at the holder's next renewal, within a third of the lease.
        Duration longest = wait.waitFor().equals(Wait.VANISHED) && !isKept() ? PROMISE.dividedBy(3) : wait.longest();
        if (longest.isZero()) {
            answer.complete(refusal);
        }
        return answer.completeOnTimeout(refusal, longest.toMillis(), TimeUnit.MILLISECONDS);
    }

    /** Grants the lock, if it is free, to the first caller that is still waiting. */
    private synchronized void serve() {
        while (held == null && !isKept() && !waiters.isEmpty()) {
            Waiter next = waiters.remove();
            Duration waited = Duration.ofNanos(System.nanoTime() - next.since());
            Held offer = new Held(next.leaseId(), lastToken + 1, 0, waited, PROMISE, false);
            if (next.answer().complete(offer)) {
                held = offer;
                lastToken++;
                expiresAt = System.nanoTime() + PROMISE.toNanos();
                watchExpiry(offer);
            }
        }
    }

    private synchronized void watchExpiry(Held of) {
        if (holding(of) == null) {
            return;
        }
        long left = expiresAt - System.nanoTime();
        if (left > 0) {
            after(left, () -> watchExpiry(of));
        } else {
            release(of, Duration.ZERO);
        }
    }

    private static void after(long nanos, Runnable task) {
        CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS).execute(task);
    }

    private boolean isKept() {
        return keptUntil - System.nanoTime() > 0;
    }

    private @Nullable Held holding(Held of) {
        return held != null && held.fencingToken() == of.fencingToken() ? held : null;
    }

    synchronized Answer renew(Held of) {
        Held now = holding(of);
        if (now == null) {
            return new NotHeld("it was released", false);
        }
        long asked = System.nanoTime();
        long validFor = now.isHandingOver() ? Math.min(PROMISE.toNanos(), handOverEnd - asked) : PROMISE.toNanos();
        expiresAt = asked + validFor;
        return new Held(
                of.leaseId(), of.fencingToken(), 0, Duration.ZERO, Duration.ofNanos(validFor), now.isHandingOver());
    }

    synchronized void release(Held of, Duration keepFor) {
        if (holding(of) == null) {
            return;
        }
        held = null;
        if (!keepFor.isZero()) {
            keptUntil = System.nanoTime() + keepFor.toNanos();
            after(keepFor.toNanos(), this::serve);
            waiters.stream()
                    .filter(waiter -> waiter.terms().onlyForVanished())
                    .forEach(waiter -> waiter.answer().complete(new NotHeld("it was released with keepFor", true)));
        }
        serve();
    }

    /** Runs {@code onChange} at the next hand-over. */
    void listen(Runnable onChange) {
        listener = onChange;
    }

    void handOver() {
        synchronized (this) {
            if (held != null && !held.isHandingOver()) {
                handOverEnd = held.leaseId().isEmpty()
                        ? System.nanoTime() + WorkerState.DEFAULT_HAND_OVER_TIMEOUT.toNanos()
                        : expiresAt;
                held = new Held(held.leaseId(), held.fencingToken(), 0, Duration.ZERO, PROMISE, true);
            }
        }
        listener.run();
    }
}
