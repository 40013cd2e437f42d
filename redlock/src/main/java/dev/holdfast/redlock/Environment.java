package dev.holdfast.redlock;

import java.util.concurrent.Executor;
import java.util.random.RandomGenerator;

/**
 * Provides the engine with clocks, timers, randomness and executors, so that a simulation can replace them.
 * Thread-safe.
 */
public interface Environment {

    /** Reads the monotonic clocks, with which the engine measures every duration. They never go backwards. */
    Tick now();

    /**
     * The maximum clock drift: the greatest relative rate error of {@link #now} in any process, such as 0.05 for 5 %.
     */
    double drift();

    /**
     * The wall clock in microseconds since 1970, from which fencing tokens start. Mutual exclusion does not depend on
     * it. The order of tokens depends on it only if a node recovered from a data loss while too few other nodes could
     * be read; see {@link NodeStatus#recoveredByClock}.
     */
    long wallMicros();

    /** The source of randomness for jitter and for attempt ids, whose 128 random bits must never repeat. */
    RandomGenerator random();

    /** Runs a task once, after about this time. It may run late, so each task reads the clock again. */
    Timer after(long nanos, Runnable task);

    /** Runs the engine's queued tasks. The default uses the calling thread, so no caller waits for another thread. */
    default void work(Runnable tasks) {
        tasks.run();
    }

    /**
     * The executor for callers' code, such as listeners and the continuations of futures. The engine never calls it
     * inside one of its tasks.
     */
    Executor callbacks();

    /** Reports an exception of a task or a callback, which is a bug. Must not throw. */
    void report(Throwable bug);

    /** A handle for cancelling a scheduled task. */
    @FunctionalInterface
    interface Timer {
        /** Cancels the task if it has not begun. */
        void cancel();
    }
}
