package dev.holdfast.redlock;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntConsumer;

/**
 * The state that all contenders of one engine share: limits, local wait queues and cached observations. Only engine
 * tasks call its methods.
 */
final class Contenders {

    final Engine engine;
    final Claims claims;
    final RedlockObserver observer;
    final AttemptLimit attempts = new AttemptLimit();
    final Pacing attemptsOfStandbys;
    final Pacing pollsOfStandbys;

    /** The close handler of each contender that is waiting or holds a lease. */
    private final Set<Runnable> ends = new HashSet<>();

    /**
     * The observations of earlier contenders, by slot name. A caller that only retries needs them to detect a crashed
     * holder, so the cache must cover all keys that callers may try in rotation.
     */
    private final Map<String, RecordWatch> watches = new LruMap<>(8192);

    /**
     * For each queued waiter, a function that polls the node with a given index. Sorted by waiter id, which is the
     * queue order.
     */
    private final Map<String, IntConsumer> polls = new TreeMap<>();

    private final Map<Line.Entrance, Line> lines = new HashMap<>();

    Contenders(Engine engine, Claims claims, RedlockObserver observer) {
        this.engine = engine;
        this.claims = claims;
        this.observer = observer;
        this.attemptsOfStandbys = Pacing.ofAttempts(engine);
        this.pollsOfStandbys = Pacing.ofPolls(engine);
    }

    /** Registers a handler that runs when the engine closes. Returns false if the engine is already closed. */
    boolean register(Runnable end) {
        return !engine.isClosed() && ends.add(end);
    }

    void unregister(Runnable end) {
        ends.remove(end);
    }

    void end() {
        List.copyOf(ends).forEach(Runnable::run);
    }

    /** Returns the cached observations of earlier contenders for this lock, or the given watch if there are none. */
    RecordWatch earlierWatch(String lock, RecordWatch otherwise) {
        return watches.getOrDefault(lock, otherwise);
    }

    /** Caches the watch for later contenders, or evicts the cached one if the lock is free on all nodes. */
    void remember(String lock, RecordWatch watch) {
        if (watch.isAnyTaken()) {
            watches.put(lock, watch);
        } else {
            watches.remove(lock);
        }
    }

    /** Reads a lock's record from each node, and caches the observations for later contenders. */
    void watch(String lock) {
        RecordWatch first = new RecordWatch(engine.rules, engine.nodes());
        for (int node = 0; node < engine.nodes(); node++) {
            int at = node;
            engine.ask(node, new Request.Observe(lock, "", 0), reply -> {
                if (reply instanceof Reply.Observed seen) {
                    RecordWatch watch = earlierWatch(lock, first);
                    watch.saw(at, seen.record(), seen.number(), engine.now());
                    remember(lock, watch);
                }
            });
        }
    }

    /**
     * Returns this process's local queue for the key, and creates it with this waiter's observations if there is none.
     */
    Line line(Line.Entrance key, RecordWatch watch, Tick since) {
        return lines.computeIfAbsent(key, _ -> new Line(watch, since));
    }

    void forget(Line.Entrance key) {
        lines.remove(key);
    }

    void joined(String waiter, IntConsumer poll) {
        polls.put(waiter, poll);
    }

    void left(String waiter) {
        polls.remove(waiter);
    }

    /**
     * Makes all waiters poll a node that has just regained its vote. Their last poll may have missed it, and with long
     * leases the next one is far away.
     */
    void poll(int node) {
        List.copyOf(polls.values()).forEach(poll -> poll.accept(node));
    }
}
