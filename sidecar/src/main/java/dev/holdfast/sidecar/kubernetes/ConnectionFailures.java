package dev.holdfast.sidecar.kubernetes;

import dev.holdfast.contract.ConnectionFailure;
import dev.holdfast.redlock.NodeStatus;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/** Reduces the engine's reasons to a few, so that the operator can give advice, and a pod's condition seldom changes. */
final class ConnectionFailures {

    /** The first that fits counts. */
    private static final List<Map.Entry<Pattern, ConnectionFailure>> REASONS = List.of(
            Map.entry(Pattern.compile("^DNS gives no response"), ConnectionFailure.NO_DNS_RESPONSE),
            Map.entry(Pattern.compile("^DNS has no address"), ConnectionFailure.NO_SUCH_NAME),
            Map.entry(Pattern.compile("WRONGPASS|NOAUTH"), ConnectionFailure.PASSWORD_REFUSED),
            Map.entry(Pattern.compile("^no TLS"), ConnectionFailure.TLS_FAILED),
            Map.entry(Pattern.compile("^Connection refused"), ConnectionFailure.CONNECTION_REFUSED),
            Map.entry(Pattern.compile(" in time$| timed out$"), ConnectionFailure.TIMEOUT));

    private ConnectionFailures() {}

    static Optional<ConnectionFailure> of(List<NodeStatus> nodes) {
        return ConnectionFailure.mostCommon(nodes.stream()
                .filter(node -> node.state() == NodeStatus.State.UNREACHABLE)
                .flatMap(node -> REASONS.stream()
                        .filter(known -> known.getKey().matcher(node.reason()).find())
                        .limit(1))
                .map(Map.Entry::getValue)
                .toList());
    }
}
