package dev.holdfast.spring;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * One invocation of an asynchronous event listener. It runs at most once, either on its executor or, if the executor
 * does not start it in time, on the thread that waits for it. Thread-safe.
 */
final class AsyncListenerCall implements Runnable {

    /**
     * How long the executor gets to start the call before the waiting thread runs it itself. This is short, because
     * after a lock is lost, the work has only a tenth of the lease duration to stop.
     */
    private static final long MAX_WAIT_FOR_EXECUTOR_TO_START_MILLIS = 200;

    private final Runnable listener;
    private final long submittedAtNanos = System.nanoTime();
    private final CompletableFuture<Thread> runningOrCancellingThread = new CompletableFuture<>();
    private final CompletableFuture<Boolean> doneFuture = new CompletableFuture<>();

    AsyncListenerCall(Runnable listener) {
        this.listener = listener;
    }

    @Override
    public void run() {
        if (runningOrCancellingThread.complete(Thread.currentThread())) {
            try {
                listener.run();
            } finally {
                doneFuture.complete(true);
            }
        }
    }

    /**
     * Waits briefly for the executor to start the call, and otherwise runs it on this thread. The executor may be busy
     * with the very work that the listener is meant to stop.
     */
    void runHereUnlessExecutorStartsIt() {
        long deadlineNanos = submittedAtNanos + TimeUnit.MILLISECONDS.toNanos(MAX_WAIT_FOR_EXECUTOR_TO_START_MILLIS);
        runningOrCancellingThread
                .thenApply(any -> true)
                .completeOnTimeout(false, deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS)
                .join();
        run();
    }

    /** Prevents the call from running. Has no effect once it has started. */
    void cancel() {
        if (runningOrCancellingThread.complete(Thread.currentThread())) {
            doneFuture.complete(true);
        }
    }

    boolean isDone() {
        return doneFuture.isDone();
    }

    boolean isRunningOnCurrentThread() {
        return !isDone()
                && runningOrCancellingThread.isDone()
                && runningOrCancellingThread.join() == Thread.currentThread();
    }

    /** Waits until the call has finished or been cancelled. Ignores interrupts. */
    void await() {
        doneFuture.join();
    }
}
