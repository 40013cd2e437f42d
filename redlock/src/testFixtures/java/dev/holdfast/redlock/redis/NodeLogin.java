package dev.holdfast.redlock.redis;

/** Sends any command to a node with the credentials of a node set, as everyone who can read them may. */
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
