package dev.holdfast.redlock;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The callbacks that retry the lease renewals which some Redis node has missed. They all run as soon as a node is seen
 * in quarantine, for example after a restart. A quarantined node gives no new votes, but can extend its earlier vote
 * for a lease while that vote is still valid. The retry must therefore arrive before that vote expires. Only engine
 * tasks use this class.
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
