package dev.holdfast.redlock.redis;

import dev.holdfast.redlock.ExternalNode.Look;
import dev.holdfast.redlock.ExternalNode.Sight;
import dev.holdfast.redlock.FailureCause;
import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.Reply;
import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.Sights;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.redis.Failures.Failure;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;

/** Creates node sets, loads their functions, and reads their status. Each call blocks for a few round trips. */
public final class NodeSetAdmin {

    private static final Duration INSPECTION_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The number of probes, each on a new connection, that an inspection sends to an external node. It stops early
     * after {@link #PROBE_TIME_BUDGET}.
     */
    private static final int MAX_PROBES = 8;

    private static final Duration PROBE_TIME_BUDGET = Duration.ofMillis(1500);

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
        create(set, Optional.empty());
    }

    /**
     * Like {@link #create(NodeSet)}, with a resolver for the host names of the Redis nodes.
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
        return inspect(set, Optional.empty()).stream()
                .map(NodeInspection::status)
                .toList();
    }

    /**
     * Like {@link #inspect(NodeSet)}, with a resolver for the host names of the Redis nodes. It also returns the cause
     * of each failure.
     *
     * @hidden
     */
    public static List<NodeInspection> inspect(NodeSet set, Optional<NodeResolver> resolver) {
        if (set.external()) {
            return inspectExternal(set, resolver);
        }
        return NodeCalls.fanOut(
                set,
                INSPECTION_TIMEOUT,
                node -> inspect(set, resolver, node),
                (node, reason) -> toInspection(set, node, State.UNREACHABLE, new Failure(reason)));
    }

    private static List<NodeInspection> inspectExternal(NodeSet set, Optional<NodeResolver> resolver) {
        List<ProbeResult> probes = NodeCalls.fanOut(
                set,
                INSPECTION_TIMEOUT,
                node -> probe(set, resolver, node),
                (_, reason) -> new ProbeResult(Sight.without(new Reply.Unreachable(reason)), Optional.empty()));
        Sights sights = new Sights(probes.stream().map(ProbeResult::sight).toList());
        return IntStream.range(0, probes.size())
                .mapToObj(node -> {
                    ProbeResult probeResult = probes.get(node);
                    String objection = sights.objection(node);
                    State state = probeResult.sight.status() instanceof Reply.Unreachable
                            ? State.UNREACHABLE
                            : objection.isEmpty() ? State.VOTING : State.QUARANTINED;
                    return toInspection(
                            set,
                            node,
                            state,
                            new Failure(objection, probeResult.cause.or(() -> sights.failureCause(node))));
                })
                .toList();
    }

    private record ProbeResult(Sight sight, Optional<FailureCause> cause) {}

    /** Probes an external node over several connections, because each connection may reach a different server. */
    private static ProbeResult probe(NodeSet set, Optional<NodeResolver> resolver, int node) {
        List<String> nobody = Collections.nCopies(set.nodes().size(), Look.NOBODY);
        Look look = new Look(UUID.randomUUID().toString(), true, nobody, 0, "", List.of());
        SystemEnvironment environment = new SystemEnvironment();
        Tick began = environment.now();
        try (ExternalNodeProbe externalNodeProbe = new ExternalNodeProbe(set, resolver, node, environment)) {
            ProbeResult first = new ProbeResult(externalNodeProbe.probe(look), externalNodeProbe.failureCause());
            for (int i = 1; i < MAX_PROBES && !first.sight.run().isEmpty(); i++) {
                if (environment.now().mostSince(began) > PROBE_TIME_BUDGET.toNanos()) {
                    break;
                }
                String run = externalNodeProbe.probe(look).run();
                if (!run.isEmpty() && !run.equals(first.sight.run())) {
                    return new ProbeResult(
                            Sight.without(new Reply.NoVote(Sights.SEVERAL_SERVERS)),
                            Optional.of(FailureCause.SEVERAL_SERVERS));
                }
            }
            return first;
        }
    }

    private static NodeInspection inspect(NodeSet set, Optional<NodeResolver> resolver, int node) {
        Handshake handshake = new Handshake(set, node);
        try {
            return NodeCalls.callNode(
                            set,
                            resolver,
                            node,
                            (_, connection) -> handshake.perform(connection).isPresent())
                    ? toInspection(
                            set,
                            node,
                            State.VOTING,
                            new Failure(handshake.isOutOfMemory() ? Failures.OUT_OF_MEMORY_MESSAGE : ""))
                    : toInspection(set, node, State.QUARANTINED, new Failure(handshake.noVoteReason()));
        } catch (RuntimeException e) {
            return toInspection(set, node, State.UNREACHABLE, Failures.of(e));
        }
    }

    private static NodeInspection toInspection(NodeSet set, int node, State state, Failure why) {
        return new NodeInspection(
                new NodeStatus(set.nodes().get(node).toString(), state, why.reason(), 0), why.cause());
    }

    /**
     * The result of inspecting one Redis node: its status, and the machine-readable cause of a failure.
     *
     * @hidden
     */
    public record NodeInspection(NodeStatus status, Optional<FailureCause> cause) {}

    /** Thrown when a server cannot be used as a Redis node of the set. The message names the server and the reason. */
    public static final class UnusableNodeException extends Exception {
        private static final long serialVersionUID = 1;

        UnusableNodeException(String message) {
            super(message);
        }
    }
}
