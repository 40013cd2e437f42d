package dev.holdfast.operator.nodeset;

import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.crds.RedisNodeSetStatus.State;
import dev.holdfast.redlock.FailureCause;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;

/** The nodes of a set that do not vote, in the words of its conditions. */
record MissingVotes(List<Node> nodes) {

    /** The condition's reason for each mistake. If several apply, the first counts. */
    private static final List<Map.Entry<FailureCause, String>> MISTAKES = List.of(
            Map.entry(FailureCause.SEVERAL_SERVERS, "SeveralServers"),
            Map.entry(FailureCause.REPLACED, "Replaced"),
            Map.entry(FailureCause.IN_USE, "InUse"),
            Map.entry(FailureCause.REPLICATION, "Replication"));

    /** In characters. Users write the addresses, and a server may send any text. */
    private static final int LONGEST = 300;

    static MissingVotes among(List<Node> seen) {
        return new MissingVotes(
                seen.stream().filter(node -> node.state() != State.Voting).toList());
    }

    /** The condition's reason, if a known mistake keeps a node from voting. */
    Optional<String> mistake(Map<String, FailureCause> causes) {
        return MISTAKES.stream()
                .filter(mistake -> nodes.stream().anyMatch(node -> causes.get(node.name()) == mistake.getKey()))
                .map(Map.Entry::getValue)
                .findFirst();
    }

    /** The end of a message; empty if all nodes vote. It changes only when {@code status.nodes} does. */
    String text() {
        return nodes.stream()
                .map(node -> "; Redis node " + node.name() + " at " + cut(node.address()) + " does not vote: "
                        + cut(why(node)))
                .collect(Collectors.joining());
    }

    private static String why(Node node) {
        return Objects.requireNonNullElse(node.reason(), node.state().name());
    }

    /** Never splits a character, because the API server would store another text than the operator compares. */
    private static String cut(String text) {
        return text.codePointCount(0, text.length()) > LONGEST
                ? text.substring(0, text.offsetByCodePoints(0, LONGEST)) + '…'
                : text;
    }
}
