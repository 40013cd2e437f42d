package dev.holdfast.redlock;

import dev.holdfast.redlock.SimLockNode.Answer;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** One client's two connections to an external node. Each may reach another server. */
final class SimExternalNode implements ExternalNode {

    private static final Reply OTHER_SET = new Reply.NoVote("its marker has another place or longest lease");
    private static final Reply OTHER_NUMBER = new Reply.Unreachable("its node set has another number of nodes");

    private final Simulation simulation;
    private final SimHost host;
    private final int place;
    private final int places;
    private final long longestMillis;
    private final Supplier<SimNode> address;
    private final SimLockNode locks;
    private SimLockNode lookout;

    SimExternalNode(Simulation simulation, SimHost host, SimClusters.Config config, int place) {
        this.simulation = simulation;
        this.host = host;
        this.place = place;
        this.places = config.slots().size();
        this.longestMillis = config.longest().toMillis();
        this.address = () -> simulation.addresses.server(host, config.slots().get(place));
        this.locks = new SimLockNode(simulation, host, address);
        this.lookout = new SimLockNode(simulation, host, address.get());
    }

    @Override
    public void vote(Request request, BiConsumer<Reply, Optional<Voter>> onReply) {
        locks.send(
                request,
                (server, sentAt) -> {
                    server.state.external.guard();
                    if (isOfAnotherSet(server.state.external)) {
                        return new Answer(OTHER_SET, () -> onReply.accept(OTHER_SET, Optional.empty()));
                    }
                    Reply reply = server.apply(request, sentAt);
                    Optional<Voter> voter = server.state.external.voter(place, places);
                    if (voter.isPresent() && voter.get().members().places().size() != places) {
                        return new Answer(OTHER_NUMBER, () -> onReply.accept(OTHER_NUMBER, Optional.empty()));
                    }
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
                    Sight sight = sight(server, look);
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

    private boolean isOfAnotherSet(ExternalState server) {
        return server.hasOtherPlace(place) || server.hasOtherLongest(longestMillis);
    }

    /** The script refuses another place before it writes. The client finds the other differences in the answer. */
    private Sight sight(SimNode server, Look look) {
        ExternalState state = server.state.external;
        if (state.hasOtherPlace(place)) {
            return Sight.refused(server.state.run, OTHER_SET);
        }
        Sight sight = state.look(look, server.clockMillis());
        if (sight.members().places().size() != places) {
            return Sight.without(OTHER_NUMBER);
        }
        return isOfAnotherSet(state) ? Sight.refused(sight.run(), OTHER_SET) : sight;
    }

    @Override
    public void change(Change change, Consumer<Boolean> onChanged) {
        lookout.send(
                change instanceof Change.Admit admission ? admission.admit() : new Request.Status(""),
                (server, _) -> {
                    boolean changed = server.change(place, change);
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
