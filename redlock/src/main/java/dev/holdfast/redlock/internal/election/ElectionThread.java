package dev.holdfast.redlock.internal.election;

import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The production {@link ElectionDriver}. It runs an election and its observers on a dedicated virtual thread, so that
 * observers may block.
 */
final class ElectionThread implements ElectionDriver {

    private final BlockingQueue<Runnable> taskQueue = new LinkedBlockingQueue<>();
    private volatile @Nullable Thread thread;
    private volatile boolean hasEventLoopExited;

    @Override
    public synchronized void start(ElectionState state) {
        if (thread == null) {
            Thread own =
                    Thread.ofVirtual().name("election-" + state.lock().name()).unstarted(() -> run(state));
            thread = own;
            own.start();
        }
    }

    private void run(ElectionState state) {
        try {
            state.resumeResult().ifPresent(CompletableFuture::join);
            state.continueResumedTerm();
            while (!state.isStopped()) {
                taskQueue.take().run();
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } finally {
            hasEventLoopExited = true;
            state.cleanUpOnEventLoopExit();
            taskQueue.forEach(Runnable::run); // Drain the queue, because callers are waiting for the results.
        }
    }

    @Override
    public void submit(Runnable input) {
        taskQueue.add(input);
    }

    @Override
    public void submitAfter(CompletableFuture<?> work, Duration timeout, Runnable input) {
        work.orTimeout(timeout.toNanos(), TimeUnit.NANOSECONDS).whenComplete((_, _) -> submit(input));
    }

    @Override
    public boolean isRunning() {
        return thread != null && !hasEventLoopExited;
    }

    @Override
    public boolean isOnEventLoop() {
        return Thread.currentThread().equals(thread);
    }

    @Override
    public void join(Duration timeout) {
        Thread own = thread;
        try {
            if (own != null && own.isAlive()) {
                own.join(timeout);
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
