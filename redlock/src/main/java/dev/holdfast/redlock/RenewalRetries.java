package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The callbacks that retry the renewals which some Redis node has missed. They run as soon as a node is seen in
 * quarantine, for example after a restart. The retry is urgent, because such a node's reply counts only while its
 * previous acknowledgement of the lease is still valid. Only engine tasks use it.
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
