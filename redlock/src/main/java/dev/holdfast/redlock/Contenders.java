package dev.holdfast.redlock;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntConsumer;

/** What the contenders of one process share. Only tasks call its methods. */
final class Contenders {

    final Engine engine;
    final Claims claims;
    final RedlockObserver observer;
    final AttemptLimit attempts = new AttemptLimit();
    final Pacing attemptsOfStandbys;
    final Pacing pollsOfStandbys;

    /** Ends each contender that waits or holds. */
    private final Set<Runnable> ends = new HashSet<>();

    /** As many as there are keys that callers may try in turn, because a try needs what the last one has seen. */
    private final Map<String, RecordWatch> watches = new LruMap<>(8192);

    /** Makes each waiter poll a node. By the waiters' ids, which is their order in the queues. */
    private final Map<String, IntConsumer> polls = new TreeMap<>();

    private final Map<Line.Entrance, Line> lines = new HashMap<>();

    Contenders(Engine engine, Claims claims, RedlockObserver observer) {
        this.engine = engine;
        this.claims = claims;
        this.observer = observer;
        this.attemptsOfStandbys = Pacing.ofAttempts(engine);
        this.pollsOfStandbys = Pacing.ofPolls(engine);
    }

    /** Runs {@code end} when the engine is closed. False if it is closed already. */
    boolean register(Runnable end) {
        return !engine.isClosed() && ends.add(end);
    }

    void unregister(Runnable end) {
        ends.remove(end);
    }

    void end() {
        List.copyOf(ends).forEach(Runnable::run);
    }

    /** What earlier contenders have seen of this lock, or else the given watch. */
    RecordWatch earlierWatch(String lock, RecordWatch otherwise) {
        return watches.getOrDefault(lock, otherwise);
    }

    void remember(String lock, RecordWatch watch) {
        if (watch.isAnyTaken()) {
            watches.put(lock, watch);
        } else {
            watches.remove(lock);
        }
    }

    /** Reads a lock from each node, for later contenders. */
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

    /** The line in which others wait already, or else a new one that begins with what this waiter has seen. */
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

    /** A node votes again. The waiters' last poll may have missed it, and the next is far away if leases are long. */
    void poll(int node) {
        List.copyOf(polls.values()).forEach(poll -> poll.accept(node));
    }
}
