package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.redis.Failures;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeConnection;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.internal.redis.Replies;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import dev.holdfast.redlock.redis.NodeSetAdmin.UnusableNodeException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Lets the servers of a new node set vote without a quarantine. */
public final class NodeSetCreator {

    private NodeSetCreator() {}

    /**
     * Like {@link NodeSetAdmin#create}, with a resolver for the host names of the Redis nodes.
     */
    public static void create(NodeSet set, Optional<NodeResolver> resolver) throws UnusableNodeException {
        int nodes = set.nodes().size();
        long floor = new SystemEnvironment().wallMicros();
        List<NodeConnection> connections = new ArrayList<>();
        int node = 0;
        try {
            List<Request.Admit> requests = new ArrayList<>();
            for (; node < nodes; node++) {
                Handshake handshake = new Handshake(set, node);
                NodeConnection connection = handshake.openConnection(resolver);
                connections.add(connection);
                requests.add(buildRequestToAdmitNewNode(set, handshake.checkAndReadStatus(connection), floor));
            }
            for (node = 0; node < nodes; node++) {
                List<?> answer = new Handshake(set, node).sendNodeRequest(connections.get(node), requests.get(node));
                if (!Replies.stringAt(answer, 0).equals("1")) {
                    throw new IllegalStateException(Replies.stringAt(answer, 1));
                }
            }
        } catch (RuntimeException e) {
            // A server can reply with anything, so any exception means that it is not fit to be a node.
            throw new UnusableNodeException("Redis node " + node + " of the new set " + set.name() + " at "
                    + set.nodes().get(node) + ": " + Failures.describe(e));
        } finally {
            connections.forEach(NodeConnection::abort);
        }
    }

    static Request.Admit buildRequestToAdmitNewNode(NodeSet set, List<?> status, long floor) {
        if (!Replies.stringAt(status, 0).equals("FORGOTTEN")
                || !Replies.stringAt(status, 3).isEmpty()) {
            throw new IllegalStateException(
                    "the server has been a Redis node of a set before, so this set is not fresh");
        }
        long longest = set.maxLease().toMillis();
        return new Request.Admit(
                Replies.stringAt(status, 1), Replies.stringAt(status, 2), floor, longest, set.durable());
    }
}
