package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;

import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.Scripts;
import dev.holdfast.redlock.redis.NodeSet;
import java.util.Map;
import java.util.Optional;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Releases leases on behalf of a holder that has terminated without releasing them.
 */
public final class EndedLeases {
    private static final byte[] ENDED_LEASES_SCRIPT = Scripts.readScript("ended.lua");

    private EndedLeases() {}

    /**
     * Releases those of the given leases that the Redis nodes still hold. Call it only if the holder, and every
     * application that relies on its granted validity, has certainly terminated. Blocks for one round trip, or until a
     * node times out. On such a node, the leases expire as usual.
     *
     * @param tokens the fencing token of each lease, by slot or shard
     * @param hasVanished whether the holder did not stop gracefully, so that the next holder must wait for
     *     {@code lockDelay}
     */
    public static void release(
            NodeSet set, String lock, String holder, Map<Integer, Long> tokens, boolean hasVanished) {
        release(set, Optional.empty(), lock, holder, tokens, hasVanished);
    }

    /**
     * Like {@link #release(NodeSet, String, String, Map, boolean)}, with a resolver for the host names of the Redis
     * nodes.
     */
    public static void release(
            NodeSet set,
            Optional<NodeResolver> resolver,
            String lock,
            String holder,
            Map<Integer, Long> tokens,
            boolean hasVanished) {
        NodeCalls.callEachNode(
                set,
                resolver,
                (_, connection) -> {
                    CommandArguments command = new CommandArguments(Command.EVAL)
                            .add(ENDED_LEASES_SCRIPT)
                            .add(tokens.size());
                    tokens.keySet()
                            .forEach(slot -> command.add(NodeKeys.of(set).entryKey(NodeKeys.slotName(lock, slot))));
                    command.add('@' + holder).add(hasVanished ? 1 : 0);
                    tokens.values().forEach(token -> command.add(Scripts.formatToken(token)));
                    connection.call(command);
                    return true;
                },
                (_, _) -> false);
    }
}
