package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.Roster;
import java.time.Duration;
import java.util.Optional;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Notifies a pod through Redis that Kubernetes cannot reach it, so that it hands its locks over. It adds the lock's
 * name to a list in Redis, which the pod reads with {@link Redlock#unreachableMarksRoster}. No lease depends on that
 * list.
 *
 * @hidden
 */
public final class UnreachableHolderNotifier {
    private static final byte[] NOTIFY_UNREACHABLE_HOLDER_SCRIPT = Scripts.readScript("unreachable.lua");

    private UnreachableHolderNotifier() {}

    /**
     * Marks a holder as unreachable for a lock, which asks it to leave that lock to other pods. Blocks for one round
     * trip, or until a Redis node times out.
     *
     * @param ttl the TTL of the mark; zero removes it
     */
    public static void mark(NodeSet set, Optional<NodeResolver> resolver, String lock, String holder, Duration ttl) {
        String roster = Roster.unreachableMarksRosterName(holder);
        NodeCalls.callEachNode(
                set,
                resolver,
                (_, connection) -> {
                    connection.call(new CommandArguments(Command.EVAL)
                            .add(NOTIFY_UNREACHABLE_HOLDER_SCRIPT)
                            .add(2)
                            .add(set.keys().waitQueueKey(roster))
                            .add(set.keys().entryKey(roster))
                            .add(lock)
                            .add(ttl.toMillis()));
                    return true;
                },
                (_, _) -> false);
    }
}
