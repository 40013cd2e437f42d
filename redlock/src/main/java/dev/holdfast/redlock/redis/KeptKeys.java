package dev.holdfast.redlock.redis;

import static dev.holdfast.redlock.redis.NodeCalls.command;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.redis.SharedNodes.Outcome;
import java.util.List;
import java.util.Optional;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.exceptions.JedisAccessControlException;

/**
 * Restores kept keys on Redis nodes that have restarted. A kept key is a lock key that was released with
 * {@code keepFor}, so that nobody can acquire it for a while. No process renews its entry, so a rolling restart of the
 * nodes would otherwise lose it.
 *
 * @hidden
 */
public final class KeptKeys {
    private static final byte[] SCRIPT_TO_COPY_KEEP_FOR_ENTRIES = Scripts.readScript("kept.lua");

    private KeptKeys() {}

    /**
     * Copies the keys that were released with {@code keepFor} to each Redis node that has restarted, from all other
     * nodes. If {@code states} has changed since the last copy, it copies to every reachable node. Each node stores a
     * record of its last copy, so most calls find nothing to do and cost one round trip. Blocks for at most 20 seconds.
     * After a failure, the next call tries again.
     *
     * @param states the state of each node, by node index. A change triggers a copy, because a node misses releases
     *     while it is unreachable or may not vote
     * @return for each node, whether it has the keys of all other reachable nodes
     */
    public static List<Outcome<Boolean>> copy(NodeSet set, List<NodeStatus.State> states) {
        return copy(set, Optional.empty(), states);
    }

    /**
     * Like {@link #copy(NodeSet, List)}, with a resolver for the host names of the Redis nodes.
     *
     * @hidden
     */
    public static List<Outcome<Boolean>> copy(
            NodeSet set, Optional<NodeResolver> resolver, List<NodeStatus.State> states) {
        String keyPattern = (set.external() ? set.keys() : new NodeKeys("*")).entryKey("*");
        return NodeCalls.fanOut(
                set,
                NodeCalls.CALL_TIMEOUT,
                node -> new Outcome.Done<>(states.get(node) != NodeStatus.State.UNREACHABLE
                        && NodeCalls.callNode(
                                set,
                                resolver,
                                node,
                                (_, target) -> copyFromOtherNodes(set, resolver, states, keyPattern, node, target))),
                (_, reason) -> new Outcome.Failed<>(reason));
    }

    private static boolean copyFromOtherNodes(
            NodeSet set,
            Optional<NodeResolver> resolver,
            List<NodeStatus.State> states,
            String pattern,
            int node,
            NodeConnection target) {
        String state = Handshake.parseInfo(target.info()).getOrDefault("run_id", "") + ' ' + states;
        if (target.call(command(Command.GET, set.keys().keyThatMarksKeepForCopyDone())) instanceof byte[] known
                && new String(known, UTF_8).equals(state)) {
            return true;
        }
        boolean isComplete = true;
        for (int other = 0; other < set.nodes().size(); other++) {
            if (other != node && states.get(other) != NodeStatus.State.UNREACHABLE) {
                try {
                    NodeCalls.callNode(set, resolver, other, (_, source) -> copy(pattern, source, target));
                } catch (RuntimeException _) {
                    isComplete = false;
                }
            }
        }
        // The user of an external node may lack the permission to SCAN. Record the copy as done then, because retries
        // would fill the server's ACL LOG.
        if (isComplete || (set.external() && !hasScanPermission(target))) {
            target.call(command(Command.SET, set.keys().keyThatMarksKeepForCopyDone(), state));
        }
        return isComplete;
    }

    private static boolean copy(String keyPattern, NodeConnection source, NodeConnection target) {
        String cursor = "0";
        do {
            List<?> step = (List<?>) source.call(new CommandArguments(Command.EVAL)
                    .add(SCRIPT_TO_COPY_KEEP_FOR_ENTRIES)
                    .add(0)
                    .add(cursor)
                    .add(keyPattern));
            cursor = Replies.stringAt(step, 0);
            List<List<?>> entries =
                    step.stream().skip(1).<List<?>>map(entry -> (List<?>) entry).toList();
            if (!entries.isEmpty()) {
                CommandArguments write = new CommandArguments(Command.EVAL)
                        .add(SCRIPT_TO_COPY_KEEP_FOR_ENTRIES)
                        .add(entries.size());
                entries.forEach(entry -> write.add(entry.getFirst()));
                entries.forEach(entry -> write.add(entry.get(1)).add(Replies.stringAt(entry, 2)));
                target.call(write);
            }
        } while (!cursor.equals("0"));
        return true;
    }

    private static boolean hasScanPermission(NodeConnection node) {
        try {
            node.call(command(Command.SCAN, "0", "MATCH", "holdfast:", "COUNT", "1"));
            return true;
        } catch (JedisAccessControlException _) {
            return false;
        }
    }
}
