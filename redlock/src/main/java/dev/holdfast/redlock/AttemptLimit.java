package dev.holdfast.redlock;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.BooleanSupplier;

/**
 * Bounds the attempts of one engine that wait for responses. So a release never waits behind many acquisitions, and an
 * attempt's timeouts begin only when it is sent. Only tasks of the engine use it.
 */
final class AttemptLimit {

    /** A connection has two calls of 64 requests in flight, so more attempts would only wait in its queue. */
    static final int MOST = 128;

    /** These go first, because a lock is free while they wait. */
    private final Queue<BooleanSupplier> ofWaiters = new ArrayDeque<>(0);

    private final Queue<BooleanSupplier> ofNewcomers = new ArrayDeque<>(0);
    private int inFlight;

    /**
     * Starts an attempt now or later.
     *
     * @param isOfWaiter whether the contender has waited for this lock
     * @param start returns false if the contender has withdrawn. Otherwise {@link #onDecided} must follow in a later task
     */
    void submit(boolean isOfWaiter, BooleanSupplier start) {
        (isOfWaiter ? ofWaiters : ofNewcomers).add(start);
        startNext();
    }

    void onDecided() {
        inFlight--;
        startNext();
    }

    private void startNext() {
        while (inFlight < MOST && !(ofWaiters.isEmpty() && ofNewcomers.isEmpty())) {
            if ((ofWaiters.isEmpty() ? ofNewcomers : ofWaiters).remove().getAsBoolean()) {
                inFlight++;
            }
        }
    }
}
