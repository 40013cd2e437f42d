package dev.holdfast.operator.nodeset.redis;

import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.crds.RedisNodeSetStatus.Node;
import dev.holdfast.operator.api.Conditions;
import dev.holdfast.operator.api.NodeSetNames;
import dev.holdfast.operator.nodeset.redis.NodeClient.Credentials;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.admin.KeptKeys;
import dev.holdfast.redlock.internal.admin.KeptKeys.Copy;
import dev.holdfast.redlock.internal.admin.KeptKeys.State;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Which Redis nodes of a set still lack the keys that were released with {@code keepFor}, and the
 * {@code KeptKeysCopied} condition that reports it. While a node lacks them, no other working node may be stopped. That
 * node itself may, because it has no key that the others lack.
 *
 * @param copiesByNodeName empty if nothing can be copied, as in a set of one node
 */
public record KeptKeysProgress(Map<String, Copy> copiesByNodeName) {

    public static final KeptKeysProgress NONE = new KeptKeysProgress(Map.of());

    /** The states in which a node lacks keys, or may lack them. The condition reports the first that occurs. */
    private static final List<State> UNFINISHED_STATES =
            List.of(State.NODE_FULL, State.FAILED, State.COPYING, State.SOURCE_UNREACHABLE, State.UNKNOWN);

    /**
     * Continues the copy for one time slice; see {@link KeptKeys#copy}. Blocks on Redis.
     *
     * @param nodes the result of an inspection just before this call
     */
    public static KeptKeysProgress advance(
            NodeClient client, RedisNodeSet set, Credentials credentials, List<Node> nodes) {
        List<NodeStatus> statuses =
                nodes.stream().map(KeptKeysProgress::toEngineStatus).toList();
        if (nodes.size() <= 1 || statuses.stream().noneMatch(KeptKeys::isReadable)) {
            return NONE;
        }
        List<Copy> copies = client.withAdminAccess(
                set, credentials, it -> KeptKeys.copy(it.set(NodeSetNames.uid(set)), it.resolver(), statuses));
        return new KeptKeysProgress(IntStream.range(0, copies.size())
                .boxed()
                .collect(Collectors.toMap(index -> nodes.get(index).name(), copies::get)));
    }

    private static NodeStatus toEngineStatus(Node node) {
        NodeStatus.State state = NodeStatus.State.valueOf(node.state().name().toUpperCase(Locale.ROOT));
        return new NodeStatus(node.address(), state, Objects.requireNonNullElse(node.reason(), ""), 0);
    }

    /** Returns the names of the nodes that lack kept keys or may lack them, beginning with the latest to restart. */
    public List<String> awaitedNodes() {
        return copiesByNodeName.keySet().stream()
                .filter(node -> UNFINISHED_STATES.contains(stateOf(node)))
                .sorted(Comparator.comparingLong((String node) -> Objects.requireNonNull(copiesByNodeName.get(node))
                                .uptimeSeconds())
                        .thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    public State stateOf(String node) {
        Copy copy = copiesByNodeName.get(node);
        return copy == null ? State.UNREACHABLE : copy.state();
    }

    /** Whether the next time slice has keys to copy. */
    public boolean isCopying() {
        return copiesByNodeName.values().stream().anyMatch(copy -> copy.state() == State.COPYING);
    }

    /** Describes what the replacement of another node waits for. */
    public static String describeWaitFor(String node) {
        return "Redis node " + node + " has the keys that were released with keepFor";
    }

    public void addTo(Conditions conditions) {
        if (copiesByNodeName.isEmpty()) {
            return;
        }
        Optional<String> worst = awaitedNodes().stream()
                .min(Comparator.comparingInt((String node) -> UNFINISHED_STATES.indexOf(stateOf(node)))
                        .thenComparing(Comparator.naturalOrder()));
        if (worst.isPresent()) {
            addUnfinishedCopy(worst.get(), conditions);
        } else if (copiesByNodeName.values().stream().anyMatch(copy -> copy.state() == State.NOT_PERMITTED)) {
            conditions.set(
                    "KeptKeysCopied",
                    false,
                    "NotPermitted",
                    "restarts of the Redis nodes lose the keys that were released with keepFor, because the Redis user"
                            + " may not run scan and pttl on all of them; allow these commands");
        } else {
            conditions.set(
                    "KeptKeysCopied",
                    true,
                    "Copied",
                    "no Redis node waits for a copy of the keys that were released with keepFor");
        }
    }

    private void addUnfinishedCopy(String node, Conditions conditions) {
        Copy copy = Objects.requireNonNull(copiesByNodeName.get(node));
        Map.Entry<String, String> reasonAndDetail = switch (copy.state()) {
            case NODE_FULL -> Map.entry("NodeFull", "that node is out of memory, so raise its memory limit");
            case SOURCE_UNREACHABLE -> Map.entry("SourceUnreachable", "the copy needs a node that does not respond");
            case FAILED, UNKNOWN -> Map.entry("CopyFailed", "the operator tries again; " + copy.reason());
            case COPYING, COPIED, NOT_PERMITTED, UNREACHABLE -> Map.entry("Copying", "the operator is copying them");
        };
        conditions.set(
                "KeptKeysCopied",
                false,
                reasonAndDetail.getKey(),
                "restarts of the other Redis nodes must wait until " + describeWaitFor(node) + "; "
                        + reasonAndDetail.getValue());
    }
}
