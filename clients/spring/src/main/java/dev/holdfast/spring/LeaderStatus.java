package dev.holdfast.spring;

import java.util.Optional;
import java.util.Set;

/**
 * A bean that reports whether this process is the leader. It never blocks. A hand-over does not wait for code that has
 * merely checked this status, so use {@link LeaderOnly} to guard work. Thread-safe.
 */
public final class LeaderStatus {

    private final JoinedElections elections;
    private final Optional<String> defaultLockName;

    /**
     * Creates the bean, and joins the election of the configured lock.
     *
     * @param defaultLockName the lock that the property {@code holdfast.leader} names, if any
     */
    LeaderStatus(JoinedElections elections, Optional<String> defaultLockName) {
        this.elections = elections;
        this.defaultLockName = defaultLockName;
        defaultLockName.ifPresent(elections::join);
    }

    /**
     * Returns whether this process is the leader of the default lock. That is the lock that {@code holdfast.leader}
     * names, or else the only lock that {@link LeaderOnly} methods use.
     *
     * @throws IllegalStateException if there is no such lock
     */
    public boolean isLeader() {
        Set<String> locks = defaultLockName.map(Set::of).orElseGet(elections::lockNames);
        if (locks.size() != 1) {
            throw new IllegalStateException(
                    "this process takes part in the elections " + locks + "; set holdfast.leader, or pass a lock");
        }
        return isLeader(locks.iterator().next());
    }

    /**
     * Returns whether this process leads a lock.
     *
     * @throws IllegalArgumentException if neither {@code holdfast.leader} nor a {@link LeaderOnly} names it
     */
    public boolean isLeader(String lock) {
        if (!elections.lockNames().contains(lock)) {
            throw new IllegalArgumentException("this process takes part in the elections " + elections.lockNames()
                    + "; name " + lock + " in holdfast.leader or in @LeaderOnly");
        }
        return elections.latestTerm(lock).filter(LeaderTerm::isLeader).isPresent();
    }
}
