package dev.holdfast.sidecar.metrics;

import dev.holdfast.redlock.election.ElectionEvent;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import dev.holdfast.redlock.election.Leadership;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.redlock.internal.shards.Participation;
import dev.holdfast.redlock.internal.shards.Shards;
import io.prometheus.metrics.core.datapoints.CounterDataPoint;
import io.prometheus.metrics.core.metrics.Counter;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Metrics of this pod's participation in each Shards lock. Each shard has only a few series, all of which exist from
 * startup.
 */
final class ShardMetrics {

    private static final List<String> STATE_LABELS =
            List.of("Absent", "Joining", "TakesPart", "OtherShardCount", "NoQuorum", "Suspended");

    private final List<Shards> locks = new CopyOnWriteArrayList<>();
    private final Counter acquisitions;
    private final Counter involuntaryShardLosses;

    ShardMetrics(MetricRegistry registry) {
        registry.gauge(
                "holdfast_lock_shards",
                "Into how many shards this pod divides the lock",
                callback -> locks.forEach(lock -> callback.call(lock.elections().size(), lock.lock())),
                "lock");
        registry.gauge(
                "holdfast_lock_participation",
                "Whether this pod takes part in the shards: 1 for the current state, 0 for the others",
                callback -> locks.forEach(lock -> {
                    String current = participationLabel(lock);
                    STATE_LABELS.forEach(state -> callback.call(state.equals(current) ? 1 : 0, lock.lock(), state));
                }),
                "lock",
                "state");
        registry.gauge(
                "holdfast_shard_held",
                "Whether this pod owns the shard now: 1 or 0",
                callback -> locks.forEach(lock -> {
                    List<InternalElection> elections = lock.elections();
                    for (int shard = 0; shard < elections.size(); shard++) {
                        boolean owns = elections.get(shard).leadership() instanceof Leadership.Leading;
                        callback.call(owns ? 1 : 0, lock.lock(), Integer.toString(shard));
                    }
                }),
                "lock",
                "shard");
        acquisitions = registry.counter(
                "holdfast_shard_acquisitions_total", "How often this pod became the shard's owner", "lock", "shard");
        involuntaryShardLosses = registry.counter(
                "holdfast_shard_abandonments_total",
                "How often the shard left this pod because its application stopped asking, or its lease was lost",
                "lock",
                "shard");
    }

    void add(Shards lock) {
        locks.add(lock);
        lock.forEachElection((election, shard) -> {
            CounterDataPoint acquired = acquisitions.labelValues(lock.lock(), Integer.toString(shard));
            CounterDataPoint abandoned = involuntaryShardLosses.labelValues(lock.lock(), Integer.toString(shard));
            election.observe(event -> {
                if (event instanceof ElectionEvent.Acquired) {
                    acquired.inc();
                } else if (event instanceof ElectionEvent.Lost lost
                        && (lost.reason() == Reason.UNHEALTHY || lost.reason() == Reason.LOST)) {
                    abandoned.inc();
                }
            });
        });
    }

    private static String participationLabel(Shards lock) {
        if (lock.isSuspended()) {
            return "Suspended";
        }
        // Check for a lost Redis quorum first, because the participation state below keeps its last value while there
        // is no quorum.
        if (lock.elections().getFirst().leadership() instanceof Leadership.NoQuorum) {
            return "NoQuorum";
        }
        return switch (lock.participation()) {
            case Participation.Absent _ -> "Absent";
            case Participation.Joining _ -> "Joining";
            case Participation.Enlisted _ -> "TakesPart";
            case Participation.OtherCount _ -> "OtherShardCount";
        };
    }
}
