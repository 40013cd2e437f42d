package dev.holdfast.redlock.internal.election;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * The event loop of an {@link ElectionState}. It runs the state machine's inputs, which are its calls and events, one
 * at a time and in order. Production code uses a thread for that, and the simulation uses virtual time. Thread-safe.
 */
interface ElectionDriver {

    /**
     * Starts the event loop. It waits for {@link ElectionState#resumeResult}, calls {@link ElectionState#continueResumedTerm}, and then
     * runs the inputs, including those that were submitted earlier. Only the first call has an effect.
     */
    void start(ElectionState state);

    /** Queues a task (an input of the state machine) for the event loop. The task never runs within this call. */
    void submit(Runnable input);

    /**
     * Queues a task for the event loop when {@code work} has succeeded or failed, or after the timeout, whichever is
     * first. On a timeout, the driver may complete {@code work} exceptionally.
     */
    void submitAfter(CompletableFuture<?> work, Duration timeout, Runnable input);

    /**
     * Whether the event loop has started and has not exited. If so, each task that was submitted before this call is
     * certain to run.
     */
    boolean isRunning();

    /** Whether the calling code is running inside a task of the election's event loop. */
    boolean isOnEventLoop();

    /** Blocks until the election has stopped, or until the timeout. Returns at once before {@link #start}. */
    void join(Duration timeout);
}
