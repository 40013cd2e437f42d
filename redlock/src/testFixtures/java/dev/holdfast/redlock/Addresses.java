package dev.holdfast.redlock;

import dev.holdfast.redlock.Statistics.Count;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Simulates which Redis server the address of each external node resolves to. It injects the schedule's
 * {@link Mistake}, and corrects it at the end.
 */
final class Addresses {

    private final Simulation simulation;
    private final NodeRules rules;
    private final SimRandom random;
    private final Mistake mistake;
    private final long longest;
    /** A second server behind each address; null if there is none. */
    private final @Nullable SimNode[] second;

    private int servers;

    Addresses(Simulation simulation, NodeRules rules) {
        this.simulation = simulation;
        this.rules = rules;
        this.random = simulation.random;
        this.mistake = simulation.settings.mistake.orElse(Mistake.NONE);
        this.longest = simulation.settings.longest.toNanos();
        this.second = new @Nullable SimNode[simulation.nodes.length];
    }

    /** The clusters that share the nodes, beginning with that of the host. */
    List<String> clusters(SimHost host) {
        if (mistake != Mistake.LISTS_DIFFER) {
            return Membership.SINGLE_CLUSTER;
        }
        return host.index % 2 == 0 ? List.of("a", "b") : List.of("b", "a");
    }

    /** The server that a new connection of this host reaches now. */
    SimNode server(SimHost host, int place) {
        SimNode other = second[place];
        boolean reachesOther = switch (mistake) {
            case ONE_DIFFERS, LISTS_DIFFER -> host.index % 2 == 1;
            case SEVERAL_SERVERS -> random.nextBoolean();
            case NONE, ONE_NAME_MOVES, NAMES_MOVE, REPLICA -> false;
        };
        return other != null && reachesOther ? other : simulation.nodes[place];
    }

    /** Half of the sets are new. The others vote already, without any record, as released versions left them. */
    void start() {
        Settings settings = simulation.settings;
        if (settings.mistake.isPresent() && !settings.wrongWalls && random.nextBoolean()) {
            List.of(simulation.nodes).forEach(node -> node.state.wipe());
        }
        switch (mistake) {
            case NONE -> {}
            case ONE_DIFFERS -> addSecond(List.of(anyPlace()));
            case LISTS_DIFFER -> addSecond(somePlaces());
            case SEVERAL_SERVERS ->
                simulation.at(
                        random.nextBoolean() ? 0 : random.below(settings.horizon / 2), () -> addSecond(somePlaces()));
            case ONE_NAME_MOVES -> {
                int place = anyPlace();
                List<SimNode> all = List.of(simulation.nodes[place], newServer(place), newServer(place));
                repeat(3 * longest, () -> move(all.get((int) random.below(all.size()))));
            }
            case NAMES_MOVE -> repeat(6 * longest, () -> somePlaces().forEach(place -> move(newServer(place))));
            case REPLICA -> repeat(6 * longest, () -> somePlaces().forEach(place -> failOver(simulation.nodes[place])));
        }
    }

    private void repeat(long atMostEvery, Runnable step) {
        simulation.at(simulation.now + random.below(atMostEvery), () -> {
            if (!simulation.calm) {
                step.run();
                repeat(atMostEvery, step);
            }
        });
    }

    private int anyPlace() {
        return (int) random.below(second.length);
    }

    private List<Integer> somePlaces() {
        double share = random.oneOf(30.0, 60.0, 100.0);
        List<Integer> places = new ArrayList<>();
        for (int place = 0; place < second.length; place++) {
            if (random.percent(share)) {
                places.add(place);
            }
        }
        return places.isEmpty() ? List.of(anyPlace()) : places;
    }

    private SimNode newServer(int place) {
        SimNode server = new SimNode(simulation, place, place + "-" + ++servers, rules);
        server.state.wipe();
        return server;
    }

    private void addSecond(List<Integer> places) {
        places.forEach(place -> second[place] = newServer(place));
    }

    private void move(SimNode to) {
        simulation.statistics.add(Count.MOVES);
        simulation.log("node", to.slot, "its name moves", to.state.run);
        simulation.nodes[to.slot] = to;
    }

    /** The replica misses all writes after a moment. Later the server takes over the replica's data. */
    private void failOver(SimNode server) {
        server.state.external.beginHistory();
        NodeState replica = server.state.snapshot();
        String run = server.state.run;
        simulation.at(simulation.now + random.below(3 * longest), () -> {
            if (!simulation.calm && server.state.run.equals(run) && !replica.isDurable()) {
                simulation.statistics.add(Count.FAILOVERS);
                server.state.restore(replica);
                server.state.external.beginHistory();
            }
        });
    }

    /** From now on each address leads to one server, the same for all hosts. */
    void correct() {
        Arrays.fill(second, null);
    }
}
