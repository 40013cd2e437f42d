package dev.holdfast.redlock.internal.loop;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Tick;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A serial executor without a thread of its own. It runs tasks one at a time in FIFO order, and no thread waits for
 * another: the thread that is running tasks also runs those that other threads add. Strictly for use by the engine and
 * its nodes. Thread-safe.
 *
 * <p>State that only tasks touch therefore needs no lock. Engine tasks never block, and pass code that might block to
 * {@link #afterwards(Runnable)}. An exception in a task is reported as a bug, and the next task runs.
 */
public final class SerialExecutor {

    /** The default limit on how long a thread keeps running queued tasks, because that thread may be an event loop. */
    private static final long DEFAULT_TIME_SLICE_NANOS = 1_000_000;

    private final Environment environment;
    private final long timeSliceNanos;
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final Queue<Runnable> deferredActions = new ConcurrentLinkedQueue<>();

    /**
     * The number of {@link #drain} calls since the queue was last idle; 0 while no thread runs tasks. A change tells
     * the running thread that there may be new tasks.
     */
    private final AtomicInteger drainRequests = new AtomicInteger();

    /** The thread that is running a task now. Not volatile, because a thread only compares it with itself. */
    private @Nullable Thread runningThread;

    /**
     * Creates an executor for tasks that never block. After a millisecond, the remaining tasks move to the
     * environment's timer thread.
     */
    public SerialExecutor(Environment environment) {
        this(environment, DEFAULT_TIME_SLICE_NANOS);
    }

    /**
     * Creates an executor with its own time slice.
     *
     * @param timeSliceNanos how long a thread runs tasks before the rest move to the timer thread. Use
     *     {@code Long.MAX_VALUE} for callers' code, which must never run on that thread
     */
    public SerialExecutor(Environment environment, long timeSliceNanos) {
        this.environment = environment;
        this.timeSliceNanos = timeSliceNanos;
    }

    /** Queues a task, and runs all queued tasks. */
    public void run(Runnable task) {
        add(task);
        drain();
    }

    /** Queues a task. It runs at the next {@link #drain}. */
    public void add(Runnable task) {
        tasks.add(task);
    }

    /** Runs all queued tasks, unless another thread is running them already. */
    public void drain() {
        if (drainRequests.getAndIncrement() == 0) {
            runQueuedTasks();
        }
    }

    /**
     * Runs code after the current task, outside of the serial order. Several threads may run such code at the same
     * time.
     */
    public void afterwards(Runnable next) {
        deferredActions.add(next);
    }

    /** Whether the calling thread runs a task now. */
    boolean inTask() {
        return Thread.currentThread().equals(runningThread);
    }

    private void runQueuedTasks() {
        Tick began = null;
        int seen;
        do {
            seen = drainRequests.get();
            for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                runningThread = Thread.currentThread();
                runSafely(task);
                runningThread = null;
                if (!tasks.isEmpty()) { // Usually there is only one task, and reading the clocks is not free.
                    Tick now = environment.now();
                    began = began == null ? now : began;
                    if (now.mostSince(began) > timeSliceNanos) {
                        environment.after(0, this::runQueuedTasks);
                        runDeferredActions();
                        return;
                    }
                }
            }
        } while (!drainRequests.compareAndSet(seen, 0));
        runDeferredActions();
    }

    private void runDeferredActions() {
        for (Runnable next = deferredActions.poll(); next != null; next = deferredActions.poll()) {
            runSafely(next);
        }
    }

    private void runSafely(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error bug) {
            environment.report(bug);
        }
    }
}
