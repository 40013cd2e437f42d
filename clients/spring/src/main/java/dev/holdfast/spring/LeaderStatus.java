package dev.holdfast.spring;

import java.util.Optional;
import java.util.Set;

/**
 * A bean that says whether this process leads. It never blocks. A hand-over does not wait for code that has only asked, so
 * guard work with {@link LeaderOnly}. Thread-safe.
 */
public final class LeaderStatus {

    private final JoinedElections elections;
    private final Optional<String> configured;

    /** @param configured the lock of {@code holdfast.leader} */
    LeaderStatus(JoinedElections elections, Optional<String> configured) {
        this.elections = elections;
        this.configured = configured;
        configured.ifPresent(elections::join);
    }

    /**
     * Returns whether this process leads the lock of {@code holdfast.leader}, or else the only one of {@link LeaderOnly}.
     *
     * @throws IllegalStateException if there is no such lock
     */
    public boolean isLeader() {
        Set<String> locks = configured.map(Set::of).orElseGet(elections::locks);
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
        if (!elections.locks().contains(lock)) {
            throw new IllegalArgumentException("this process takes part in the elections " + elections.locks()
                    + "; name " + lock + " in holdfast.leader or in @LeaderOnly");
        }
        return elections.term(lock).filter(LeaderTerm::isLeader).isPresent();
    }
}
