package dev.holdfast.benchmarks;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Kubectl;
import dev.holdfast.kit.Signals;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** What {@link Failover} does to the leaders of all contestants at once. */
enum Disruption {
    ROLLOUT("a rollout"),
    CRASH("the application crashes"),
    SECOND_CRASH("it crashes again"),
    DRAIN("its Kubernetes node is drained"),
    LOSS("its Kubernetes node is lost"),
    NO_API_SERVER("a minute without the API server"),
    FREEZE("the application freezes"),
    TWO_REDIS_PODS("two Redis pods deleted, 20 s apart"),
    ALL_REDIS_PODS("all Redis pods deleted"),
    TWO_REBOOTS("two machines reboot"),
    REBOOT_AND_LOSS("one reboots, then another is lost"),
    THREE_REBOOTS("all three reboot"),
    ALL_PODS("all pods of the cluster deleted"),
    NO_DNS("the application's pods deleted while DNS is frozen"),
    REDIS_AND_TWO_REBOOTS("all Redis pods deleted, then two machines reboot"),
    REDIS_AND_THREE_REBOOTS("all Redis pods deleted, then all three reboot");

    private static final Duration OUTAGE = Duration.ofMinutes(1);
    private static final Duration APART = Duration.ofSeconds(20);

    /** A leader works on for less than this without Redis. */
    private static final Duration LEASE = Duration.ofSeconds(10);

    /** By then, deleted Redis pods vote again for a lease of ten seconds. */
    private static final Duration AFTER_SHORT_QUARANTINE = Duration.ofSeconds(25);

    /** A majority gets one short quarantine in a minute, and the next event needs the rest of that minute. */
    private static final Duration BETWEEN_SHORT_QUARANTINES = Duration.ofSeconds(45);

    /** After this time, the status of the node set shows a fault, even if that has hit the operator too. */
    private static final Duration STATUS_DELAY = Duration.ofSeconds(30);

    final String text;

    Disruption(String text) {
        this.text = text;
    }

    /** Ends a fault, when all contestants have a leader again. */
    interface Repair {
        void run() throws Exception;
    }

    /** Whether all leaders must be on one machine. */
    boolean hitsMachine() {
        return this == DRAIN || this == LOSS || this == REBOOT_AND_LOSS;
    }

    /** Returns when a leader that still works has outlasted the fault. */
    Repair cause(BenchmarkCluster cluster, List<ElectorPods> all, String machine) throws Exception {
        var system = cluster.kubectl("holdfast-system");
        var standby = machine.equals("node2") ? "node3" : "node2";
        var later = Instant.now().plus(APART);
        switch (this) {
            case ROLLOUT -> rollOut(all);
            case CRASH, SECOND_CRASH -> leaders(all).forEach(ProcessHandle::destroyForcibly);
            case DRAIN -> {
                system.output("drain", machine, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=5m");
                return withStatusDelay(() -> system.output("uncordon", machine));
            }
            case LOSS -> {
                cluster.machine("lose", machine);
                return withStatusDelay(() -> cluster.machine("start", machine));
            }
            case NO_API_SERVER -> freezeApiServer(cluster);
            case FREEZE -> {
                var pids = leaders(all).stream().map(ProcessHandle::pid).toList();
                Signals.send("STOP", pids);
                return () -> Signals.send("CONT", pids);
            }
            case TWO_REDIS_PODS -> {
                system.output("delete", "pod", "holdfast-cluster-0-0", "--wait=false");
                Thread.sleep(Duration.between(Instant.now(), later));
                system.output("delete", "pod", "holdfast-cluster-1-0", "--wait=false");
                Thread.sleep(LEASE);
            }
            case ALL_REDIS_PODS -> deleteRedisPods(system, LEASE);
            case NO_DNS -> {
                var dns = List.of(process(cluster, "coredns ").pid());
                Signals.send("STOP", dns);
                try {
                    cluster.kubectl("").output("delete", "pod", "--all-namespaces", "--selector=app=worker");
                    for (var pods : all) {
                        pods.awaitLeader();
                    }
                } finally {
                    Signals.send("CONT", dns);
                }
            }
            case ALL_PODS -> {
                cluster.kubectl("").output("delete", "pod", "--all", "--all-namespaces", "--wait=false");
                Thread.sleep(LEASE);
                return () -> Thread.sleep(BETWEEN_SHORT_QUARANTINES);
            }
            case TWO_REBOOTS, THREE_REBOOTS, REDIS_AND_TWO_REBOOTS, REDIS_AND_THREE_REBOOTS -> {
                if (this == REDIS_AND_TWO_REBOOTS || this == REDIS_AND_THREE_REBOOTS) {
                    deleteRedisPods(system, AFTER_SHORT_QUARANTINE);
                }
                var machines = this == TWO_REBOOTS || this == REDIS_AND_TWO_REBOOTS ? "2 3" : "1 2 3";
                CommandLine.bash(
                                cluster.home,
                                "cd ../e2e/cluster && for step in lose start; do for each in %s; do ./machine $step $each || exit; done; done"
                                        .formatted(machines))
                        .output();
                Thread.sleep(LEASE);
                return () -> Thread.sleep(BETWEEN_SHORT_QUARANTINES);
            }
            case REBOOT_AND_LOSS -> {
                cluster.machine("lose", standby);
                cluster.machine("start", standby);
                Thread.sleep(Duration.between(Instant.now(), later));
                cluster.machine("lose", machine);
                return withStatusDelay(() -> cluster.machine("start", machine));
            }
        }
        return () -> {};
    }

    private static void deleteRedisPods(Kubectl system, Duration pause) throws Exception {
        system.output("delete", "pod", "--selector=holdfast.dev/node-set=cluster", "--wait=false");
        Thread.sleep(pause);
    }

    private static ProcessHandle process(BenchmarkCluster cluster, String command) {
        return cluster.processes().stream()
                .filter(process -> BenchmarkCluster.commandLine(process).contains(command))
                .findAny()
                .orElseThrow();
    }

    private static Repair withStatusDelay(Repair repair) {
        return () -> {
            repair.run();
            Thread.sleep(STATUS_DELAY);
        };
    }

    private static void rollOut(List<ElectorPods> all) throws Exception {
        for (var pods : all) {
            pods.kubectl().output("rollout", "restart", "deployment/worker");
        }
        for (var pods : all) {
            pods.awaitRollouts();
        }
    }

    private static List<ProcessHandle> leaders(List<ElectorPods> all) throws Exception {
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
        return leaders;
    }

    private static void freezeApiServer(BenchmarkCluster cluster) {
        var server = process(cluster, "kube-apiserver ");
        CommandLine.bash(
                        cluster.home,
                        "trap 'kill -CONT %1$d' EXIT; kill -STOP %1$d && sleep %2$d"
                                .formatted(server.pid(), OUTAGE.toSeconds()))
                .output();
    }
}
