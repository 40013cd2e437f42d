package dev.holdfast.local;

import dev.holdfast.local.DeclaredResources.DeclaredNodeSet;
import dev.holdfast.local.LiveTable.TableRow;
import dev.holdfast.local.LockDiagnosis.SeenPod;
import dev.holdfast.local.ShownLock.ShownNode;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;

/** Maintains the snapshots of the local locks that the web UI displays. */
final class ShownLocks {
    /**
     * The time between two inspections of the Redis nodes. A change in the number of voting nodes makes the next one
     * due immediately.
     */
    private static final Duration BETWEEN_INSPECTIONS = Duration.ofSeconds(15);

    private final Map<String, LockTurns> turns = new HashMap<>();
    private final Map<DeclaredNodeSet, List<ShownNode>> nodes = new ConcurrentHashMap<>();
    private final Semaphore inspection = new Semaphore(1);
    private final LocalCluster cluster;
    private final Instant started;
    private volatile List<ShownLock> shown = List.of();
    private volatile Instant nextInspection = Instant.EPOCH;

    ShownLocks(LocalCluster cluster, Instant started) {
        this.cluster = cluster;
        this.started = started;
    }

    /** Rebuilds the snapshots from the latest poll of the pods. Must be called from a single thread. */
    void saw(List<TableRow> rows, Instant now) {
        var next = new ArrayList<ShownLock>();
        for (var lock : cluster.resources().locks()) {
            var about =
                    rows.stream().filter(row -> row.lock().equals(lock.name())).toList();
            var log = turns.computeIfAbsent(lock.name(), _ -> new LockTurns(lock.spec()));
            log.saw(about, now);
            var seen = about.stream().map(this::seen).toList();
            next.add(new LockDiagnosis(lock, cluster.sizeOf(lock.nodeSet()), log, seen, started, now)
                    .shown(nodes.getOrDefault(lock.nodeSet(), List.of())));
        }
        if (!votes(next).equals(votes(shown))) {
            nextInspection = now;
        }
        shown = List.copyOf(next);
    }

    private SeenPod seen(TableRow row) {
        var pod = cluster.pod(row.pod());
        return new SeenPod(pod.name(), pod.api(), pod.program().isAlive(), row.state());
    }

    private static List<String> votes(List<ShownLock> locks) {
        return locks.stream().map(lock -> lock.redis().votes()).toList();
    }

    /**
     * Returns the latest snapshots, and starts an inspection of the Redis nodes if one is due, so that they are
     * inspected only while the web UI is open. The inspection runs in the background, because it takes seconds if a
     * Redis node is frozen. Thread-safe.
     */
    List<ShownLock> shown() {
        if (Instant.now().isAfter(nextInspection) && inspection.tryAcquire()) {
            nextInspection = Instant.now().plus(BETWEEN_INSPECTIONS);
            Thread.ofVirtual().name("page-nodes").start(this::inspect);
        }
        return shown;
    }

    private void inspect() {
        try {
            cluster.resources().nodeSets().forEach(set -> nodes.put(set, inspect(set)));
        } finally {
            inspection.release();
        }
    }

    private List<ShownNode> inspect(DeclaredNodeSet set) {
        return cluster.inspect(set).stream()
                .map(node -> new ShownNode(
                        node.address(),
                        switch (node.state()) {
                            case VOTING -> "Voting";
                            case QUARANTINED -> "Quarantined";
                            case UNREACHABLE -> "Unreachable";
                        },
                        node.reason()))
                .toList();
    }
}
