package dev.holdfast.redlock.internal.admin;

import dev.holdfast.redlock.NodeStatus;
import dev.holdfast.redlock.NodeStatus.State;
import dev.holdfast.redlock.SystemEnvironment;
import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.ExternalNode.ProbeResult;
import dev.holdfast.redlock.internal.protocol.FailureCause;
import dev.holdfast.redlock.internal.protocol.ProbeResults;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.redis.ExternalNodeProbe;
import dev.holdfast.redlock.internal.redis.Failures;
import dev.holdfast.redlock.internal.redis.Failures.Failure;
import dev.holdfast.redlock.internal.redis.Handshake;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;

/** Reads the status of the Redis nodes of a set, without changing it. */
public final class NodeInspector {

    private static final Duration INSPECTION_TIMEOUT = Duration.ofSeconds(5);

    /**
     * The number of probes, each on a new connection, that an inspection sends to an external node. It stops early
     * after {@link #PROBE_TIME_BUDGET}.
     */
    private static final int MAX_PROBES = 8;

    private static final Duration PROBE_TIME_BUDGET = Duration.ofMillis(1500);

    private NodeInspector() {}

    /**
     * Like {@link NodeSetAdmin#inspect}, with a resolver for the host names of the Redis nodes. It also returns the cause
     * of each failure.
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
        List<Outcome> probes = NodeCalls.fanOut(
                set,
                INSPECTION_TIMEOUT,
                node -> probe(set, resolver, node),
                (_, reason) -> new Outcome(ProbeResult.without(new Reply.Unreachable(reason)), Optional.empty()));
        ProbeResults probeResults =
                new ProbeResults(probes.stream().map(Outcome::result).toList());
        return IntStream.range(0, probes.size())
                .mapToObj(node -> {
                    Outcome outcome = probes.get(node);
                    String objection = probeResults.objection(node);
                    State state = outcome.result.status() instanceof Reply.Unreachable
                            ? State.UNREACHABLE
                            : objection.isEmpty() ? State.VOTING : State.QUARANTINED;
                    return toInspection(
                            set,
                            node,
                            state,
                            new Failure(objection, outcome.cause.or(() -> probeResults.failureCause(node))));
                })
                .toList();
    }

    private record Outcome(ProbeResult result, Optional<FailureCause> cause) {}

    /** Probes an external node over several connections, because each connection may reach a different server. */
    private static Outcome probe(NodeSet set, Optional<NodeResolver> resolver, int node) {
        List<String> nobody = Collections.nCopies(set.nodes().size(), Probe.NOBODY);
        Probe probe = new Probe(UUID.randomUUID().toString(), true, nobody, 0, "", List.of());
        SystemEnvironment environment = new SystemEnvironment();
        Tick began = environment.now();
        try (ExternalNodeProbe externalNodeProbe = new ExternalNodeProbe(set, resolver, node, environment)) {
            Outcome first = new Outcome(externalNodeProbe.probe(probe), externalNodeProbe.failureCause());
            for (int i = 1; i < MAX_PROBES && !first.result.run().isEmpty(); i++) {
                if (environment.now().mostSince(began) > PROBE_TIME_BUDGET.toNanos()) {
                    break;
                }
                String run = externalNodeProbe.probe(probe).run();
                if (!run.isEmpty() && !run.equals(first.result.run())) {
                    return new Outcome(
                            ProbeResult.without(new Reply.NoVote(ProbeResults.SEVERAL_SERVERS)),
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
     */
    public record NodeInspection(NodeStatus status, Optional<FailureCause> cause) {}
}
