package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Acquisition.Holder;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.loop.CongestionMonitor;
import dev.holdfast.redlock.internal.loop.CongestionThrottle;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.loop.RequestBatcher;
import dev.holdfast.redlock.internal.loop.RequestBatcher.Batch;
import dev.holdfast.redlock.internal.protocol.CandidatePriority;
import dev.holdfast.redlock.internal.protocol.LeaseTiming;
import dev.holdfast.redlock.internal.protocol.LockNode.Subscription;
import dev.holdfast.redlock.internal.protocol.LockRecord;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One waiter's membership in a lock's queue on the Redis nodes. It subscribes to the lock's changes on every node. It
 * also polls every node periodically, in case a notification was lost, and learns its rank from the responses.
 *
 * <p>Waiters make their attempts in rank order, slightly staggered, so that a release causes one attempt instead of a
 * thundering herd. Waiters with a higher priority ({@link CandidatePriority}) rank first and get a head start. This class only
 * decides when the waiter tries, so safety does not depend on it.
 *
 * <p>Two optimizations reduce the load. A waiter polls less often while it is notified of the holder's renewals, which
 * proves that notifications arrive. Far back in a fast-moving queue, it unsubscribes and only polls, so that a release
 * wakes few processes.
 *
 * <p>A waiter first enters its process's {@link LocalWaitQueue}. Its id preserves its position relative to the waiters of other
 * processes.
 */
final class QueuedWaiter implements LocalWaitQueue.Waiter {

    /** How much later each waiter tries than the one ahead of it. This is a few round trips. */
    static final long ATTEMPT_DELAY_PER_QUEUE_RANK_NANOS = 2_000_000;

    /**
     * The upper limit of the delay with which a waiter lets those ahead of it try first. Without it, the waiter could
     * wait long for waiters that are gone, because the nodes send no notification when a waiter leaves.
     */
    private static final long MAX_RANK_DELAY_NANOS = 64 * ATTEMPT_DELAY_PER_QUEUE_RANK_NANOS;

    /**
     * A waiter polls for its true rank in the queue when its own estimate drops to this value. The estimate may be too
     * low, because waiters that arrived earlier in other processes may have joined the Redis queue since the last poll.
     */
    static final int ESTIMATED_QUEUE_RANK_THAT_TRIGGERS_POLL = 1;

    /**
     * How long a lower-priority waiter delays its attempt if it is first in the queue. This usually leaves time for the
     * responses to a last poll, which would show a higher-priority waiter that has just joined.
     */
    private static final long ATTEMPT_DELAY_WHEN_FIRST_IN_QUEUE_NANOS = 12 * ATTEMPT_DELAY_PER_QUEUE_RANK_NANOS;

    /** Nodes remove a waiter from the queue after it has missed this many polls. */
    private static final int MISSED_POLLS_UNTIL_QUEUE_ENTRY_EXPIRES = 3;

    /**
     * The poll interval grows by {@link LeaseTiming#pollEvery} for each group of this many waiters ahead in the queue.
     */
    private static final int WAITERS_PER_EXTRA_POLL_INTERVAL = 32;

    /**
     * How many times {@link LeaseTiming#pollEvery} may be added to the poll interval when the waiter is far back in the
     * queue, or when the Redis nodes are congested.
     */
    private static final int MAX_EXTRA_POLL_INTERVALS = 7;

    /** The time that a process needs after an outage to reconnect and to see that a node votes. */
    private static final long QUEUE_REJOIN_TIME_AFTER_OUTAGE_NANOS = 1_500_000_000;

    /**
     * A waiter that polls less often because it receives notifications still polls at least this long before its queue
     * entry would expire. Each poll refreshes the entry.
     */
    private static final long QUEUE_ENTRY_EXPIRY_MARGIN_NANOS = 2 * LeaseTiming.MAX_REQUEST_TIMEOUT.toNanos();

    /**
     * A waiter with fewer than this many waiters ahead always subscribes to the lock's notifications. It may switch to
     * polling only with at least twice as many ahead.
     */
    private static final int ALWAYS_SUBSCRIBED_BELOW_RANK = 6;

    private final ContenderContext contenderContext;
    private final Engine engine;
    private final Lock lock;
    private final String slotName;
    private final LeaseTiming timing;
    private final long arrivalWallMicros;

    /** Whether the waiter is a try-lock, which lets all other waiters go first. */
    private final boolean isTryLock;

    /** Whether the waiter has no timeout, so that its polls may be throttled during congestion. */
    private final boolean waitsWithoutTimeout;

    /**
     * The task that polls the Redis nodes. It is stored in a field so that {@link CongestionThrottle} recognizes the
     * same instance, and queues it only once.
     */
    private final Runnable syncWithNodes = this::syncWithNodes;

    private final Observer observer;
    private final List<Subscription> subscriptions = new ArrayList<>(0);

    /** The number of waiters ahead of this one, by node index. */
    private final int[] queueRanksByNode;

    /** The attempt id in the last record that each node showed, by node index. */
    private final String[] lastSeenAttemptIdsByNode;

    private final RequestBatcher.BatchableTask batchedPollTask;
    private Environment.@Nullable Timer nextPollTimer;
    private volatile @Nullable LocalWaitQueue localQueue;
    private volatile boolean isInRedisQueue;
    private long pollIntervalNanos;
    private String waiterId;

    /** The waiter id that was last sent to the nodes; empty before the first poll and after leaving the queue. */
    private String lastSentWaiterId = "";

    /**
     * How long this waiter leaves a free lock to waiters with a higher priority or a better preference, before it tries
     * itself.
     */
    private long headStartForPreferredWaitersNanos;

    private int preferenceRank;
    private final BitSet nodesWithFailedPoll = new BitSet(0);
    private @Nullable Tick lastOutageAt;

    /**
     * The Redis nodes that have reported this waiter's rank in the queue since the last call of {@link #refreshRank}.
     */
    private BitSet nodesWithFreshRank = new BitSet(0);

    /**
     * For each Redis node, when it notified this waiter that the lock's holder had renewed; null unless its latest
     * notification was such a renewal.
     */
    private final @Nullable Tick[] lastRenewalNotificationAtByNode;

    /** When a notification of a new holder last moved this waiter forward in the queue. */
    private @Nullable Tick lastMovedUpInQueueAt;

    private Environment.@Nullable Timer unsubscribedPollTimer;

    QueuedWaiter(
            ContenderContext contenderContext,
            Lock lock,
            String slotName,
            LeaseTiming timing,
            String waiterId,
            long arrivalWallMicros,
            WaitMode waitMode,
            Observer observer) {
        this.contenderContext = contenderContext;
        this.engine = contenderContext.engine;
        this.isTryLock = waitMode instanceof WaitMode.WhileHolderSeemsCrashed;
        this.waitsWithoutTimeout = waitMode instanceof WaitMode.Forever;
        this.lock = lock;
        this.slotName = slotName;
        this.timing = timing;
        this.waiterId = waiterId;
        this.arrivalWallMicros = arrivalWallMicros;
        this.observer = observer;
        this.queueRanksByNode = new int[engine.nodeCount()];
        this.lastRenewalNotificationAtByNode = new @Nullable Tick[engine.nodeCount()];
        this.lastSeenAttemptIdsByNode = new String[engine.nodeCount()];
        Arrays.fill(lastSeenAttemptIdsByNode, LockRecord.FREE_LOCK_ATTEMPT_ID);
        this.batchedPollTask = engine.batcher.newBatchableTask(this::pollInBatch);
    }

    @Override
    public long arrivalWallMicros() {
        return arrivalWallMicros;
    }

    String waiterId() {
        return waiterId;
    }

    /**
     * Whether this waiter yields to waiters with a higher priority or a better preference, even if they arrive later.
     */
    boolean yieldsToHigherPriorityWaiters() {
        return headStartForPreferredWaitersNanos > 0;
    }

    /** Changes the waiter's id, and with it its queue position. The waiter keeps its subscriptions and observations. */
    void changePosition(String id, CandidatePriority priority, int newPreference) {
        String before = waiterId;
        headStartForPreferredWaitersNanos = priority.headStartForPreferredWaitersNanos(newPreference);
        preferenceRank = Math.clamp(newPreference, 0, CandidatePriority.LAST_PREFERENCE);
        waiterId = id;
        if (isInRedisQueue) {
            contenderContext.removePoller(before);
            contenderContext.addPoller(id, this::poll);
            refreshRank();
        }
    }

    /**
     * Returns the remaining nanoseconds for which the waiter lets preferred waiters rejoin after an outage; 0 or less
     * if none. After an outage of the nodes the queue is empty, and waiters rejoin it at different times.
     */
    long nanosUntilPreferredWaitersRejoin(Tick now) {
        return lastOutageAt == null
                ? 0
                : preferenceRank * QUEUE_REJOIN_TIME_AFTER_OUTAGE_NANOS - now.leastSince(lastOutageAt);
    }

    /**
     * Called when the lock becomes available. A waiter that yields to others refreshes its rank, because one with a
     * higher priority may have joined since the last poll.
     */
    void onLockAcquirable() {
        if (yieldsToHigherPriorityWaiters()) {
            refreshRank();
        }
    }

    /**
     * Polls all nodes for the current rank. It replaces {@link #nodesWithFreshRank} with a new set, so that late
     * responses to earlier polls do not count as fresh.
     */
    private void refreshRank() {
        nodesWithFreshRank = new BitSet(0);
        pollAllNodes();
    }

    /** Whether the waiter has joined the queue on the Redis nodes, and does not only wait in the local queue. */
    boolean isInRedisQueue() {
        return isInRedisQueue;
    }

    /**
     * Returns the lock's holder. A waiter that is only in the local queue does not observe the Redis nodes, so it gets
     * the holder that this queue has cached. Any other waiter gets the given holder. Thread-safe.
     */
    Optional<Holder> lockHolderFromLocalQueueOrElse(Optional<Holder> observed) {
        LocalWaitQueue in = localQueue;
        return in == null || isInRedisQueue ? observed : in.holder();
    }

    /**
     * Enters this process's local queue for the slot, unless the waiter is already in it.
     *
     * @param watch what the waiter has observed since it began to contend
     * @return the {@link RecordWatch} that this process's waiters share
     */
    RecordWatch enterLocalQueue(RecordWatch watch, Tick since) {
        LocalWaitQueue in = localQueue;
        if (in == null) {
            in = contenderContext.getOrCreateLocalQueue(new LocalWaitQueue.QueueKey(slotName, isTryLock), watch, since);
            in.enter(this);
            localQueue = in;
            engine.runAfterTask(() -> contenderContext.observer.joinedQueue(lock.name()));
        }
        return in.sharedRecordWatch;
    }

    /**
     * Joins the queue on the Redis nodes. Polls all nodes now, and each one again once its subscription is active, so
     * that no change is missed in between.
     */
    @Override
    public void onMayJoinRedisQueue(int ahead) {
        isInRedisQueue = true;
        Arrays.fill(queueRanksByNode, ahead);
        contenderContext.addPoller(waiterId, this::poll);
        subscribe();
        pollInBatch(engine.batcher.newSoloBatch());
    }

    private void subscribe() {
        for (int node = 0; node < queueRanksByNode.length; node++) {
            int at = node;
            subscriptions.add(engine.subscribe(node, slotName, () -> poll(at), change -> onChange(at, change)));
        }
    }

    private void unsubscribe() {
        subscriptions.forEach(Subscription::cancel);
        subscriptions.clear();
        if (unsubscribedPollTimer != null) {
            unsubscribedPollTimer.cancel();
        }
    }

    /**
     * Whether the waiter has unsubscribed from the lock's notifications, and only polls. Its view of the lock may then
     * be stale: a lock that it last saw free may have had several holders since.
     */
    boolean isPollingOnly() {
        return isInRedisQueue && subscriptions.isEmpty();
    }

    /**
     * Called when the waiter moves forward in the queue. A waiter that is far back in a fast-moving queue unsubscribes
     * from the lock's notifications and polls instead, because one poll then replaces the notifications of at least two
     * hand-overs. The waiter stays subscribed if it is a try-lock, if it yields to higher-priority waiters, or if this
     * process has other waiters for the slot, which would keep the shared subscription open anyway.
     */
    private void onMovedUpInQueue() {
        Tick now = engine.now();
        long handover = lastMovedUpInQueueAt == null ? MAX_RANK_DELAY_NANOS : now.mostSince(lastMovedUpInQueueAt);
        lastMovedUpInQueueAt = now;
        if (2 * handover <= attemptDelayNanos()
                && rank() >= 2 * ALWAYS_SUBSCRIBED_BELOW_RANK
                && !isPollingOnly()
                && !yieldsToHigherPriorityWaiters()
                && !isTryLock
                && localQueue != null
                && localQueue.hasOneWaiter()) {
            unsubscribe();
            schedulePollWhileUnsubscribed(handover);
        }
    }

    /**
     * Schedules the next poll of an unsubscribed waiter for when about half of the waiters ahead should have had the
     * lock. After that poll, the waiter subscribes again if few waiters are left ahead. It also does so if the queue
     * has not moved, because the waiters ahead may be gone.
     *
     * @param handOverIntervalNanos the recent time from one holder to the next, in nanoseconds
     */
    private void schedulePollWhileUnsubscribed(long handOverIntervalNanos) {
        int before = rank();
        long interval = Math.min(
                before
                        * Math.clamp(
                                handOverIntervalNanos / 2,
                                ATTEMPT_DELAY_PER_QUEUE_RANK_NANOS / 2,
                                ATTEMPT_DELAY_PER_QUEUE_RANK_NANOS),
                MAX_RANK_DELAY_NANOS);
        unsubscribedPollTimer = engine.schedule(interval, () -> {
            BitSet replied = new BitSet();
            IntConsumer decide = node -> {
                replied.set(node);
                if (replied.cardinality() != engine.quorum || !isPollingOnly()) {
                    return;
                }
                if (rank() < before && rank() >= ALWAYS_SUBSCRIBED_BELOW_RANK) {
                    schedulePollWhileUnsubscribed(interval / (before - rank()));
                } else {
                    subscribe();
                }
            };
            for (int node = 0; node < queueRanksByNode.length; node++) {
                poll(node, decide);
            }
        });
    }

    void leave() {
        LocalWaitQueue in = localQueue;
        if (in == null) {
            return;
        }
        localQueue = null;
        engine.runAfterTask(() -> contenderContext.observer.leftQueue(lock.name()));
        // Promote the next local waiter before withdrawing, so that this process stays in the nodes' queue and keeps
        // its subscriptions.
        in.leave(this);
        if (in.isEmpty()) {
            contenderContext.removeLocalQueue(new LocalWaitQueue.QueueKey(slotName, isTryLock));
        }
        if (isInRedisQueue) {
            leaveRedisQueue();
        }
    }

    private void leaveRedisQueue() {
        isInRedisQueue = false;
        contenderContext.removePoller(waiterId);
        unsubscribe();
        cancelNextPoll();
        pollAllNodes();
    }

    private void cancelNextPoll() {
        batchedPollTask.cancel();
        if (nextPollTimer != null) {
            nextPollTimer.cancel();
        }
    }

    /**
     * How many nanoseconds this waiter delays its attempt after the lock becomes available, so that those ahead go
     * first.
     */
    long attemptDelayNanos() {
        // A try-lock lets all other waiters go first, even later ones. Its rank omits those that have joined since its
        // last poll, so assume one more.
        long ahead = rank() + (isTryLock ? 1L : 0);
        long rankDelayNanos = Math.min(ahead * ATTEMPT_DELAY_PER_QUEUE_RANK_NANOS, MAX_RANK_DELAY_NANOS);
        boolean isFirst = ahead == 0 && nodesWithFreshRank.cardinality() >= engine.quorum;
        return yieldsToHigherPriorityWaiters()
                ? rankDelayNanos
                        + (isFirst ? ATTEMPT_DELAY_WHEN_FIRST_IN_QUEUE_NANOS : headStartForPreferredWaitersNanos)
                : rankDelayNanos;
    }

    /** How many waiters are ahead of this one: the median of the ranks on all nodes. */
    private int rank() {
        int[] sorted = queueRanksByNode.clone();
        Arrays.sort(sorted);
        return sorted[sorted.length / 2];
    }

    /** Polls all nodes as part of this batch, and schedules the next periodic poll. */
    private void pollInBatch(Batch round) {
        cancelNextPoll();
        double jitter = 0.75 + round.sharedJitterFraction() / 2;
        // Waiters far back poll less often: each poll makes the node count all waiters, and only the first ones must
        // detect a crashed holder quickly. Overloaded nodes get fewer polls too.
        int steps = (int) Math.min(
                Math.max(
                        rank() / WAITERS_PER_EXTRA_POLL_INTERVAL,
                        engine.congestionDelayNanos() / CongestionMonitor.CONGESTION_THRESHOLD_NANOS),
                MAX_EXTRA_POLL_INTERVALS);
        pollIntervalNanos = timing.pollEvery() * (1 + steps);
        long next = (long) (pollIntervalNanos * jitter);
        if (isNotifiedOfRenewals(round.startedAt)) {
            long latest = MISSED_POLLS_UNTIL_QUEUE_ENTRY_EXPIRES * timing.pollEvery() - QUEUE_ENTRY_EXPIRY_MARGIN_NANOS;
            next = Math.max(next, (long) (latest * (1 - round.sharedJitterFraction() / 10)));
        }
        nextPollTimer = engine.schedule(next, () -> batchedPollTask.runBatch(engine.now()));
        batchedPollTask.schedulePoll(round.startedAt, next);
        pollAllNodes();
    }

    private boolean isNotifiedOfRenewals(Tick now) {
        long recently = timing.renewEvery() + timing.operationTimeout();
        return Arrays.stream(lastRenewalNotificationAtByNode)
                .allMatch(at -> at != null && now.mostSince(at) <= recently);
    }

    private void pollAllNodes() {
        if (waitsWithoutTimeout) {
            contenderContext.standbyPollThrottle.submit(syncWithNodes);
        } else {
            syncWithNodes();
        }
    }

    /**
     * Removes the waiter's old id from the Redis queues if the id has changed or the waiter has left. Then polls all
     * nodes with the current id, if the waiter is still queued. Several changes since the last call are coalesced.
     */
    private void syncWithNodes() {
        removeOutdatedIdFromRedisQueue();
        for (int node = 0; node < queueRanksByNode.length; node++) {
            poll(node, _ -> {});
        }
    }

    private void removeOutdatedIdFromRedisQueue() {
        if (!lastSentWaiterId.isEmpty() && !(isInRedisQueue && lastSentWaiterId.equals(waiterId))) {
            for (int node = 0; node < queueRanksByNode.length; node++) {
                engine.send(node, new Request.Withdraw(slotName, lastSentWaiterId), _ -> {});
            }
            lastSentWaiterId = "";
        }
    }

    private void poll(int node) {
        if (waitsWithoutTimeout && engine.congestionDelayNanos() > 0) {
            pollAllNodes();
        } else {
            poll(node, _ -> {});
        }
    }

    private void poll(int node, IntConsumer afterReply) {
        if (isInRedisQueue) {
            removeOutdatedIdFromRedisQueue();
            lastSentWaiterId = waiterId;
            long ttlMillis = MISSED_POLLS_UNTIL_QUEUE_ENTRY_EXPIRES * pollIntervalNanos / 1_000_000;
            BitSet responded = nodesWithFreshRank;
            engine.send(node, new Request.Observe(slotName, waiterId, ttlMillis), reply -> {
                if (reply instanceof Reply.Observed) {
                    responded.set(node);
                }
                onPolled(node, reply);
                afterReply.accept(node);
            });
        }
    }

    private void onPolled(int node, Reply reply) {
        if (queueRanksByNode.length - nodesWithFailedPoll.cardinality() < engine.quorum) {
            lastOutageAt = engine.now();
        }
        nodesWithFailedPoll.set(node, !(reply instanceof Reply.Observed));
        if (reply instanceof Reply.Observed observed) {
            queueRanksByNode[node] = observed.rank();
            lastSeenAttemptIdsByNode[node] = observed.record().attempt();
            forwardObservation(node, observed);
        }
    }

    private void onChange(int node, Reply.Observed change) {
        LockRecord record = change.record();
        // A new holder is probably the first waiter of the queue, so estimate that our rank has dropped by one.
        if (!record.isFree()
                && !record.attempt().equals(lastSeenAttemptIdsByNode[node])
                && queueRanksByNode[node] > 0) {
            int before = rank();
            queueRanksByNode[node]--;
            if (rank() < before) {
                onMovedUpInQueue();
            }
            if (queueRanksByNode[node] == ESTIMATED_QUEUE_RANK_THAT_TRIGGERS_POLL) {
                poll(node);
            }
        }
        lastRenewalNotificationAtByNode[node] =
                record.isHeld() && record.attempt().equals(lastSeenAttemptIdsByNode[node]) ? engine.now() : null;
        lastSeenAttemptIdsByNode[node] = record.attempt();
        forwardObservation(node, change);
    }

    private void forwardObservation(int node, Reply.Observed observed) {
        observer.onObserved(node, observed);
        LocalWaitQueue in = localQueue;
        if (in != null) {
            in.refreshCachedLockHolder();
        }
    }

    /** Receives each record that a node reports, by poll or by notification. */
    @FunctionalInterface
    interface Observer {
        void onObserved(int node, Reply.Observed observed);
    }
}
