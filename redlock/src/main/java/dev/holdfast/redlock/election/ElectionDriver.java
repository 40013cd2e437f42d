package dev.holdfast.redlock.election;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Gives an {@link ElectionState} its inputs, one at a time and in order. The product does that with a thread, and the
 * simulation does it in virtual time. Thread-safe.
 */
interface ElectionDriver {

    /**
     * Waits for {@link ElectionState#resumption}, calls {@link ElectionState#begin}, and then runs the inputs, including
     * those that were submitted before. Only the first call has an effect.
     */
    void start(ElectionState state);

    /** Queues an input. It never runs within this call. */
    void submit(Runnable input);

    /** Submits an input when the work has succeeded or failed, or after the timeout. It may complete {@code work}. */
    void submitAfter(CompletableFuture<?> work, Duration timeout, Runnable input);

    /** Whether an input that was submitted before this call is certain to run. */
    boolean isRunning();

    /** Whether the caller runs within an input. */
    boolean isInInput();

    /** Blocks until the election has stopped, or until the timeout. Returns at once before {@link #start}. */
    void join(Duration timeout);
}
