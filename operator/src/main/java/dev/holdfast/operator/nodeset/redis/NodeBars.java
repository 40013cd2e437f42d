package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.contract.LockFile;
import dev.holdfast.contract.PodContract;
import dev.holdfast.contract.Sharing;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.redis.EndedLeases;
import dev.holdfast.redlock.redis.LockBar;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.SharedNodes;
import dev.holdfast.redlock.redis.UnreachableHolder;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The operator's administrative operations on locks in Redis: pausing and resuming a lock (see {@link LockBar}),
 * releasing the leases of terminated pods, marking holders as unreachable, and reading lock entries. Calls block on
 * Redis unless stated otherwise. Thread-safe.
 */
public final class NodeBars {

    private final NodeClient nodes;
    private final Function<RedisNodeSet, NodeClient.Credentials> credentials;
    private final Environment environment = new SystemEnvironment();

    public NodeBars(NodeClient nodes, Function<RedisNodeSet, NodeClient.Credentials> credentials) {
        this.nodes = nodes;
        this.credentials = credentials;
    }

    /**
     * The state of a lock on the Redis nodes after an attempt to pause it.
     *
     * @param isBarred whether the lock is fully paused: no pod holds a slot or can acquire one
     * @param hasQuorum whether a quorum of nodes responded and votes
     * @param greatestToken if the lock is paused, an upper limit for the fencing tokens of all its holders on these
     *     nodes
     * @param leases the leases that may still be valid
     * @param faults a readable explanation for each node that did not count
     */
    public record Finding(
            boolean isBarred, boolean hasQuorum, long greatestToken, List<RunningLease> leases, List<String> faults) {}

    /**
     * A lease that may still be valid.
     *
     * @param pod the holder's pod name, or {@code pod.cluster} for a pod of another cluster
     * @param isDisplaced whether the Redis nodes refuse to renew the lease
     */
    public record RunningLease(String pod, long token, boolean isDisplaced) {}

    /**
     * Pauses one lock by setting pause markers on its slots. Not thread-safe, because it tracks how long it has
     * observed each lease.
     */
    public final class Bar {
        private final LockBar bar;

        private Bar(LockBar bar) {
            this.bar = bar;
        }

        /**
         * Sets pause markers on the slots that are free, and returns the resulting state.
         *
         * @param told the nodes as given in the lock file: the set itself, or a logical set on its nodes
         * @param displaced the pods of this cluster whose leases the nodes must no longer renew
         * @param watchFor how long to wait for releases
         */
        public Finding advance(RedisNodeSet set, LockFile.Nodes told, Set<String> displaced, Duration watchFor) {
            // Displace only this cluster's pods. Only a pod's own operator knows whether it would keep working without
            // the lock.
            Set<String> holders = told.sharing()
                    .map(sharing -> displaced.stream()
                            .map(pod -> Sharing.holder(pod, sharing.cluster()))
                            .collect(Collectors.toSet()))
                    .orElse(displaced);
            LockBar.Survey survey;
            try {
                survey = nodes.shared(
                        set,
                        credentials.apply(set),
                        it -> bar.advance(nodesOf(it, told), it.resolver(), holders::contains, watchFor));
            } catch (IllegalArgumentException e) {
                // A set that was stored earlier may have an address that the current CRD would reject.
                return new Finding(false, false, 0, List.of(), List.of(String.valueOf(e.getMessage())));
            }
            return new Finding(
                    survey.isBarred(),
                    survey.faults().size() <= NodeSetNames.addresses(set).size() / 2,
                    survey.greatestToken(),
                    survey.leases().stream()
                            .map(lease -> new RunningLease(
                                    told.sharing()
                                            .map(sharing -> sharing.shortName(lease.holder()))
                                            .orElse(lease.holder()),
                                    lease.token(),
                                    lease.isDisplaced()))
                            .toList(),
                    survey.faults());
        }
    }

    private static NodeSet nodesOf(SharedNodes nodes, LockFile.Nodes told) {
        NodeSet set = nodes.set(told.uid());
        return told.sharing().map(sharing -> set.sharedBy(sharing.ownFirst())).orElse(set);
    }

    /** Creates the object that pauses a lock. This call does not access Redis. */
    public Bar of(String lock, boolean hasShards) {
        String successor = PodContract.SUSPENDING_SUCCESSOR;
        return new Bar(
                hasShards ? LockBar.ofShards(lock, successor, environment) : new LockBar(lock, successor, environment));
    }

    /**
     * Releases the leases of a terminated pod; see {@link EndedLeases#release}. The next holder still waits for
     * {@code lockDelay}, because a query of the old pod may rely on a validity that its sidecar could not wait out.
     * Runs asynchronously, so that an unresponsive Redis node does not delay updating the Service for the next holder.
     */
    public void release(RedisNodeSet set, LockFile.Nodes told, String lock, String pod, Map<Integer, Long> tokens) {
        String holder = holder(told, pod);
        SharedNodes shared = nodes.shared(set, credentials.apply(set), Function.identity());
        NodeSet on = nodesOf(shared, told);
        Thread.ofVirtual()
                .name("release-ended")
                .start(() -> EndedLeases.release(on, shared.resolver(), lock, holder, tokens, true));
    }

    /**
     * Marks a lock's holder as unreachable; see {@link UnreachableHolder#mark}. Runs asynchronously, because one of the
     * Redis nodes is often unreachable along with the pod.
     */
    public void markUnreachable(RedisNodeSet set, LockFile.Nodes told, String lock, String pod, Duration stays) {
        SharedNodes shared = nodes.shared(set, credentials.apply(set), Function.identity());
        NodeSet on = nodesOf(shared, told);
        Thread.ofVirtual()
                .name("mark-unreachable")
                .start(() -> UnreachableHolder.mark(on, shared.resolver(), lock, holder(told, pod), stays));
    }

    private static String holder(LockFile.Nodes told, String pod) {
        return told.sharing()
                .map(sharing -> Sharing.holder(pod, sharing.cluster()))
                .orElse(pod);
    }

    /** Reads the Redis entries of locks. See {@link NodeClient#entries}. */
    public NodeEntries entries(RedisNodeSet set, Map<String, Map<String, Integer>> slots) {
        return nodes.entries(set, credentials.apply(set), slots);
    }

    /** Removes a lock's pause markers, so that pods can acquire it again. Returns whether all nodes confirmed that. */
    public boolean lift(RedisNodeSet set, LockFile.Nodes told, String lock) {
        try {
            return nodes.shared(
                    set, credentials.apply(set), it -> LockBar.lift(nodesOf(it, told), it.resolver(), lock));
        } catch (IllegalArgumentException _) {
            return false; // The set's status already reports the invalid configuration.
        }
    }
}
