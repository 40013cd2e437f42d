package dev.holdfast.redlock;

import dev.holdfast.redlock.SimLockNode.Answer;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** One client's two connections to an external node. Each may reach another server. */
final class SimExternalNode implements ExternalNode {

    private final Simulation simulation;
    private final SimHost host;
    private final int place;
    private final Supplier<SimNode> address;
    private final SimLockNode locks;
    private SimLockNode lookout;

    SimExternalNode(Simulation simulation, SimHost host, int place) {
        this.simulation = simulation;
        this.host = host;
        this.place = place;
        this.address = () -> simulation.addresses.server(host, place);
        this.locks = new SimLockNode(simulation, host, address);
        this.lookout = new SimLockNode(simulation, host, address.get());
    }

    @Override
    public void vote(Request request, BiConsumer<Reply, Optional<Voter>> onReply) {
        locks.send(
                request,
                (server, sentAt) -> {
                    server.state.external.guard();
                    Reply reply = server.apply(request, sentAt);
                    Optional<Voter> voter = server.state.external.voter(place, simulation.nodes.length);
                    return new Answer(reply, () -> onReply.accept(reply, voter));
                },
                failure -> onReply.accept(failure, Optional.empty()));
    }

    @Override
    public void look(Look look, Consumer<Sight> onSight) {
        if (look.afresh()) {
            lookout = new SimLockNode(simulation, host, address.get());
        }
        lookout.send(
                new Request.Status(look.nonce()),
                (server, _) -> {
                    Sight sight = server.state.external.look(look, server.clockMillis());
                    simulation.log("node", place, "look of host" + host.index, sight);
                    return new Answer(sight.status(), () -> {
                        if (locks.server() != server) {
                            locks.reconnect();
                        }
                        onSight.accept(sight);
                    });
                },
                failure -> onSight.accept(Sight.without(failure)));
        lookout.flush();
    }

    @Override
    public void change(Change change, Consumer<Boolean> onChanged) {
        lookout.send(
                change instanceof Change.Admit admission ? admission.admit() : new Request.Status(""),
                (server, _) -> {
                    boolean changed = server.change(change);
                    return new Answer(changed ? new Reply.Done() : new Reply.Stale(), () -> onChanged.accept(changed));
                },
                _ -> onChanged.accept(false));
        lookout.flush();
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
