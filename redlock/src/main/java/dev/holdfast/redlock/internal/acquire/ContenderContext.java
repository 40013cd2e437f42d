package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.RedlockObserver;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.lease.ClaimRegistry;
import dev.holdfast.redlock.internal.loop.CongestionThrottle;
import dev.holdfast.redlock.internal.loop.Engine;
import dev.holdfast.redlock.internal.protocol.LruMap;
import dev.holdfast.redlock.internal.protocol.RecordWatch;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The state that all contenders of one engine share: limits, local wait queues and cached observations. Only engine
 * tasks call its methods.
 */
public final class ContenderContext {

    public final Engine engine;
    public final ClaimRegistry claimRegistry;
    final RedlockObserver observer;
    final AttemptLimiter attemptLimiter = new AttemptLimiter();
    final SlotWatchLimiter slotWatchLimiter = new SlotWatchLimiter();
    final SlotScanner slotScanner;
    final CongestionThrottle standbyAttemptThrottle;
    public final CongestionThrottle standbyPollThrottle;

    /** The close handler of each contender that is waiting or holds a lease. */
    private final Set<Runnable> engineCloseHandlers = new HashSet<>();

    /**
     * The lock records that earlier contenders of this process have seen, and since when, by slot name. A crashed
     * holder is detected by seeing its record unchanged for a whole lease. Without this cache, a caller that repeats
     * single attempts would restart that timing with each one, and wait for a whole lease once the holder is overdue.
     * An entry needs about a kilobyte.
     */
    private final Map<String, RecordWatch> recordWatchesBySlotName = new LruMap<>(4096);

    /**
     * For each waiter in a queue on Redis, a function that polls the Redis node with a given index. Sorted by waiter
     * id, which is the queue order.
     */
    private final Map<String, IntConsumer> pollersByWaiterId = new TreeMap<>();

    private final Map<LocalWaitQueue.QueueKey, LocalWaitQueue> localQueues = new HashMap<>();

    public ContenderContext(Engine engine, ClaimRegistry claimRegistry, RedlockObserver observer) {
        this.engine = engine;
        this.claimRegistry = claimRegistry;
        this.observer = observer;
        this.slotScanner = new SlotScanner(engine);
        this.standbyAttemptThrottle = CongestionThrottle.forAttempts(engine);
        this.standbyPollThrottle = CongestionThrottle.forPolls(engine);
    }

    /** Registers a handler that runs when the engine closes. Returns false if the engine is already closed. */
    boolean addCloseHandler(Runnable handler) {
        return !engine.isClosed() && engineCloseHandlers.add(handler);
    }

    void removeCloseHandler(Runnable handler) {
        engineCloseHandlers.remove(handler);
    }

    public void runCloseHandlers() {
        List.copyOf(engineCloseHandlers).forEach(Runnable::run);
    }

    /** Returns the cached observations of earlier contenders for this lock, or the given watch if there are none. */
    RecordWatch cachedWatchOrDefault(String slotName, RecordWatch otherwise) {
        return recordWatchesBySlotName.getOrDefault(slotName, otherwise);
    }

    /** Caches the watch for later contenders, or evicts the cached one if the lock is free on all nodes. */
    void cacheWatchUnlessLockIsFree(String lock, RecordWatch watch) {
        if (watch.isTakenOnAnyNode()) {
            recordWatchesBySlotName.put(lock, watch);
        } else {
            recordWatchesBySlotName.remove(lock);
        }
    }

    /** Returns the cached observations of this slot; null if there are none, or if it was free on all nodes. */
    @Nullable
    RecordWatch cachedWatch(String slotName) {
        return recordWatchesBySlotName.get(slotName);
    }

    /** Adds the record that a node has shown to the cached observations, for later contenders. */
    void cacheObservation(String slotName, int node, Reply.Observed seen) {
        RecordWatch watch = cachedWatch(slotName);
        if (watch == null) {
            watch = new RecordWatch(engine.rules, engine.nodeCount());
        }
        watch.recordObservation(node, seen.record(), seen.maxToken(), engine.now());
        cacheWatchUnlessLockIsFree(slotName, watch);
    }

    /** Reads a lock's record from each node, and caches the observations for later contenders. */
    public void prefetchLockRecord(String lock) {
        for (int node = 0; node < engine.nodeCount(); node++) {
            int at = node;
            engine.send(node, new Request.Observe(lock, "", 0), reply -> {
                if (reply instanceof Reply.Observed seen) {
                    cacheObservation(lock, at, seen);
                }
            });
        }
    }

    /**
     * Returns this process's local queue for the key, and creates it with this waiter's observations if there is none.
     */
    LocalWaitQueue getOrCreateLocalQueue(LocalWaitQueue.QueueKey key, RecordWatch watch, Tick since) {
        return localQueues.computeIfAbsent(key, _ -> new LocalWaitQueue(watch, since));
    }

    void removeLocalQueue(LocalWaitQueue.QueueKey key) {
        localQueues.remove(key);
    }

    void addPoller(String waiter, IntConsumer poll) {
        pollersByWaiterId.put(waiter, poll);
    }

    void removePoller(String waiter) {
        pollersByWaiterId.remove(waiter);
    }

    /**
     * Makes all waiters poll a Redis node that has just begun to vote again. Their last poll may have got no result
     * from it, and with long leases the next regular poll is a long time away.
     */
    public void pollNodeForAllWaiters(int node) {
        List.copyOf(pollersByWaiterId.values()).forEach(poll -> poll.accept(node));
    }
}
