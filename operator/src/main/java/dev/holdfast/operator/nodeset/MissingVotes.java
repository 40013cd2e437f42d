package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.redlock.FailureCause;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;

/** The Redis nodes of a set that do not vote. Describes them for the set's status conditions. */
record MissingVotes(List<Node> nodes) {

    /** The condition reason for each kind of misconfiguration, in order of precedence. */
    private static final List<Map.Entry<FailureCause, String>> MISTAKES = List.of(
            Map.entry(FailureCause.SEVERAL_SERVERS, "SeveralServers"),
            Map.entry(FailureCause.REPLACED, "Replaced"),
            Map.entry(FailureCause.IN_USE, "InUse"),
            Map.entry(FailureCause.REPLICATION, "Replication"));

    /**
     * The length at which an address or a failure reason is truncated. Users write the addresses, and a server may send
     * any text.
     */
    private static final int LONGEST = 300;

    static MissingVotes among(List<Node> seen) {
        return new MissingVotes(
                seen.stream().filter(node -> node.state() != State.Voting).toList());
    }

    /** Returns the condition reason if a known misconfiguration keeps a node from voting. */
    Optional<String> mistake(Map<String, FailureCause> causes) {
        return MISTAKES.stream()
                .filter(mistake -> nodes.stream().anyMatch(node -> causes.get(node.name()) == mistake.getKey()))
                .map(Map.Entry::getValue)
                .findFirst();
    }

    /**
     * Returns a message suffix that lists the non-voting nodes, or an empty string if all vote. It changes only when
     * {@code status.nodes} does.
     */
    String text() {
        return nodes.stream()
                .map(node -> "; Redis node " + node.name() + " at " + cut(node.address()) + " does not vote: "
                        + cut(why(node)))
                .collect(Collectors.joining());
    }

    private static String why(Node node) {
        return Objects.requireNonNullElse(node.reason(), node.state().name());
    }

    /**
     * Truncates a text at a code point boundary. With a split surrogate pair, the status that the API server stores
     * would differ from the one that the operator compares it with.
     */
    private static String cut(String text) {
        return text.codePointCount(0, text.length()) > LONGEST
                ? text.substring(0, text.offsetByCodePoints(0, LONGEST)) + '…'
                : text;
    }
}
