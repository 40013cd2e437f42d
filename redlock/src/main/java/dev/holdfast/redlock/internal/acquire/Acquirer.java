package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import java.time.Duration;
import java.util.stream.Stream;

/**
 * Does the work of a {@link Contender}: a {@link SlotContender} for a lock with one holder, and a {@link SlotSearch}
 * for a lock with several. Thread-safe.
 */
interface Acquirer {

    /** Starts contending after this initial backoff. See {@link InternalContender#start(Duration)}. */
    void start(Duration initialBackoff);

    /** Moves the waiter to the queue position of this priority and preference. See {@link InternalContender#setPriority}. */
    void setPriority(CandidatePriority priority, int preference, boolean isRequestingLock);

    /** Stops contending. A lease that was acquired is released. */
    void withdraw();

    /** Stops contending, unless the listener has got a lease or is about to get one. */
    void stopWaiting();

    /** Whether the waiting caller could acquire the lock now. See {@link InternalContender#isTakeable}. */
    boolean isAcquirable();

    /** The holders of the slots that the caller waits for, as last reported by a quorum of nodes. */
    Stream<Holder> holders();

    /**
     * What a caller has requested.
     *
     * @param startedAt when the wait began. Older observations of the lock do not identify its holder
     * @param arrivalWallMicros the caller's position in the lock's queue
     */
    record LockCall(Lock lock, WaitMode waitMode, Tick startedAt, long arrivalWallMicros) {}
}
