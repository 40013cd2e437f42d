package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.internal.InternalRedlock;
import dev.holdfast.redlock.internal.Roster;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.Scripts;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.Optional;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;

/**
 * Notifies a pod through Redis that Kubernetes cannot reach it, so that it hands its locks over. It adds the lock's
 * name to a list in Redis, which the pod reads with {@link InternalRedlock#unreachableMarksRoster}. No lease depends on that
 * list.
 */
public final class UnreachableHolderNotifier {
    private static final byte[] NOTIFY_UNREACHABLE_HOLDER_SCRIPT = Scripts.readScript("unreachable.lua");

    private UnreachableHolderNotifier() {}

    /**
     * Tells a holder that Kubernetes cannot reach its pod, so that it leaves this lock to other pods. It adds the
     * lock's name to the holder's list in Redis. Blocks for one round trip, or until a Redis node times out.
     *
     * @param ttl how long the lock's name stays in that list; zero removes it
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
                            .add(NodeKeys.of(set).waitQueueKey(roster))
                            .add(NodeKeys.of(set).entryKey(roster))
                            .add(lock)
                            .add(ttl.toMillis()));
                    return true;
                },
                (_, _) -> false);
    }
}
