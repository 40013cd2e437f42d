package dev.holdfast.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;

/** Measures on real pods for how long no leader works after an event, with Holdfast and with client-go. */
record Failover(BenchmarkCluster cluster) implements Row {
    static final Duration STEP = Duration.ofMillis(20);
    private static final Duration OUTAGE = Duration.ofMinutes(1);

    /** After this time, the status of the node set shows a fault, even if that has hit the operator too. */
    private static final Duration STATUS_DELAY = Duration.ofSeconds(30);

    /** In the order of a round. The rollout brings new pods, whose first restart the kubelet does not delay. */
    private enum Event {
        ROLLOUT("a rollout"),
        CRASH("the application crashes"),
        SECOND_CRASH("it crashes again"),
        DRAIN("its Kubernetes node is drained"),
        LOSS("its Kubernetes node is lost"),
        NO_API_SERVER("a minute without the API server");

        private final String text;

        Event(String text) {
            this.text = text;
        }

        boolean hitsMachine() {
            return this == DRAIN || this == LOSS;
        }
    }

    @Override
    public String name() {
        return "failover";
    }

    @Override
    public List<Contestant> contestants() {
        return Elector.ALL;
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var all = new ArrayList<ElectorPods>();
        var lines = new ArrayList<List<String>>();
        try {
            for (var contestant : present) {
                all.add(ElectorPods.create(cluster, (Elector) contestant, name()));
                all.getLast().start();
                all.getLast().deploy("worker", List.of("leader"), STEP);
            }
            for (var result : runRounds(quick ? 1 : 3, all).entrySet()) {
                var event = result.getKey();
                var runs = result.getValue();
                var line = new ArrayList<>(List.of(event.text, Integer.toString(runs.size())));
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
                        + " ms, and stops on SIGTERM. A figure is the longest time between two steps: the median, and the range of the runs."
                        + " Each event hits all three leaders at once, at a random moment. A drained or lost Kubernetes node also has one of Holdfast's Redis nodes, and the next event waits until all vote again."
                        + " client-go has `ReleaseOnCancel`, and `" + Elector.DEFAULTS.timings() + "` or `"
                        + Elector.EQUAL.timings() + "`.",
                Stream.concat(Stream.of("event", "runs"), present.stream().map(Contestant::name))
                        .toList(),
                lines,
                List.of());
    }

    private Map<Event, List<List<Double>>> runRounds(int rounds, List<ElectorPods> all) throws Exception {
        var runs = new EnumMap<Event, List<List<Double>>>(Event.class);
        for (var round = 1; round <= rounds; round++) {
            for (var event : Event.values()) {
                if (event != Event.NO_API_SERVER || round == rounds) {
                    var gaps = gaps(event, all);
                    System.err.println(event.text + ": " + gaps);
                    runs.computeIfAbsent(event, _ -> new ArrayList<>()).add(gaps);
                }
            }
        }
        return runs;
    }

    /** In seconds, for each contestant. */
    private List<Double> gaps(Event event, List<ElectorPods> all) throws Exception {
        var machine = all.getLast().machineOf(all.getLast().awaitLeader());
        for (var pods : all) {
            pods.awaitStandby();
            while (event.hitsMachine() && !pods.machineOf(pods.awaitLeader()).equals(machine)) {
                pods.kubectl().run("delete", "pod", pods.awaitLeader());
                pods.awaitStandby();
            }
        }
        var system = cluster.kubectl("holdfast-system");
        cluster.awaitRedis();
        Thread.sleep(new Random().nextInt(3000, 7000));
        var begin = System.currentTimeMillis();
        switch (event) {
            case ROLLOUT -> rollOut(all);
            case CRASH, SECOND_CRASH -> crash(all);
            case DRAIN -> system.run("drain", machine, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=5m");
            case LOSS -> cluster.machine("lose", machine);
            case NO_API_SERVER -> freezeApiServer();
        }
        var gaps = new ArrayList<Double>();
        for (var pods : all) {
            pods.awaitLeader();
            gaps.add(pods.log().longestGapAfter(begin));
        }
        if (event == Event.DRAIN) {
            system.run("uncordon", machine);
        } else if (event == Event.LOSS) {
            cluster.machine("start", machine);
        }
        if (event.hitsMachine()) {
            Thread.sleep(STATUS_DELAY);
        }
        return gaps;
    }

    private static void rollOut(List<ElectorPods> all) throws Exception {
        for (var pods : all) {
            pods.kubectl().run("rollout", "restart", "deployment/worker");
        }
        for (var pods : all) {
            pods.awaitRollouts();
        }
    }

    private static void crash(List<ElectorPods> all) throws Exception {
        var leaders = new ArrayList<ProcessHandle>();
        for (var pods : all) {
            var leader = pods.awaitLeader();
            for (var program : pods.programs()) {
                if (Files.readString(Path.of("/proc/" + program.pid() + "/environ"))
                        .contains("HOSTNAME=" + leader)) {
                    leaders.add(program);
                }
            }
        }
        if (leaders.size() != all.size()) {
            throw new IOException("found " + leaders.size() + " processes of " + all.size() + " leaders");
        }
        leaders.forEach(ProcessHandle::destroyForcibly);
    }

    private void freezeApiServer() throws IOException, InterruptedException {
        var server = cluster.processes().stream()
                .filter(process -> BenchmarkCluster.commandLine(process).contains("kube-apiserver "))
                .findAny()
                .orElseThrow();
        Executables.shell(
                cluster.home,
                "trap 'kill -CONT %1$d' EXIT; kill -STOP %1$d && sleep %2$d"
                        .formatted(server.pid(), OUTAGE.toSeconds()));
    }
}
