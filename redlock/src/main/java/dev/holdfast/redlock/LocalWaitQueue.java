package dev.holdfast.redlock;

import dev.holdfast.redlock.Acquisition.Holder;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.SequencedSet;

/**
 * A FIFO queue of this process's waiters for one slot of a lock. Only the first four join the queue on the Redis nodes.
 * The others send and receive nothing, so the cost of a hand-over does not grow with their number.
 *
 * <p>Only engine tasks call its methods, except for {@link #holder()}.
 */
final class LocalWaitQueue {

    /**
     * How many of a process's waiters for one slot join the queue on the Redis nodes. The rest wait only in memory,
     * where other processes cannot see them.
     *
     * <p>The value must exceed {@link QueuedWaiter#ESTIMATED_QUEUE_RANK_THAT_TRIGGERS_POLL} by at least two. A waiter
     * of another process polls for its true rank when it believes that it is nearly first. That poll must still show
     * enough of this process's waiters ahead of it, even while one of them is acquiring the lock. Otherwise it would
     * overtake those that wait only in memory.
     */
    static final int MAX_WAITERS_IN_REDIS_QUEUE = 4;

    /**
     * The observations of the lock, which all local waiters share. Only the waiters in the Redis queue update them.
     * Without sharing, a waiter would start timing a crashed holder's lease only when it joins that queue, and might
     * time out before the lease expires.
     */
    final RecordWatch sharedRecordWatch;

    private final Tick firstWaiterStartedAt;
    private final SequencedSet<Waiter> waitersNotYetInRedisQueue = new LinkedHashSet<>(0);
    private int waitersInRedisQueueCount;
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
        /**
         * Called when the waiter becomes one of the first four in this process, and may join the queue on the Redis
         * nodes. Receives the number of this process's waiters that are ahead of it.
         */
        void onMayJoinRedisQueue(int waitersAhead);
    }

    void enter(Waiter waiter) {
        if (waitersInRedisQueueCount < MAX_WAITERS_IN_REDIS_QUEUE) {
            waiter.onMayJoinRedisQueue(waitersInRedisQueueCount++);
        } else {
            waitersNotYetInRedisQueue.add(waiter);
            refreshCachedLockHolder();
        }
    }

    void leave(Waiter waiter) {
        if (waitersNotYetInRedisQueue.remove(waiter)) {
            return;
        }
        waitersInRedisQueueCount--;
        if (!waitersNotYetInRedisQueue.isEmpty()) {
            enter(waitersNotYetInRedisQueue.removeFirst());
        }
    }

    boolean hasOneWaiter() {
        return waitersInRedisQueueCount == 1;
    }

    boolean isEmpty() {
        return waitersInRedisQueueCount == 0;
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
