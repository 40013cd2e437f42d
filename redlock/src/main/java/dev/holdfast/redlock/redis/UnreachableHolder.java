package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Roster;
import java.time.Duration;
import java.util.Optional;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Notifies a pod through Redis that Kubernetes cannot reach it, by writing the roster that it reads with
 * {@link Redlock#unreachableMarksRoster}. No lease depends on that roster.
 *
 * @hidden
 */
public final class UnreachableHolder {
    private static final byte[] SCRIPT = Scripts.resource("unreachable.lua");

    private UnreachableHolder() {}

    /**
     * Marks a holder as unreachable for a lock, which asks it to leave that lock to other pods. Blocks for one round
     * trip, or until a Redis node times out.
     *
     * @param stays the TTL of the mark; zero removes it
     */
    public static void mark(NodeSet set, Optional<NodeResolver> resolver, String lock, String holder, Duration stays) {
        String roster = Roster.unreachableMarksRosterName(holder);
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
