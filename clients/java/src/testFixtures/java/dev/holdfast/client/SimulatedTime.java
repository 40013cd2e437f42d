package dev.holdfast.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/**
 * A fake clock and a cooperative scheduler. Of the test's thread and those that it starts here, only one runs at a time,
 * until it waits. Waiting threads resume in the order in which they began to wait, so each run is the same.
 */
final class SimulatedTime implements TimeSource {

    private static final long NEVER = Duration.ofDays(365).toNanos();

    private record Waiter(Thread thread, BooleanSupplier condition, long deadline, CompletableFuture<Boolean> wakeup) {}

    private final long origin = System.nanoTime();
    private final List<Waiter> waiters = new ArrayList<>();
    private final TreeMap<Long, List<Runnable>> timers = new TreeMap<>();
    private final Semaphore yielded = new Semaphore(0);
    private long elapsed;

    /** Starts a thread, and returns when it waits or has ended. */
    Thread start(Runnable task) {
        Thread thread = Thread.startVirtualThread(() -> {
            try {
                task.run();
            } finally {
                yielded.release();
            }
        });
        yielded.acquireUninterruptibly();
        return thread;
    }

    /** Ends the wait of a thread with an {@link InterruptedException}, unless the thread has ended. */
    void interrupt(Thread thread) {
        for (Waiter waiter : List.copyOf(waiters)) {
            if (waiter.thread.equals(thread)) {
                resume(waiter, () -> waiter.wakeup.completeExceptionally(new InterruptedException()));
            }
        }
    }

    /** Runs the threads until none can continue. */
    void settle() {
        int index = 0;
        while (index < waiters.size()) {
            Waiter waiter = waiters.get(index++);
            boolean isMet = waiter.condition.getAsBoolean();
            if (isMet || waiter.deadline <= elapsed) {
                resume(waiter, () -> waiter.wakeup.complete(isMet));
                index = 0;
            }
        }
    }

    /** Moves the clock, and stops at each deadline on the way. */
    void advance(Duration duration) {
        long end = elapsed + duration.toNanos();
        while (!timers.isEmpty() && timers.firstKey() <= end) {
            Map.Entry<Long, List<Runnable>> due = timers.pollFirstEntry();
            elapsed = due.getKey();
            due.getValue().forEach(Runnable::run);
            settle();
        }
        elapsed = end;
    }

    private void resume(Waiter waiter, Runnable wake) {
        waiters.remove(waiter);
        wake.run();
        yielded.acquireUninterruptibly();
    }

    private long schedule(long delayNanos, Runnable task) {
        long deadline = elapsed + Math.clamp(delayNanos, 0, NEVER);
        timers.computeIfAbsent(deadline, same -> new ArrayList<>()).add(task);
        return deadline;
    }

    /** Lets other threads run, and returns whether the condition was met in time. */
    boolean waitUntil(BooleanSupplier condition, long timeoutNanos) throws InterruptedException {
        if (condition.getAsBoolean()) {
            return true;
        }
        CompletableFuture<Boolean> wakeup = new CompletableFuture<>();
        waiters.add(new Waiter(Thread.currentThread(), condition, schedule(timeoutNanos, () -> {}), wakeup));
        yielded.release();
        try {
            return wakeup.get();
        } catch (ExecutionException e) {
            throw new InterruptedException();
        }
    }

    @Override
    public long nanoTime() {
        return origin + elapsed;
    }

    @Override
    public void sleep(Duration duration) throws InterruptedException {
        waitUntil(() -> false, duration.toNanos());
    }

    @Override
    public boolean tryAcquire(Semaphore semaphore, long timeoutNanos) throws InterruptedException {
        if (!semaphore.isFair()) {
            throw new AssertionError("this scheduler would hide that the semaphore is not fair");
        }
        return waitUntil(new Permit(semaphore), timeoutNanos);
    }

    /** The condition of a thread that waits for a permit. Only the first such thread of a semaphore can take one. */
    private final class Permit implements BooleanSupplier {
        private final Semaphore semaphore;

        Permit(Semaphore semaphore) {
            this.semaphore = semaphore;
        }

        @Override
        public boolean getAsBoolean() {
            return semaphore.availablePermits() > 0 && isFirst() && semaphore.tryAcquire();
        }

        private boolean isFirst() {
            return waiters.stream()
                    .map(Waiter::condition)
                    .filter(condition -> condition instanceof Permit other && other.semaphore.equals(semaphore))
                    .findFirst()
                    .map(this::equals)
                    .orElse(true);
        }
    }

    @Override
    public boolean await(CountDownLatch latch, long timeoutNanos) throws InterruptedException {
        return waitUntil(() -> latch.getCount() == 0, timeoutNanos);
    }

    /** Returns a future whose timeouts, and those of its dependents, run on this clock. */
    <T> CompletableFuture<T> newFuture() {
        return new CompletableFuture<>() {
            @Override
            public <U> CompletableFuture<U> newIncompleteFuture() {
                return newFuture();
            }

            @Override
            public T get(long timeout, TimeUnit unit)
                    throws InterruptedException, ExecutionException, TimeoutException {
                if (!waitUntil(this::isDone, unit.toNanos(timeout))) {
                    throw new TimeoutException();
                }
                return get();
            }

            @Override
            public CompletableFuture<T> orTimeout(long timeout, TimeUnit unit) {
                schedule(unit.toNanos(timeout), () -> completeExceptionally(new TimeoutException()));
                return this;
            }
        };
    }
}
