package dev.holdfast.redlock.internal.admin;

import static dev.holdfast.redlock.internal.admin.NodeCalls.command;

import dev.holdfast.redlock.internal.redis.NodeKeys;
import dev.holdfast.redlock.redis.NodeSet;
import java.time.Duration;
import java.util.Optional;
import redis.clients.jedis.Protocol.Command;

/**
 * A lease on the right to restart a Redis node that several clusters share, so that only one cluster restarts nodes at
 * a time. It is a key with a TTL on a quorum of nodes. It protects only availability, and the safety of locks does not
 * depend on it. Calls block for a few round trips.
 *
 * <p>It uses plain Redis keys, so that a cluster can take it while its operator must not run a lock engine, for example
 * because another cluster has the same name. An engine would confirm under that name that the cluster reaches the Redis
 * servers, which counts toward bootstrapping the node set.
 */
public final class RestartLease {

    /**
     * The duration of the restart lease. It is never released early, so that all sidecars have time to find the
     * restarted node before the next one stops.
     */
    public static final Duration LENGTH = Duration.ofSeconds(30);

    private static final String IS_HOLDER_LUA_CONDITION = "redis.call('GET', KEYS[1]) == ARGV[1]";
    private static final String EXTEND_SCRIPT =
            "if " + IS_HOLDER_LUA_CONDITION + " then return redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return 0";
    private static final String ACQUIRE_SCRIPT =
            "if redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return 1 end " + EXTEND_SCRIPT;
    private static final String RELEASE_SCRIPT =
            "if " + IS_HOLDER_LUA_CONDITION + " then return redis.call('DEL', KEYS[1]) end return 0";

    private final NodeSet set;
    private final String cluster;

    /**
     * Creates a handle to the restart lease of a node set, without contacting the nodes.
     *
     * @param cluster the name of this cluster
     */
    public RestartLease(NodeSet set, String cluster) {
        this.set = set;
        this.cluster = cluster;
    }

    /**
     * Tries to acquire or renew the restart lease. Returns whether this cluster now holds it, for {@link #LENGTH} from
     * the start of the call.
     */
    public boolean take() {
        if (runOnEachNode(ACQUIRE_SCRIPT) >= NodeCalls.quorum(set)) {
            return true;
        }
        // No quorum, so release the key on the nodes that granted it. Otherwise clusters that each got a minority would
        // block each other until their keys expire.
        runOnEachNode(RELEASE_SCRIPT);
        return false;
    }

    /** Extends the restart lease to {@link #LENGTH} from now. Does nothing if this cluster does not hold it. */
    public void extend() {
        runOnEachNode(EXTEND_SCRIPT);
    }

    /** Runs a script on each Redis node, and returns the number of nodes on which it has changed the key. */
    private long runOnEachNode(String script) {
        return NodeCalls.callEachNode(
                        set,
                        Optional.empty(), // No resolver: shared nodes are external, and have no known IP address.
                        (_, connection) -> connection.call(command(
                                Command.EVAL,
                                script,
                                "1",
                                NodeKeys.of(set).restartLeaseKey(),
                                cluster,
                                Long.toString(LENGTH.toMillis()))),
                        (_, _) -> 0L)
                .stream()
                .filter(Long.valueOf(1)::equals)
                .count();
    }
}
