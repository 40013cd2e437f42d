package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.SimLockNode.Response;
import dev.holdfast.redlock.internal.protocol.ExternalNode;
import dev.holdfast.redlock.internal.protocol.Reply;
import dev.holdfast.redlock.internal.protocol.Request;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** One client's two connections to an external node. Each may reach another server. */
final class SimExternalNode implements ExternalNode {

    private static final Reply OTHER_SET_REPLY = new Reply.NoVote("its marker has another place or longest lease");
    private static final Reply OTHER_NODE_COUNT_REPLY =
            new Reply.Unreachable("its node set has another number of nodes");

    private final Simulation simulation;
    private final SimHost host;
    private final int nodeIndex;
    private final int nodeCount;
    private final long maxLeaseMillis;
    private final Supplier<SimNode> address;
    private final SimLockNode locks;
    private SimLockNode probeConnection;

    SimExternalNode(Simulation simulation, SimHost host, SimClusters.Config config, int nodeIndex) {
        this.simulation = simulation;
        this.host = host;
        this.nodeIndex = nodeIndex;
        this.nodeCount = config.slots().size();
        this.maxLeaseMillis = config.maxLeaseDuration().toMillis();
        this.address = () -> simulation.addresses.server(host, config.slots().get(nodeIndex));
        this.locks = new SimLockNode(simulation, host, address);
        this.probeConnection = new SimLockNode(simulation, host, address.get());
    }

    @Override
    public void vote(Request request, BiConsumer<Reply, Optional<Voter>> onReply) {
        locks.send(
                request,
                (server, sentAt) -> {
                    server.state.external.guard();
                    if (isOfAnotherSet(server.state.external)) {
                        return new Response(OTHER_SET_REPLY, () -> onReply.accept(OTHER_SET_REPLY, Optional.empty()));
                    }
                    Reply reply = server.apply(request, sentAt);
                    Optional<Voter> voter = server.state.external.voter(nodeIndex, nodeCount);
                    if (voter.isPresent() && voter.get().members().places().size() != nodeCount) {
                        return new Response(
                                OTHER_NODE_COUNT_REPLY, () -> onReply.accept(OTHER_NODE_COUNT_REPLY, Optional.empty()));
                    }
                    return new Response(reply, () -> onReply.accept(reply, voter));
                },
                failure -> onReply.accept(failure, Optional.empty()));
    }

    @Override
    public void probe(Probe probe, Consumer<ProbeResult> onResult) {
        if (probe.afresh()) {
            probeConnection = new SimLockNode(simulation, host, address.get());
        }
        probeConnection.send(
                new Request.Status(probe.nonce()),
                (server, _) -> {
                    ProbeResult probeResult = probeResult(server, probe);
                    simulation.log("node", nodeIndex, "look of host" + host.index, probeResult);
                    return new Response(probeResult.status(), () -> {
                        if (locks.server() != server) {
                            locks.reconnect();
                        }
                        onResult.accept(probeResult);
                    });
                },
                failure -> onResult.accept(ProbeResult.without(failure)));
        probeConnection.flush();
    }

    private boolean isOfAnotherSet(ExternalState server) {
        return server.hasOtherPlace(nodeIndex) || server.hasOtherMaxLease(maxLeaseMillis);
    }

    /** The script refuses another place before it writes. The client finds the other differences in the answer. */
    private ProbeResult probeResult(SimNode server, Probe probe) {
        ExternalState state = server.state.external;
        if (state.hasOtherPlace(nodeIndex)) {
            return ProbeResult.refused(server.state.runId, OTHER_SET_REPLY);
        }
        ProbeResult probeResult = state.probe(probe, server.clockMillis());
        if (probeResult.members().places().size() != nodeCount) {
            return ProbeResult.without(OTHER_NODE_COUNT_REPLY);
        }
        return isOfAnotherSet(state) ? ProbeResult.refused(probeResult.run(), OTHER_SET_REPLY) : probeResult;
    }

    @Override
    public void change(Change change, Consumer<Boolean> onChanged) {
        probeConnection.send(
                change instanceof Change.Admit admission ? admission.admit() : new Request.Status(""),
                (server, _) -> {
                    boolean changed = server.change(nodeIndex, change);
                    return new Response(
                            changed ? new Reply.Done() : new Reply.Stale(), () -> onChanged.accept(changed));
                },
                _ -> onChanged.accept(false));
        probeConnection.flush();
    }

    @Override
    public String address() {
        return locks.address();
    }

    @Override
    public void flush() {
        locks.flush();
    }

    @Override
    public Subscription subscribe(String lock, Runnable missed, Consumer<Reply.Observed> observer) {
        return locks.subscribe(lock, missed, observer);
    }

    @Override
    public void observe(Runnable changed) {
        locks.observe(changed);
    }

    @Override
    public void close() {}
}
