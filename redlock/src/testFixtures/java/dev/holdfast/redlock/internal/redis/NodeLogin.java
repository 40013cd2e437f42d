package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.internal.admin.SharedRedis;
import dev.holdfast.redlock.redis.NodeSet;

/**
 * Sends arbitrary commands to a Redis node with a node set's credentials, as anyone who can read those credentials
 * could.
 */
public final class NodeLogin implements AutoCloseable {

    private final NodeConnection connection;

    /** Throws if the node cannot be reached or trusted, or if it refuses the credentials. */
    public NodeLogin(NodeSet set, int node) {
        this.connection = NodeConnection.open(set.nodes().get(node), set.security());
    }

    /** The answer, or the exception for the error that Redis returned. */
    public Object call(String... words) {
        return SharedRedis.call(connection, words);
    }

    @Override
    public void close() {
        connection.abort();
    }
}
