package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The retry callbacks of the leases whose renewal some Redis node has missed. They run as soon as a node comes back in
 * quarantine, because an empty node extends only a vote that is still valid. Only engine tasks use it.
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
