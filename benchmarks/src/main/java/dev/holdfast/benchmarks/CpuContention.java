package dev.holdfast.benchmarks;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;

/** Measures on real pods for how long no leader works on Kubernetes nodes without spare CPU. */
record CpuContention(BenchmarkCluster cluster) implements Row {
    private static final Duration BUSY = Duration.ofSeconds(75);

    /** Four loops that are busy while a file exists. */
    private static final String LOOPS =
            "for i in 1 2 3 4; do while sleep 1; do while [ -e /shared/busy ]; do :; done; done & done;";

    /** Only two applications with 850m fit on a Kubernetes node with two cores. */
    private static final List<List<Elector>> PAIRS =
            List.of(List.of(Elector.DEFAULTS, Elector.HOLDFAST), List.of(Elector.EQUAL, Elector.SMALL_REQUEST));

    private enum Event {
        BUSY_APPLICATION("the application uses all CPU", false),
        BUSY_LEADER_DELETED("the same, and the leader is deleted", false),
        LEADER_DELETED("neighbors use all CPU, and the leader is deleted", true),
        ALL_REPLACED("neighbors use all CPU, and all pods are replaced", true);

        private final String text;
        private final boolean hasNeighbors;

        Event(String text, boolean hasNeighbors) {
            this.text = text;
            this.hasNeighbors = hasNeighbors;
        }
    }

    /** In seconds, with one figure for each round. */
    private record Results(Map<Event, Map<Contestant, List<Double>>> gaps) {
        List<Double> of(Event event, Contestant contestant) {
            return gaps.computeIfAbsent(event, _ -> new HashMap<>())
                    .computeIfAbsent(contestant, _ -> new ArrayList<>());
        }
    }

    @Override
    public String name() {
        return "contention";
    }

    @Override
    public List<Contestant> contestants() {
        return List.of(Elector.DEFAULTS, Elector.EQUAL, Elector.HOLDFAST, Elector.SMALL_REQUEST);
    }

    @Override
    public Section run(Testbed testbed, List<Contestant> present, boolean quick) throws Exception {
        var results = new Results(new EnumMap<>(Event.class));
        var rounds = quick ? 1 : 2;
        for (var round = 0; round < rounds; round++) {
            for (var pair : PAIRS) {
                var electors = pair.stream().filter(present::contains).toList();
                if (!electors.isEmpty()) {
                    measure(electors, false, results);
                    measure(electors, true, results);
                }
            }
        }
        var lines = new ArrayList<List<String>>();
        for (var event : Event.values()) {
            var line = new ArrayList<>(List.of(event.text, Integer.toString(rounds)));
            present.forEach(contestant -> line.add(Statistics.medianAndRange(results.of(event, contestant))));
            lines.add(line);
        }
        return new Section(
                "Seconds without a working leader on full Kubernetes nodes",
                "The program and the figures are those of the row `failover`. In the first two lines, each application requests 850m, and runs four busy loops, in each event for at most "
                        + BUSY.toSeconds()
                        + " s. In the others, it requests 100m, and a neighbor with 1400m runs those loops on each of the two Kubernetes nodes, which also have two of the Redis nodes."
                        + " Holdfast runs at the same time as client-go with its defaults, and Holdfast with a sidecar of 10m at the same time as client-go with equal timings.",
                Stream.concat(Stream.of("event", "runs"), present.stream().map(Contestant::name))
                        .toList(),
                lines,
                List.of());
    }

    private void measure(List<Elector> electors, boolean hasNeighbors, Results results) throws Exception {
        cluster.awaitNoPods();
        cluster.awaitRedis();
        Files.deleteIfExists(busyFile());
        var all = new ArrayList<ElectorPods>();
        try {
            for (var elector : electors) {
                var pods = ElectorPods.create(cluster, elector, name());
                all.add(pods);
                pods.start();
                pods.deploy(
                        "worker",
                        List.of("leader"),
                        Failover.STEP,
                        hasNeighbors ? "100m" : "850m",
                        hasNeighbors ? "" : LOOPS);
            }
            if (hasNeighbors) {
                var kubectl = all.getFirst().kubectl();
                kubectl.create(neighbors());
                kubectl.output("rollout", "status", "daemonset/neighbor", "--timeout=5m");
            }
            for (var pods : all) {
                pods.awaitStandby();
                pods.awaitLeader();
            }
            Thread.sleep(5000);
            for (var event : Event.values()) {
                if (event.hasNeighbors == hasNeighbors) {
                    measure(event, all, results);
                }
            }
        } finally {
            Files.deleteIfExists(busyFile());
            for (var pods : all) {
                pods.delete();
            }
        }
    }

    private void measure(Event event, List<ElectorPods> all, Results results) throws Exception {
        Files.writeString(busyFile(), "");
        if (event != Event.BUSY_APPLICATION) {
            for (var pods : all) {
                pods.awaitStandby();
            }
            Thread.sleep(new Random().nextInt(5000, 9000));
        }
        var begin = System.currentTimeMillis();
        var deleted = new StringBuilder();
        for (var pods : all) {
            deleted.append(
                    switch (event) {
                        case BUSY_APPLICATION -> "";
                        case BUSY_LEADER_DELETED, LEADER_DELETED ->
                            pods.deletePods(pods.log().steps().getLast().pod());
                        case ALL_REPLACED -> pods.deletePods("--selector=app=worker");
                    });
        }
        // The loops end after a while, because otherwise a gap might never end.
        while (System.currentTimeMillis() - begin < BUSY.toMillis()
                && (event == Event.BUSY_APPLICATION || !haveSuccessors(all, deleted.toString()))) {
            Thread.sleep(1000);
        }
        Files.delete(busyFile());
        for (var pods : all) {
            BenchmarkCluster.await("a successor", () -> deleted.indexOf(pods.awaitLeader()) < 0);
            var gap = pods.log().longestGapAfter(begin);
            System.err.println(event.text + ", " + pods.elector().name() + ": " + gap);
            results.of(event, pods.elector()).add(gap);
        }
    }

    private static boolean haveSuccessors(List<ElectorPods> all, String deleted) throws IOException {
        for (var pods : all) {
            if (deleted.contains(pods.log().steps().getLast().pod())) {
                return false;
            }
        }
        return true;
    }

    private String neighbors() {
        return """
            apiVersion: apps/v1
            kind: DaemonSet
            metadata: {name: neighbor}
            spec:
              selector: {matchLabels: {app: neighbor}}
              template:
                metadata: {labels: {app: neighbor}}
                spec:
                  terminationGracePeriodSeconds: 0
                  affinity:
                    nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: node-role.kubernetes.io/control-plane, operator: DoesNotExist}]}]}}
                  volumes: [{name: shared, hostPath: {path: '%s'}}]
                  containers:
                    - name: loops
                      image: holdfast-e2e/debian:local
                      command: [sh, -c, '%s wait']
                      resources: {requests: {cpu: 1400m}}
                      volumeMounts: [{name: shared, mountPath: /shared}]
            """.formatted(busyFile().getParent(), LOOPS);
    }

    private Path busyFile() {
        return cluster.home.resolve("target/busy");
    }
}
