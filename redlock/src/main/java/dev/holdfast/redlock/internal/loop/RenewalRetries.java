package dev.holdfast.redlock.internal.loop;

import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The callbacks that retry the lease renewals which some Redis node has missed. They all run as soon as a node is seen
 * in quarantine, for example after a restart. A quarantined node gives no new votes, but can extend its earlier vote
 * for a lease while that vote is still valid. The retry must therefore arrive before that vote expires. Only engine
 * tasks use this class.
 */
public final class RenewalRetries {
    private final Set<Runnable> pendingRetries = new LinkedHashSet<>();

    public void add(Runnable retry) {
        pendingRetries.add(retry);
    }

    public void remove(Runnable retry) {
        pendingRetries.remove(retry);
    }

    public void runAll() {
        List<Runnable> due = List.copyOf(pendingRetries);
        pendingRetries.clear();
        due.forEach(Runnable::run);
    }
}
