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
 * @param setUidsByNode for each Redis node, the uids of those sets; an empty Optional if the node does not respond. The
 *     list is empty before the node set is bootstrapped
 */
record NamespaceVotes(List<Optional<Set<String>>> setUidsByNode) {

    static final NamespaceVotes UNKNOWN = new NamespaceVotes(List.of());

    /** Returns how many Redis nodes vote on the logical set with this uid. */
    int countVotes(String uid) {
        return (int) setUidsByNode.stream()
                .filter(sets -> sets.filter(all -> all.contains(uid)).isPresent())
                .count();
    }

    boolean doAllRespond() {
        return !setUidsByNode.isEmpty() && setUidsByNode.stream().allMatch(Optional::isPresent);
    }

    /** Returns those of these logical sets whose quorum excludes at least one reachable Redis node. */
    Set<String> setsWithMissingVotes(Collection<String> uids) {
        return uids.stream()
                .filter(uid -> setUidsByNode.stream().flatMap(Optional::stream).anyMatch(sets -> !sets.contains(uid)))
                .collect(Collectors.toSet());
    }

    /**
     * Returns the states of the Redis nodes, adjusted for the namespaces' logical sets. A voting node is reported as
     * quarantined if it does not vote yet on one of the sets that {@code awaited} requires.
     *
     * @param seen the states of the nodes on the cluster's own set
     * @param awaited returns the logical sets that a node must vote on, by the node's name
     */
    List<Node> applyToNodes(List<Node> seen, Function<String, Set<String>> awaited) {
        return setUidsByNode.isEmpty()
                ? seen
                : IntStream.range(0, seen.size())
                        .mapToObj(slot -> applyToNode(
                                seen.get(slot),
                                setUidsByNode.get(slot),
                                awaited.apply(seen.get(slot).name())))
                        .toList();
    }

    private static Node applyToNode(Node node, Optional<Set<String>> voting, Set<String> awaited) {
        if (node.state() != State.Voting) {
            return node;
        }
        if (voting.isEmpty()) {
            return new Node(node.name(), node.address(), State.Unreachable, "it stopped answering");
        }
        long missing =
                awaited.stream().filter(uid -> !voting.get().contains(uid)).count();
        return missing == 0
                ? node
                : new Node(
                        node.name(),
                        node.address(),
                        State.Quarantined,
                        "it has no vote yet on the locks of " + missing
                                + (missing == 1 ? " namespace" : " namespaces"));
    }
}
