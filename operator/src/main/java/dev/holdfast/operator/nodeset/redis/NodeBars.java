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

/** Makes the nodes refuse suspended locks, as {@link LockBar} says, frees the locks of ended pods, marks unreachable ones, and reads entries. Calls block for round trips. Thread-safe. */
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

    /** A lease that may still run. If it is displaced, the nodes no longer renew it. A pod elsewhere is pod.cluster. */
    public record RunningLease(String pod, long token, boolean isDisplaced) {}

    /** The bar of one lock. It remembers for how long it has watched leases, so only one thread at a time may use it. */
    public final class Bar {
        private final LockBar bar;

        private Bar(LockBar bar) {
            this.bar = bar;
        }

        /**
         * Bars the slots that are free.
         *
         * @param told the set itself, or a logical set on its nodes
         * @param displaced the pods of this cluster whose leases the nodes must no longer renew
         * @param watchFor how long to wait for releases
         */
        public Finding advance(RedisNodeSet set, LockFile.Nodes told, Set<String> displaced, Duration watchFor) {
            // Only its own operator knows whether a pod would go on without the lock.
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
                // A stored set may have an address that newer definitions refuse.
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

    /** Changes nothing on the nodes yet. */
    public Bar of(String lock, boolean hasShards) {
        String successor = PodContract.SUSPENDING_SUCCESSOR;
        return new Bar(
                hasShards ? LockBar.ofShards(lock, successor, environment) : new LockBar(lock, successor, environment));
    }

    /**
     * See {@link EndedLeases#release}. The next holder waits for {@code lockDelay}, because a query may still rely on a validity that the
     * sidecar could not wait for. Returns at once, because a silent node must not delay the next holder's Service.
     */
    public void release(RedisNodeSet set, LockFile.Nodes told, String lock, String pod, Map<Integer, Long> tokens) {
        String holder = holder(told, pod);
        SharedNodes shared = nodes.shared(set, credentials.apply(set), Function.identity());
        NodeSet on = nodesOf(shared, told);
        Thread.ofVirtual()
                .name("release-ended")
                .start(() -> EndedLeases.release(on, shared.resolver(), lock, holder, tokens, true));
    }

    /** See {@link UnreachableHolder#mark}. Returns at once, because one Redis node is often as unreachable as the pod. */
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

    /** See {@link NodeClient#entries}. */
    public NodeEntries entries(RedisNodeSet set, Map<String, Map<String, Integer>> slots) {
        return nodes.entries(set, credentials.apply(set), slots);
    }

    /** Lets pods acquire a lock again. Returns whether all nodes have confirmed that. */
    public boolean lift(RedisNodeSet set, LockFile.Nodes told, String lock) {
        try {
            return nodes.shared(
                    set, credentials.apply(set), it -> LockBar.lift(nodesOf(it, told), it.resolver(), lock));
        } catch (IllegalArgumentException _) {
            return false; // The set's status says what is wrong with it.
        }
    }
}
