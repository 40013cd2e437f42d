package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The leases that a node has not renewed. They retry as soon as a node returns, because an empty one extends only a vote
 * that is still valid. Only tasks of the engine use it.
 */
final class Retries {
    private final Set<Runnable> waiting = new LinkedHashSet<>();

    void add(Runnable retry) {
        waiting.add(retry);
    }

    void remove(Runnable retry) {
        waiting.remove(retry);
    }

    void runAll() {
        List<Runnable> due = List.copyOf(waiting);
        waiting.clear();
        due.forEach(Runnable::run);
    }
}
