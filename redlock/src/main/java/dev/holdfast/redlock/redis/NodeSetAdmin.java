package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.internal.admin.NodeCalls;
import dev.holdfast.redlock.internal.admin.NodeInspector;
import dev.holdfast.redlock.internal.admin.NodeSetCreator;
import dev.holdfast.redlock.internal.redis.Functions;
import java.util.List;
import java.util.Optional;

/** Creates node sets, loads their functions, and reads their status. Each call blocks for a few round trips. */
public final class NodeSetAdmin {

    private NodeSetAdmin() {}

    /**
     * Creates a node set from servers that have never been Redis nodes of a set, and lets all of them vote immediately,
     * without the usual quarantine. Only the set's creator may call this, only once, and before any other process knows
     * the addresses. The set's uid must be new and random.
     *
     * @throws UnusableNodeException if a server is unreachable, is not fit to be a node, or has been a node before.
     *     Then discard the uid, or wait until the processes that use the set have ended the quarantine of each node
     */
    public static void create(NodeSet set) throws UnusableNodeException {
        NodeSetCreator.create(set, Optional.empty());
    }

    /**
     * Loads the scripts as functions on all nodes, for sets whose users must not send scripts. Functions of other
     * versions stay.
     *
     * @throws UnusableNodeException if a server is unreachable, or does not support functions
     */
    public static void loadFunctions(NodeSet set) throws UnusableNodeException {
        List<String> faults = NodeCalls.callEachNode(
                set,
                Optional.empty(),
                (_, connection) -> {
                    Functions.loadMissingLibraries(connection, List.of(Functions.CURRENT_LIBRARY_SOURCE));
                    return "";
                },
                (node, reason) -> "Redis node " + set.nodes().get(node) + " of set " + set.name() + ": " + reason);
        for (String fault : faults) {
            if (!fault.isEmpty()) {
                throw new UnusableNodeException(fault);
            }
        }
    }

    /**
     * Reads the status of all Redis nodes, without ending any quarantine or acquiring locks. Takes up to five seconds
     * if a node is unresponsive.
     */
    public static List<NodeStatus> inspect(NodeSet set) {
        return NodeInspector.inspect(set, Optional.empty()).stream()
                .map(NodeInspector.NodeInspection::status)
                .toList();
    }

    /** Thrown when a server cannot be used as a Redis node of the set. The message names the server and the reason. */
    public static final class UnusableNodeException extends Exception {
        private static final long serialVersionUID = 1;

        /**
         * Creates the exception with a message that names the server.
         *
         * @hidden
         */
        public UnusableNodeException(String message) {
            super(message);
        }
    }
}
