package dev.holdfast.redlock.internal.acquire;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.BooleanSupplier;

/**
 * Limits the number of an engine's attempts that are in flight, and queues the others. As a result, a release never
 * waits behind many acquisitions, and an attempt's timeouts start only when it is sent. Only engine tasks use it.
 */
public final class AttemptLimiter {

    /**
     * The limit of attempts in flight. A connection to Redis has at most two script calls in flight, with 64 requests
     * each, so further attempts would only wait in the connection's queue.
     */
    public static final int MAX_ATTEMPTS_IN_FLIGHT = 128;

    /**
     * Queued attempts of contenders that have already waited for their lock. They start before the first attempts of
     * new contenders, because their lock has become free and stays unused until they run.
     */
    private final Queue<BooleanSupplier> queuedAttemptsOfWaitingContenders = new ArrayDeque<>(0);

    private final Queue<BooleanSupplier> queuedFirstAttempts = new ArrayDeque<>(0);
    private int attemptsInFlight;

    /**
     * Starts an attempt to acquire a lock now, or when the number of attempts in flight drops below the limit.
     *
     * @param hasWaited whether the contender has already waited for this lock. Its attempt then starts before those of
     *     new contenders
     * @param start starts the attempt and returns true, or returns false if the contender has withdrawn. For each
     *     started attempt, the caller must call {@link #onAttemptDecided} in a later engine task
     */
    void submit(boolean hasWaited, BooleanSupplier start) {
        (hasWaited ? queuedAttemptsOfWaitingContenders : queuedFirstAttempts).add(start);
        startNext();
    }

    void onAttemptDecided() {
        attemptsInFlight--;
        startNext();
    }

    private void startNext() {
        while (attemptsInFlight < MAX_ATTEMPTS_IN_FLIGHT
                && !(queuedAttemptsOfWaitingContenders.isEmpty() && queuedFirstAttempts.isEmpty())) {
            if ((queuedAttemptsOfWaitingContenders.isEmpty() ? queuedFirstAttempts : queuedAttemptsOfWaitingContenders)
                    .remove()
                    .getAsBoolean()) {
                attemptsInFlight++;
            }
        }
    }
}
