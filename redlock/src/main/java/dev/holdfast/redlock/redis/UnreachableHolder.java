package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Roster;
import java.time.Duration;
import java.util.Optional;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Writes the roster that a process reads with {@link Redlock#unreachable}. No lease depends on it.
 *
 * @hidden
 */
public final class UnreachableHolder {
    private static final byte[] SCRIPT = Scripts.resource("unreachable.lua");

    private UnreachableHolder() {}

    /**
     * Tells a process that it should leave a lock to others. Blocks for a round trip, or until a node times out.
     *
     * @param stays how long the nodes keep the entry; zero removes it
     */
    public static void mark(NodeSet set, Optional<NodeResolver> resolver, String lock, String holder, Duration stays) {
        String roster = Roster.nameOfUnreachable(holder);
        NodeCalls.onEach(
                set,
                resolver,
                (_, connection) -> {
                    connection.call(new CommandArguments(Command.EVAL)
                            .add(SCRIPT)
                            .add(2)
                            .add(set.keys().waiters(roster))
                            .add(set.keys().entry(roster))
                            .add(lock)
                            .add(stays.toMillis()));
                    return true;
                },
                (_, _) -> false);
    }
}
