package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * This process's waiters for one slot of a lock, in order of arrival. Only the first four join the queue on the Redis
 * nodes. The others send and receive nothing, so the cost of a hand-over does not grow with their number. A waiter that
 * continues an earlier wait may have arrived before some of those four, and then joins them.
 *
 * <p>Only engine tasks call its methods, except for {@link #holder()}.
 */
public final class LocalWaitQueue {

    /**
     * How many of a process's waiters for one slot join the queue on the Redis nodes. The rest wait only in memory,
     * where other processes cannot see them.
     *
     * <p>The value must exceed {@link QueuedWaiter#ESTIMATED_QUEUE_RANK_THAT_TRIGGERS_POLL} by at least two. A waiter
     * of another process polls for its true rank when it believes that it is nearly first. That poll must still show
     * enough of this process's waiters ahead of it, even while one of them is acquiring the lock. Otherwise it would
     * overtake those that wait only in memory.
     */
    public static final int MAX_WAITERS_IN_REDIS_QUEUE = 4;

    /**
     * The observations of the lock, which all local waiters share. Only the waiters in the Redis queue update them.
     * Without sharing, a waiter would start timing a crashed holder's lease only when it joins that queue, and might
     * time out before the lease expires.
     */
    final RecordWatch sharedRecordWatch;

    private final Tick firstWaiterStartedAt;
    private final List<Waiter> waitersInRedisQueue = new ArrayList<>(1);
    private final List<Waiter> waitersNotYetInRedisQueue = new ArrayList<>(0);
    private volatile Optional<Holder> holder = Optional.empty();

    /**
     * Creates an empty queue.
     *
     * @param firstWaiterStartedAt when the first waiter began to contend
     */
    LocalWaitQueue(RecordWatch watch, Tick firstWaiterStartedAt) {
        this.sharedRecordWatch = watch;
        this.firstWaiterStartedAt = firstWaiterStartedAt;
    }

    /**
     * Identifies a local queue. Try-locks and ordinary waiters for the same slot have separate queues.
     *
     * @param slotName the slot's name on the Redis nodes
     * @param isTryLock whether the waiters are try-locks, which let all other waiters go first
     */
    record QueueKey(String slotName, boolean isTryLock) {}

    interface Waiter {
        /** The waiter's position in the queue: the wall time in microseconds at which its caller began to wait. */
        long arrivalWallMicros();

        /**
         * Called when the waiter becomes one of the first four in this process, and may join the queue on the Redis
         * nodes. Receives the number of this process's waiters that are ahead of it.
         */
        void onMayJoinRedisQueue(int waitersAhead);
    }

    void enter(Waiter waiter) {
        if (positionIn(waitersInRedisQueue, waiter) < MAX_WAITERS_IN_REDIS_QUEUE) {
            joinRedisQueue(waiter);
        } else {
            waitersNotYetInRedisQueue.add(positionIn(waitersNotYetInRedisQueue, waiter), waiter);
            refreshCachedLockHolder();
        }
    }

    void leave(Waiter waiter) {
        if (!waitersInRedisQueue.remove(waiter)) {
            waitersNotYetInRedisQueue.remove(waiter);
        } else if (waitersInRedisQueue.size() < MAX_WAITERS_IN_REDIS_QUEUE && !waitersNotYetInRedisQueue.isEmpty()) {
            joinRedisQueue(waitersNotYetInRedisQueue.removeFirst());
        }
    }

    private void joinRedisQueue(Waiter waiter) {
        int ahead = positionIn(waitersInRedisQueue, waiter);
        waitersInRedisQueue.add(ahead, waiter);
        waiter.onMayJoinRedisQueue(ahead);
    }

    /** Counts the waiters of a sorted list that arrived no later than this one. It is usually all of them. */
    private static int positionIn(List<Waiter> waiters, Waiter waiter) {
        int position = waiters.size();
        while (position > 0 && waiters.get(position - 1).arrivalWallMicros() > waiter.arrivalWallMicros()) {
            position--;
        }
        return position;
    }

    boolean hasOneWaiter() {
        return waitersInRedisQueue.size() == 1;
    }

    boolean isEmpty() {
        return waitersInRedisQueue.isEmpty();
    }

    /** Refreshes the cached holder after the shared watch was updated. */
    void refreshCachedLockHolder() {
        if (!waitersNotYetInRedisQueue.isEmpty()) {
            holder = sharedRecordWatch.holder(firstWaiterStartedAt);
        }
    }

    /**
     * The slot's holder, for the waiters that have not joined the queue on the Redis nodes and so cannot observe it
     * themselves. Thread-safe.
     */
    Optional<Holder> holder() {
        return holder;
    }
}
