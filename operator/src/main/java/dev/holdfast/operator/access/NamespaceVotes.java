package dev.holdfast.operator.access;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * For each node of the cluster's Redis, the namespaces' logical node sets on which it votes, that is, counts toward the
 * quorum.
 *
 * @param votingSetUidsByNodeIndex for each Redis node, the uids of those sets; an empty Optional if the node does not respond. The
 *     list is empty before the node set is bootstrapped
 */
record NamespaceVotes(List<Optional<Set<String>>> votingSetUidsByNodeIndex) {

    static final NamespaceVotes UNKNOWN = new NamespaceVotes(List.of());

    /** Returns how many Redis nodes vote on the logical set with this uid. */
    int countVotingNodes(String uid) {
        return (int) votingSetUidsByNodeIndex.stream()
                .filter(sets -> sets.filter(all -> all.contains(uid)).isPresent())
                .count();
    }

    boolean areAllNodesReachable() {
        return !votingSetUidsByNodeIndex.isEmpty()
                && votingSetUidsByNodeIndex.stream().allMatch(Optional::isPresent);
    }

    /** Returns those of these logical sets whose quorum excludes at least one reachable Redis node. */
    Set<String> setUidsWithNonVotingNodes(Collection<String> uids) {
        return uids.stream()
                .filter(uid -> votingSetUidsByNodeIndex.stream()
                        .flatMap(Optional::stream)
                        .anyMatch(sets -> !sets.contains(uid)))
                .collect(Collectors.toSet());
    }

    /**
     * Returns the states of the Redis nodes, adjusted for the namespaces' logical sets. Only nodes in the state Voting
     * can change. Such a node becomes Unreachable if it did not respond to the query for its logical sets. It becomes
     * Quarantined if it does not count toward the quorum of all its required sets yet.
     *
     * @param nodeStates the states of the nodes on the RedisNodeSet itself, regardless of any namespace
     * @param requiredSetUidsByNodeName returns the logical sets that a node must vote on, by the node's name
     */
    List<Node> markQuarantinedUnlessVotingOnSets(
            List<Node> nodeStates, Function<String, Set<String>> requiredSetUidsByNodeName) {
        return votingSetUidsByNodeIndex.isEmpty()
                ? nodeStates
                : IntStream.range(0, nodeStates.size())
                        .mapToObj(slot -> markNodeQuarantinedUnlessVoting(
                                nodeStates.get(slot),
                                votingSetUidsByNodeIndex.get(slot),
                                requiredSetUidsByNodeName.apply(
                                        nodeStates.get(slot).name())))
                        .toList();
    }

    private static Node markNodeQuarantinedUnlessVoting(
            Node node, Optional<Set<String>> votingSetUids, Set<String> awaited) {
        if (node.state() != State.Voting) {
            return node;
        }
        if (votingSetUids.isEmpty()) {
            return new Node(node.name(), node.address(), State.Unreachable, "it stopped answering", null);
        }
        long missing = awaited.stream()
                .filter(uid -> !votingSetUids.get().contains(uid))
                .count();
        return missing == 0
                ? node
                : new Node(
                        node.name(),
                        node.address(),
                        State.Quarantined,
                        "it has no vote yet on the locks of " + missing + (missing == 1 ? " namespace" : " namespaces"),
                        null);
    }
}
