package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The retry callbacks of the leases whose renewal some Redis node has missed. They run as soon as a node comes back in
 * quarantine, because an empty node extends only a vote that is still valid. Only engine tasks use it.
 */
final class RenewalRetries {
    private final Set<Runnable> pendingRetries = new LinkedHashSet<>();

    void add(Runnable retry) {
        pendingRetries.add(retry);
    }

    void remove(Runnable retry) {
        pendingRetries.remove(retry);
    }

    void runAll() {
        List<Runnable> due = List.copyOf(pendingRetries);
        pendingRetries.clear();
        due.forEach(Runnable::run);
    }
}
