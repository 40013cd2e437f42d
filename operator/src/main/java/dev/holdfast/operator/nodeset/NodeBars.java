package dev.holdfast.operator.nodeset;

import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.redis.LockBar;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/** Makes the nodes refuse suspended locks. {@link LockBar} says how. Calls block for round trips. Thread-safe. */
public final class NodeBars {

    private final NodeClient nodes;
    private final Function<RedisNodeSet, NodeClient.Credentials> credentials;
    private final Environment environment = new SystemEnvironment();

    public NodeBars(NodeClient nodes, Function<RedisNodeSet, NodeClient.Credentials> credentials) {
        this.nodes = nodes;
        this.credentials = credentials;
    }

    /**
     * What the nodes show of a lock.
     *
     * @param isBarred whether no pod holds a slot or can acquire one
     * @param hasQuorum whether enough nodes have answered and vote
     * @param greatestToken if the lock is barred, no holder on these nodes had a greater fencing token
     * @param leases those that may still run
     * @param faults why nodes do not count, for people
     */
    public record Finding(
            boolean isBarred, boolean hasQuorum, long greatestToken, List<RunningLease> leases, List<String> faults) {}

    /** A lease that may still run. If it is displaced, the nodes no longer renew it. */
    public record RunningLease(String pod, long token, boolean isDisplaced) {}

    /** The bar of one lock. It remembers for how long it has watched leases, so only one thread at a time may use it. */
    public final class Bar {
        private final LockBar bar;

        private Bar(String lock) {
            this.bar = new LockBar(lock, PodContract.SUSPENDING_SUCCESSOR, environment);
        }

        /**
         * Bars the slots that are free.
         *
         * @param uid of the set itself, or of a logical set on its nodes
         * @param displaced the pods whose leases the nodes must no longer renew
         * @param watchFor how long to wait for releases
         */
        public Finding advance(RedisNodeSet set, String uid, Set<String> displaced, Duration watchFor) {
            LockBar.Survey survey;
            try {
                survey = nodes.shared(
                        set, credentials.apply(set), it -> bar.advance(it.set(uid), displaced::contains, watchFor));
            } catch (IllegalArgumentException e) {
                // A stored set may have an address that newer definitions refuse.
                return new Finding(false, false, 0, List.of(), List.of(String.valueOf(e.getMessage())));
            }
            return new Finding(
                    survey.isBarred(),
                    survey.faults().size() <= NodeSetNames.addresses(set).size() / 2,
                    survey.greatestToken(),
                    survey.leases().stream()
                            .map(lease -> new RunningLease(lease.holder(), lease.token(), lease.isDisplaced()))
                            .toList(),
                    survey.faults());
        }
    }

    /** Changes nothing on the nodes yet. */
    public Bar of(String lock) {
        return new Bar(lock);
    }

    /** Lets pods acquire a lock again. Returns whether all nodes have confirmed that. */
    public boolean lift(RedisNodeSet set, String uid, String lock) {
        try {
            return nodes.shared(set, credentials.apply(set), it -> LockBar.lift(it.set(uid), lock));
        } catch (IllegalArgumentException _) {
            return false; // The set's status says what is wrong with it.
        }
    }
}
