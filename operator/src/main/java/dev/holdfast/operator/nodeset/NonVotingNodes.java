package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * The Redis nodes of a set that do not count toward its quorum, because they are quarantined or unreachable. Describes
 * them for the set's status conditions.
 */
record NonVotingNodes(List<Node> nodes) {

    /** The condition reason for each kind of misconfiguration, in order of precedence. */
    private static final List<Map.Entry<FailureCause, String>> MISCONFIGURATION_REASONS = List.of(
            Map.entry(FailureCause.SEVERAL_SERVERS, "SeveralServers"),
            Map.entry(FailureCause.REPLACED, "Replaced"),
            Map.entry(FailureCause.IN_USE, "InUse"),
            Map.entry(FailureCause.REPLICATION, "Replication"));

    /**
     * The length at which an address or a failure reason is truncated. Users write the addresses, and a server may send
     * any text.
     */
    private static final int MAX_TEXT_CHARS = 300;

    static NonVotingNodes among(List<Node> nodeStates) {
        return new NonVotingNodes(
                nodeStates.stream().filter(node -> node.state() != State.Voting).toList());
    }

    /**
     * Returns the {@code reason} for the node set's status condition, such as {@code Replication}, if a known
     * misconfiguration keeps a Redis node out of the quorum.
     */
    Optional<String> misconfigurationReason(Map<String, FailureCause> causes) {
        return MISCONFIGURATION_REASONS.stream()
                .filter(mistake -> nodes.stream().anyMatch(node -> causes.get(node.name()) == mistake.getKey()))
                .map(Map.Entry::getValue)
                .findFirst();
    }

    /**
     * Returns a message suffix that lists the non-voting nodes, or an empty string if all vote. It changes only when
     * {@code status.nodes} does.
     */
    String messageSuffix() {
        return nodes.stream()
                .map(node -> "; Redis node " + node.name() + " at " + truncate(node.address()) + " does not vote: "
                        + truncate(failureReason(node)))
                .collect(Collectors.joining());
    }

    private static String failureReason(Node node) {
        return Objects.requireNonNullElse(node.reason(), node.state().name());
    }

    /**
     * Truncates a text at a code point boundary. With a split surrogate pair, the status that the API server stores
     * would differ from the one that the operator compares it with.
     */
    private static String truncate(String text) {
        return text.codePointCount(0, text.length()) > MAX_TEXT_CHARS
                ? text.substring(0, text.offsetByCodePoints(0, MAX_TEXT_CHARS)) + '…'
                : text;
    }
}
