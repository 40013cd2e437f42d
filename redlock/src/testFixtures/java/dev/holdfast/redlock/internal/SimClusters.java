package dev.holdfast.redlock.internal;

import dev.holdfast.redlock.internal.Statistics.Count;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The node set configuration of each simulated host. It runs the schedule's {@link MultiClusterScenario}, if there is one, and
 * corrects the configuration at the end. Hosts with an even index are in cluster a, the others in b. The first two
 * Redis nodes run in these clusters.
 */
final class SimClusters {

    private static final List<String> NAMES = List.of("a", "b");
    private static final String ABSENT_CLUSTER = "c";

    private final Simulation simulation;
    private final Settings settings;
    private final SimRandom random;
    private final Config correctConfig;
    private final List<List<String>> clusterListsByHost = new ArrayList<>();
    private Config configOfA;

    /** @param slots the index of the server in each place */
    record Config(List<Integer> slots, Duration maxLeaseDuration) {}

    SimClusters(Simulation simulation) {
        this.simulation = simulation;
        this.settings = simulation.settings;
        this.random = simulation.random;
        boolean hasSpareServers = settings.hasScenario(MultiClusterScenario.OTHER_NUMBER) && random.nextBoolean();
        this.correctConfig = new Config(first(hasSpareServers ? fewer() : settings.nodes), settings.maxLeaseDuration);
        this.configOfA = correctConfig;
        IntStream.range(0, settings.clients).forEach(host -> clusterListsByHost.add(both(host)));
    }

    private static List<Integer> first(int count) {
        return IntStream.range(0, count).boxed().toList();
    }

    private int fewer() {
        return 1 + 2 * (int) random.below(settings.nodes / 2);
    }

    private static String cluster(int host) {
        return NAMES.get(host % 2);
    }

    private static List<String> both(int host) {
        return List.of(cluster(host), cluster(host + 1));
    }

    private Stream<SimHost> hostsOf(int cluster) {
        return Arrays.stream(simulation.hosts).filter(host -> host.index % 2 == cluster);
    }

    /** What a process that starts now is given. */
    Config config(SimHost host) {
        return host.index % 2 == 0 ? configOfA : correctConfig;
    }

    /** The clusters that share the nodes, beginning with that of the host. */
    List<String> clusters(SimHost host) {
        return settings.scene.isPresent() ? clusterListsByHost.get(host.index) : simulation.addresses.clusters(host);
    }

    /** The host's name, as other hosts see it. Both clusters have the same names of pods. */
    String name(int host) {
        return settings.scene.isPresent() ? "host" + host / 2 + '.' + cluster(host) : "host" + host;
    }

    /** Any host, or any cluster. */
    String anySuccessor() {
        int host = (int) random.below(settings.clients);
        return settings.scene.isPresent() && random.nextBoolean() ? '.' + cluster(host) : name(host);
    }

    /** The set is new. In half of the schedules, the scene begins only when the set has started. */
    void start() {
        settings.scene.ifPresent(scene -> {
            List.of(simulation.nodes).forEach(node -> node.state.wipe());
            if (random.nextBoolean()) {
                play(scene);
            } else {
                playAfterTheStart(scene);
            }
        });
    }

    private void playAfterTheStart(MultiClusterScenario scene) {
        within(2 * settings.lease, () -> {
            if (simulation.checker.isHeldSince(0, 0)) {
                simulation.statistics.add(Count.LATE_SCENARIOS);
                play(scene);
            } else {
                playAfterTheStart(scene);
            }
        });
    }

    private void within(long nanos, Runnable step) {
        simulation.scheduleAt(simulation.now + random.below(nanos), () -> {
            if (!simulation.faultsEnded) {
                step.run();
            }
        });
    }

    private void repeat(long atMostEvery, Runnable step) {
        within(atMostEvery, () -> {
            step.run();
            repeat(atMostEvery, step);
        });
    }

    private void play(MultiClusterScenario scene) {
        switch (scene) {
            case ALIKE -> {}
            case OUTAGES -> repeat(12 * settings.lease, () -> outage((int) random.below(2)));
            case OTHER_CLUSTERS -> {
                List<String> other = random.nextBoolean() ? List.of("a") : List.of("a", "b", ABSENT_CLUSTER);
                hostsOf(0).forEach(host -> share(host, other));
            }
            case CLUSTERS_CHANGE -> repeat(2 * settings.maxLeaseDuration.toNanos(), this::changeAnyList);
            case OTHER_ORDER -> restartClusterAWith(new Config(otherOrder(), correctConfig.maxLeaseDuration));
            case OTHER_MAX_LEASE ->
                restartClusterAWith(new Config(correctConfig.slots, Duration.ofNanos(settings.lease)));
            case OTHER_NUMBER ->
                restartClusterAWith(new Config(
                        first(correctConfig.slots.size() < settings.nodes ? settings.nodes : fewer()),
                        correctConfig.maxLeaseDuration));
        }
    }

    private List<Integer> otherOrder() {
        List<Integer> slots = new ArrayList<>(correctConfig.slots);
        while (slots.equals(correctConfig.slots)) {
            if (random.nextBoolean()) {
                Collections.rotate(slots, 1);
            } else {
                Collections.swap(slots, (int) random.below(slots.size()), (int) random.below(slots.size()));
            }
        }
        return slots;
    }

    /** The processes of cluster a restart with these settings. */
    private void restartClusterAWith(Config config) {
        configOfA = config;
        hostsOf(0).filter(host -> host.alive).forEach(SimHost::crash);
    }

    private void changeAnyList() {
        SimHost host = simulation.hosts[(int) random.below(settings.clients)];
        List<String> all = List.of(cluster(host.index), cluster(host.index + 1), ABSENT_CLUSTER);
        share(host, all.subList(0, random.oneOf(1, 2, 2, 3)));
    }

    private void share(SimHost host, List<String> clusters) {
        clusterListsByHost.set(host.index, clusters);
        host.deliver(SimHost.EventKind.TIMER, host.processNumber, () -> {
            simulation.statistics.add(Count.CLUSTER_LISTS);
            host.engine().shareWith(clusterListsByHost.get(host.index));
        });
    }

    private void outage(int cluster) {
        simulation.statistics.add(Count.OUTAGES);
        long nanos = Math.min(random.below(10 * settings.lease), settings.horizon - simulation.now);
        if (random.nextBoolean()) {
            cutOff(cluster, true);
            simulation.scheduleAt(simulation.now + nanos, () -> cutOff(cluster, false));
        } else {
            hostsOf(cluster).filter(host -> host.alive).forEach(host -> host.crashFor(() -> nanos));
            simulation.faultInjector.restart(simulation.nodes[cluster], () -> nanos);
        }
    }

    /** No message passes between the cluster and the rest. */
    private void cutOff(int cluster, boolean isCut) {
        for (SimHost host : simulation.hosts) {
            for (int slot = 0; slot < settings.nodes; slot++) {
                if ((host.index % 2 == cluster) != (slot == cluster)) {
                    host.cutTo[slot] = isCut;
                    host.cutFrom[slot] = isCut;
                }
            }
        }
    }

    /** From now on both clusters have the same settings. A person empties each server that says it has another place. */
    void fixMisconfiguration() {
        if (settings.scene.isEmpty()) {
            return;
        }
        if (!configOfA.equals(correctConfig)) {
            restartClusterAWith(correctConfig);
        }
        for (SimHost host : simulation.hosts) {
            if (!clusterListsByHost.get(host.index).equals(both(host.index))) {
                share(host, both(host.index));
            }
        }
        for (SimNode node : simulation.nodes) {
            if (node.state.external.hasOtherPlace(node.slot)) {
                node.wipe();
            }
        }
    }
}
