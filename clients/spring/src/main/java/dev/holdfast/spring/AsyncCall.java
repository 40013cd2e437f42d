package dev.holdfast.spring;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The call of a listener that an executor makes. It runs at most once. Thread-safe. */
final class AsyncCall implements Runnable {

    /** After a loss, the work has a tenth of its lease to stop. */
    private static final long START_MILLISECONDS = 200;

    private final Runnable listener;
    private final long submittedAt = System.nanoTime();
    private final CompletableFuture<Thread> started = new CompletableFuture<>();
    private final CompletableFuture<Boolean> done = new CompletableFuture<>();

    AsyncCall(Runnable listener) {
        this.listener = listener;
    }

    @Override
    public void run() {
        if (started.complete(Thread.currentThread())) {
            try {
                listener.run();
            } finally {
                done.complete(true);
            }
        }
    }

    /** Makes the call on this thread if its executor is busy, perhaps with the work that the listener would stop. */
    void runUnlessStarted() {
        await(started, submittedAt + TimeUnit.MILLISECONDS.toNanos(START_MILLISECONDS));
        run();
    }

    /** Has no effect once the call has started. */
    void cancel() {
        if (started.complete(Thread.currentThread())) {
            done.complete(true);
        }
    }

    boolean isDone() {
        return done.isDone();
    }

    boolean runsOnThisThread() {
        return !isDone() && started.isDone() && started.join() == Thread.currentThread();
    }

    /** @param deadline a reading of {@link System#nanoTime} */
    void await(long deadline) {
        await(done, deadline);
    }

    private static void await(CompletableFuture<?> future, long deadline) {
        future.thenApply(any -> true)
                .completeOnTimeout(false, deadline - System.nanoTime(), TimeUnit.NANOSECONDS)
                .join();
    }
}
