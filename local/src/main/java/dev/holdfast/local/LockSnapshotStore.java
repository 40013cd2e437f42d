package dev.holdfast.local;

import dev.holdfast.local.DeclaredResources.DeclaredNodeSet;
import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.LockDiagnosis.ObservedPod;
import dev.holdfast.local.WebUiLock.WebUiRedisNode;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;

/** Maintains the snapshots of the local locks that the web UI displays. */
final class LockSnapshotStore {
    /**
     * The minimum time between two queries of the Redis nodes' status. The next query is due at once if the sidecars
     * report a different number of available Redis nodes.
     */
    private static final Duration REDIS_STATUS_REFRESH_INTERVAL = Duration.ofSeconds(15);

    private final Map<String, LockTermHistory> termHistoryByLock = new HashMap<>();
    private final Map<DeclaredNodeSet, List<WebUiRedisNode>> redisNodeStatusesBySet = new ConcurrentHashMap<>();
    private final Semaphore redisStatusRefreshPermit = new Semaphore(1);
    private final LocalCluster cluster;
    private final Instant clusterStartedAt;
    private volatile List<WebUiLock> snapshots = List.of();
    private volatile Instant nextRedisStatusRefreshAt = Instant.EPOCH;

    LockSnapshotStore(LocalCluster cluster, Instant clusterStartedAt) {
        this.cluster = cluster;
        this.clusterStartedAt = clusterStartedAt;
    }

    /** Rebuilds the snapshots from the latest poll of the pods. Must be called from a single thread. */
    void updateFromPoll(List<PodLockState> rows, Instant now) {
        var next = new ArrayList<WebUiLock>();
        for (var lock : cluster.resources().locks()) {
            var lockRows =
                    rows.stream().filter(row -> row.lock().equals(lock.name())).toList();
            var log = termHistoryByLock.computeIfAbsent(lock.name(), _ -> new LockTermHistory(lock.spec()));
            log.updateFromPoll(lockRows, now);
            var seen = lockRows.stream().map(this::toObservedPod).toList();
            next.add(new LockDiagnosis(lock, cluster.redisNodeCountOf(lock.nodeSet()), log, seen, clusterStartedAt, now)
                    .toWebUiLock(redisNodeStatusesBySet.getOrDefault(lock.nodeSet(), List.of())));
        }
        if (!redisQuorumSummaries(next).equals(redisQuorumSummaries(snapshots))) {
            nextRedisStatusRefreshAt = now;
        }
        snapshots = List.copyOf(next);
    }

    private ObservedPod toObservedPod(PodLockState row) {
        var pod = cluster.pod(row.pod());
        return new ObservedPod(pod.name(), pod.api(), pod.process().isAlive(), row.response());
    }

    private static List<String> redisQuorumSummaries(List<WebUiLock> locks) {
        return locks.stream().map(lock -> lock.redis().votes()).toList();
    }

    /**
     * Returns the latest snapshots. It also starts a query of the Redis nodes' status if one is due, so Redis is
     * queried only while the web UI is open. The query runs in the background, because it takes seconds if a Redis node
     * is frozen. Thread-safe.
     */
    List<WebUiLock> latestSnapshots() {
        if (Instant.now().isAfter(nextRedisStatusRefreshAt) && redisStatusRefreshPermit.tryAcquire()) {
            nextRedisStatusRefreshAt = Instant.now().plus(REDIS_STATUS_REFRESH_INTERVAL);
            Thread.ofVirtual().name("page-nodes").start(this::inspectRedisNodes);
        }
        return snapshots;
    }

    private void inspectRedisNodes() {
        try {
            cluster.resources().nodeSets().forEach(set -> redisNodeStatusesBySet.put(set, inspectRedisNodes(set)));
        } finally {
            redisStatusRefreshPermit.release();
        }
    }

    private List<WebUiRedisNode> inspectRedisNodes(DeclaredNodeSet set) {
        return cluster.inspectNodes(set).stream()
                .map(node -> new WebUiRedisNode(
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
