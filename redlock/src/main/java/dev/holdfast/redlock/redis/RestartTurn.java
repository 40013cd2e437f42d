package dev.holdfast.redlock.redis;

import static dev.holdfast.redlock.redis.NodeCalls.command;

import java.time.Duration;
import java.util.Optional;
import redis.clients.jedis.Protocol.Command;

/**
 * The right to restart a node of a shared set, which one cluster has at a time. It is a key with an expiry on a quorum
 * of nodes. It protects availability only: no vote depends on it. It needs no engine, so a cluster that must not sign
 * can take it too. Calls block for round trips.
 *
 * @hidden
 */
public final class RestartTurn {

    /** Nobody gives the turn back. So all sidecars have time to find the restarted node before the next one stops. */
    public static final Duration LENGTH = Duration.ofSeconds(30);

    private static final String IS_OWN = "redis.call('GET', KEYS[1]) == ARGV[1]";
    private static final String EXTEND =
            "if " + IS_OWN + " then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0";
    private static final String TAKE =
            "if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return 1 end " + EXTEND;
    private static final String WITHDRAW = "if " + IS_OWN + " then return redis.call('DEL', KEYS[1]) end return 0";

    private final NodeSet set;
    private final String cluster;

    /** @param cluster the name of this cluster */
    public RestartTurn(NodeSet set, String cluster) {
        this.set = set;
        this.cluster = cluster;
    }

    /** Whether this cluster has the turn now, for {@link #LENGTH} from the beginning of the call. */
    public boolean take() {
        if (run(TAKE) >= NodeCalls.quorum(set)) {
            return true;
        }
        // Otherwise clusters that have a minority each would all wait for the expiry.
        run(WITHDRAW);
        return false;
    }

    /** Keeps the turn for another {@link #LENGTH}. Does nothing if this cluster does not have it. */
    public void extend() {
        run(EXTEND);
    }

    /** @return on how many nodes the script has changed the key */
    private long run(String script) {
        return NodeCalls.onEach(
                        set,
                        Optional.empty(), // Only external nodes are shared, and they have no known addresses.
                        (_, connection) -> connection.call(command(
                                Command.EVAL,
                                script,
                                "1",
                                set.keys().restarting(),
                                cluster,
                                Long.toString(LENGTH.toMillis()))),
                        (_, _) -> 0L)
                .stream()
                .filter(Long.valueOf(1)::equals)
                .count();
    }
}
