package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.ExternalNode.Look;
import dev.holdfast.redlock.ExternalNode.Sight;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.Sights;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;

/** Creates node sets, loads their functions, and reads their status. Each call blocks for some round trips. */
public final class NodeSetAdmin {

    private static final Duration INSPECTION_TIMEOUT = Duration.ofSeconds(5);

    /** An inspection opens so many connections to an external node, unless they take longer than this. */
    private static final int PROBES = 8;

    private static final Duration PROBING = Duration.ofMillis(1500);

    private NodeSetAdmin() {}

    /**
     * Creates a node set from servers that have never been nodes. Admits all of them at once, without a quarantine.
     * Only the creator of the set may call this, only once, and before any other process knows the addresses. The set's
     * uid must be new and random.
     *
     * @throws UnusableNodeException if a server is unreachable, cannot be a node, or has been a node before. Then
     *     discard the uid, or wait until the processes that use the set have admitted each node after its quarantine
     */
    public static void create(NodeSet set) throws UnusableNodeException {
        create(set, Optional.empty());
    }

    /**
     * Like {@link #create(NodeSet)}, with a resolver for the names of the nodes.
     *
     * @hidden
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
                NodeConnection connection = handshake.open(resolver);
                connections.add(connection);
                requests.add(admitRequest(set, handshake.status(connection), floor));
            }
            for (node = 0; node < nodes; node++) {
                List<?> answer = new Handshake(set, node).ask(connections.get(node), requests.get(node));
                if (!Replies.text(answer, 0).equals("1")) {
                    throw new IllegalStateException(Replies.text(answer, 1));
                }
            }
        } catch (RuntimeException e) {
            // A server may answer anything. So any exception means that it cannot be a node.
            throw new UnusableNodeException("Redis node " + node + " of the new set " + set.name() + " at "
                    + set.nodes().get(node) + ": " + Failures.describe(e));
        } finally {
            connections.forEach(NodeConnection::abort);
        }
    }

    static Request.Admit admitRequest(NodeSet set, List<?> status, long floor) {
        if (!Replies.text(status, 0).equals("FORGOTTEN")
                || !Replies.text(status, 3).isEmpty()) {
            throw new IllegalStateException(
                    "the server has been a Redis node of a set before, so this set is not fresh");
        }
        long longest = set.maxLease().toMillis();
        return new Request.Admit(Replies.text(status, 1), Replies.text(status, 2), floor, longest, set.durable());
    }

    /**
     * Loads the scripts as functions on all nodes, for sets whose users must not send scripts. Functions of other
     * versions stay.
     *
     * @throws UnusableNodeException if a server is unreachable, or does not support functions
     */
    public static void loadFunctions(NodeSet set) throws UnusableNodeException {
        List<String> faults = NodeCalls.onEach(
                set,
                Optional.empty(),
                (_, connection) -> {
                    Functions.load(connection, List.of(Functions.CURRENT));
                    return "";
                },
                (node, reason) -> "Redis node " + set.nodes().get(node) + " of set " + set.name() + ": " + reason);
        for (String fault : faults) {
            if (!fault.isEmpty()) {
                throw new UnusableNodeException(fault);
            }
        }
    }

    /** Reads the status of all nodes without taking part in the set. Takes up to five seconds if one is silent. */
    public static List<NodeStatus> inspect(NodeSet set) {
        return inspect(set, Optional.empty());
    }

    /**
     * Like {@link #inspect(NodeSet)}, with a resolver for the names of the nodes.
     *
     * @hidden
     */
    public static List<NodeStatus> inspect(NodeSet set, Optional<NodeResolver> resolver) {
        if (set.external()) {
            return inspectExternal(set, resolver);
        }
        return NodeCalls.fanOut(
                set,
                INSPECTION_TIMEOUT,
                node -> inspect(set, resolver, node),
                (node, reason) -> status(set, node, State.UNREACHABLE, reason));
    }

    private static List<NodeStatus> inspectExternal(NodeSet set, Optional<NodeResolver> resolver) {
        List<Sight> seen = NodeCalls.fanOut(
                set,
                INSPECTION_TIMEOUT,
                node -> probe(set, resolver, node),
                (_, reason) -> Sight.without(new Reply.Unreachable(reason)));
        Sights sights = new Sights(seen);
        return IntStream.range(0, seen.size())
                .mapToObj(node -> {
                    String objection = sights.objection(node);
                    State state = seen.get(node).status() instanceof Reply.Unreachable
                            ? State.UNREACHABLE
                            : objection.isEmpty() ? State.VOTING : State.QUARANTINED;
                    return status(set, node, state, objection);
                })
                .toList();
    }

    /** Looks at an external node over several connections, because each may reach another server. */
    private static Sight probe(NodeSet set, Optional<NodeResolver> resolver, int node) {
        List<String> nobody = Collections.nCopies(set.nodes().size(), Look.NOBODY);
        Look look = new Look(UUID.randomUUID().toString(), true, nobody, 0, "", List.of());
        SystemEnvironment environment = new SystemEnvironment();
        Tick began = environment.now();
        try (Lookout lookout = new Lookout(set, resolver, node, environment)) {
            Sight first = lookout.look(look);
            for (int i = 1; i < PROBES && !first.run().isEmpty(); i++) {
                if (environment.now().mostSince(began) > PROBING.toNanos()) {
                    break;
                }
                String run = lookout.look(look).run();
                if (!run.isEmpty() && !run.equals(first.run())) {
                    return Sight.without(new Reply.NoVote(Sights.SEVERAL_SERVERS));
                }
            }
            return first;
        }
    }

    private static NodeStatus inspect(NodeSet set, Optional<NodeResolver> resolver, int node) {
        Handshake handshake = new Handshake(set, node);
        return NodeCalls.on(
                set,
                resolver,
                node,
                (_, connection) -> handshake.perform(connection).isPresent()
                        ? status(set, node, State.VOTING, handshake.isFull() ? Failures.FULL : "")
                        : status(set, node, State.QUARANTINED, handshake.objection()));
    }

    private static NodeStatus status(NodeSet set, int node, State state, String reason) {
        return new NodeStatus(set.nodes().get(node).toString(), state, reason, 0);
    }

    /** A server cannot be a node of the set. The message names the server and the reason. */
    public static final class UnusableNodeException extends Exception {
        private static final long serialVersionUID = 1;

        UnusableNodeException(String message) {
            super(message);
        }
    }
}
