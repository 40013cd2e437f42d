package dev.holdfast.benchmarks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Measures on real pods for how long no leader works after an event, with Holdfast and with client-go.
 *
 * @param disruptions in the order of a round
 * @param hasMutex whether Holdfast's pods also have the README's Mutex lock
 * @param method what the report says about the events
 */
record Failover(
        BenchmarkCluster cluster,
        String name,
        List<Contestant> contestants,
        Set<Disruption> disruptions,
        boolean hasMutex,
        String method)
        implements Row {
    static final Duration STEP = Duration.ofMillis(20);

    /** The rollout brings new pods, whose first restart the kubelet does not delay. */
    static Failover ofLeaders(BenchmarkCluster cluster) {
        return new Failover(
                cluster,
                "failover",
                Elector.ALL,
                EnumSet.range(Disruption.ROLLOUT, Disruption.NO_API_SERVER),
                false,
                "Each event hits all three leaders at once, at a random moment. A drained or lost Kubernetes node also has one of Holdfast's Redis nodes, and the next event waits until all vote again.");
    }

    static Failover ofBadDays(BenchmarkCluster cluster) {
        return new Failover(
                cluster,
                "restarts",
                List.of(Elector.DEFAULTS, Elector.EQUAL, Elector.HOLDFAST, Elector.UNLIMITED_MUTEX),
                EnumSet.range(Disruption.FREEZE, Disruption.REBOOT_AND_LOSS),
                true,
                "Holdfast is a new installation, and its pods have the README's two locks. In the last column, the Mutex lock has no `maxLeaseDuration`, so its namespace keeps the whole quarantine."
                        + " The machines that reboot or are lost each have a candidate and a Redis node. In the last event, the standbys' machine reboots, and the leaders' machine is lost 20 s later."
                        + " The next event waits until all Redis nodes vote again.");
    }

    static Failover ofOutages(BenchmarkCluster cluster) {
        var disruptions = EnumSet.range(Disruption.THREE_REBOOTS, Disruption.REDIS_AND_THREE_REBOOTS);
        disruptions.add(Disruption.TWO_REBOOTS);
        return new Failover(
                cluster,
                "outages",
                Elector.ALL,
                disruptions,
                false,
                "Holdfast is a new installation with all defaults. Each machine has a Redis node. The two that reboot have the candidates, and the third has the control plane and DNS."
                        + " In the last two events, the reboot comes 25 s after the deletion. A majority of the Redis nodes gets only one short quarantine in `maxLeaseDuration`, so these cost the whole minute.");
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var all = new ArrayList<ElectorPods>();
        var lines = new ArrayList<List<String>>();
        try {
            for (var contestant : present) {
                var pods = ElectorPods.create(cluster, (Elector) contestant, name);
                all.add(hasMutex ? pods.withMutex() : pods);
                all.getLast().start();
                all.getLast().deploy("worker", List.of("leader"), STEP);
            }
            for (var result : runRounds(quick ? 1 : 3, all).entrySet()) {
                var runs = result.getValue();
                var line = new ArrayList<>(List.of(result.getKey().text, Integer.toString(runs.size())));
                for (var contestant : present) {
                    var gaps = runs.stream()
                            .map(run -> run.get(present.indexOf(contestant)))
                            .toList();
                    line.add(Statistics.medianAndRange(gaps));
                }
                lines.add(line);
            }
        } finally {
            for (var pods : all) {
                pods.delete();
            }
        }
        return new Section(
                "Seconds without a working leader",
                "Each contestant has two pods of one Go program, on two of three Kubernetes nodes. The leader logs a step every "
                        + STEP.toMillis()
                        + " ms, and stops on SIGTERM. A figure is the longest time between two steps: the median, and the range of the runs. "
                        + method
                        + " client-go has `ReleaseOnCancel`, and `" + Elector.DEFAULTS.timings() + "` or `"
                        + Elector.EQUAL.timings() + "`.",
                Stream.concat(Stream.of("event", "runs"), present.stream().map(Contestant::name))
                        .toList(),
                lines,
                List.of());
    }

    private Map<Disruption, List<List<Double>>> runRounds(int rounds, List<ElectorPods> all) throws Exception {
        var runs = new EnumMap<Disruption, List<List<Double>>>(Disruption.class);
        for (var round = 1; round <= rounds; round++) {
            for (var disruption : disruptions) {
                if (disruption != Disruption.NO_API_SERVER || round == rounds) {
                    var gaps = gaps(disruption, all);
                    System.err.println(disruption.text + ": " + gaps);
                    runs.computeIfAbsent(disruption, _ -> new ArrayList<>()).add(gaps);
                }
            }
        }
        return runs;
    }

    /** In seconds, for each contestant. */
    private List<Double> gaps(Disruption disruption, List<ElectorPods> all) throws Exception {
        var machine = all.getLast().machineOf(all.getLast().awaitLeader());
        for (var pods : all) {
            pods.awaitStandby();
            while (disruption.hitsMachine()
                    && !pods.machineOf(pods.awaitLeader()).equals(machine)) {
                pods.kubectl().output("delete", "pod", pods.awaitLeader());
                pods.awaitStandby();
            }
        }
        cluster.awaitRedis();
        Thread.sleep(new Random().nextInt(3000, 7000));
        var begin = System.currentTimeMillis();
        var repair = disruption.cause(cluster, all, machine);
        var gaps = new ArrayList<Double>();
        for (var pods : all) {
            pods.awaitLeader();
            gaps.add(pods.log().longestGapAfter(begin));
        }
        repair.run();
        return gaps;
    }
}
