package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.Statistics.Count;
import dev.holdfast.redlock.internal.admission.Membership;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Simulates which Redis server the address of each external node resolves to. It injects the schedule's
 * {@link AddressMisconfiguration}, and corrects it at the end.
 */
final class SimAddresses {

    private final Simulation simulation;
    private final NodeRules rules;
    private final SimRandom random;
    private final AddressMisconfiguration addressMisconfiguration;
    private final long maxLease;
    /** A second server behind each address; null if there is none. */
    private final @Nullable SimNode[] secondServers;

    private int servers;

    SimAddresses(Simulation simulation, NodeRules rules) {
        this.simulation = simulation;
        this.rules = rules;
        this.random = simulation.random;
        this.addressMisconfiguration = simulation.settings.mistake.orElse(AddressMisconfiguration.NONE);
        this.maxLease = simulation.settings.maxLeaseDuration.toNanos();
        this.secondServers = new @Nullable SimNode[simulation.nodes.length];
    }

    /** The clusters that share the nodes, beginning with that of the host. */
    List<String> clusters(SimHost host) {
        if (addressMisconfiguration != AddressMisconfiguration.LISTS_DIFFER) {
            return Membership.CLUSTER_NAMES_OF_UNSHARED_SET;
        }
        return host.index % 2 == 0 ? List.of("a", "b") : List.of("b", "a");
    }

    /** The server that a new connection of this host reaches now. */
    SimNode server(SimHost host, int nodeIndex) {
        SimNode other = secondServers[nodeIndex];
        boolean reachesOther = switch (addressMisconfiguration) {
            case ONE_DIFFERS, LISTS_DIFFER -> host.index % 2 == 1;
            case SEVERAL_SERVERS -> random.nextBoolean();
            case NONE, ONE_NAME_MOVES, NAMES_MOVE, REPLICA -> false;
        };
        return other != null && reachesOther ? other : simulation.nodes[nodeIndex];
    }

    /** Half of the sets are new. The others vote already, without any record, as in formats 0 and 1. */
    void start() {
        Settings settings = simulation.settings;
        if (settings.mistake.isPresent() && !settings.wrongWallClocks && random.nextBoolean()) {
            List.of(simulation.nodes).forEach(node -> node.state.wipe());
        }
        switch (addressMisconfiguration) {
            case NONE -> {}
            case ONE_DIFFERS -> addSecond(List.of(randomNodeIndex()));
            case LISTS_DIFFER -> addSecond(randomNodeIndexes());
            case SEVERAL_SERVERS ->
                simulation.scheduleAt(
                        random.nextBoolean() ? 0 : random.below(settings.horizon / 2),
                        () -> addSecond(randomNodeIndexes()));
            case ONE_NAME_MOVES -> {
                int nodeIndex = randomNodeIndex();
                List<SimNode> all = List.of(simulation.nodes[nodeIndex], newServer(nodeIndex), newServer(nodeIndex));
                repeat(3 * maxLease, () -> move(all.get((int) random.below(all.size()))));
            }
            case NAMES_MOVE ->
                repeat(6 * maxLease, () -> randomNodeIndexes().forEach(nodeIndex -> move(newServer(nodeIndex))));
            case REPLICA ->
                repeat(
                        6 * maxLease,
                        () -> randomNodeIndexes().forEach(nodeIndex -> failOver(simulation.nodes[nodeIndex])));
        }
    }

    private void repeat(long atMostEvery, Runnable step) {
        simulation.scheduleAt(simulation.now + random.below(atMostEvery), () -> {
            if (!simulation.faultsEnded) {
                step.run();
                repeat(atMostEvery, step);
            }
        });
    }

    private int randomNodeIndex() {
        return (int) random.below(secondServers.length);
    }

    private List<Integer> randomNodeIndexes() {
        double share = random.oneOf(30.0, 60.0, 100.0);
        List<Integer> places = new ArrayList<>();
        for (int nodeIndex = 0; nodeIndex < secondServers.length; nodeIndex++) {
            if (random.percent(share)) {
                places.add(nodeIndex);
            }
        }
        return places.isEmpty() ? List.of(randomNodeIndex()) : places;
    }

    private SimNode newServer(int nodeIndex) {
        SimNode server = new SimNode(simulation, nodeIndex, nodeIndex + "-" + ++servers, rules);
        server.state.wipe();
        return server;
    }

    private void addSecond(List<Integer> places) {
        places.forEach(nodeIndex -> secondServers[nodeIndex] = newServer(nodeIndex));
    }

    private void move(SimNode to) {
        simulation.statistics.add(Count.MOVES);
        simulation.log("node", to.slot, "its name moves", to.state.runId);
        simulation.nodes[to.slot] = to;
    }

    /** The replica misses all writes after a moment. Later the server takes over the replica's data. */
    private void failOver(SimNode server) {
        server.state.external.changeReplicationId();
        NodeState replica = server.state.snapshot();
        String run = server.state.runId;
        simulation.scheduleAt(simulation.now + random.below(3 * maxLease), () -> {
            if (!simulation.faultsEnded && server.state.runId.equals(run) && !replica.isDurable()) {
                simulation.statistics.add(Count.FAILOVERS);
                server.state.restore(replica);
                server.state.external.changeReplicationId();
            }
        });
    }

    /** From now on each address leads to one server, the same for all hosts. */
    void fixMistake() {
        Arrays.fill(secondServers, null);
    }
}
