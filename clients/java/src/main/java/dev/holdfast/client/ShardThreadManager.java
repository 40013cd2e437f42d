package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Response.AssignedShard;
import dev.holdfast.client.Sidecar.Response.ShardAssignment;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Starts and stops the thread of each shard, according to the sidecar's responses. Only the thread in
 * {@link ShardedLock#run} uses it.
 */
final class ShardThreadManager {

    private static final Logger LOG = System.getLogger(ShardedLock.class.getName());

    private static final Duration MIN_POLL_INTERVAL = Duration.ofMillis(20);

    /** The poll interval for the in-memory locks, which request none. It is well below the validity that they grant. */
    private static final Duration DEFAULT_POLL_INTERVAL = Duration.ofSeconds(3);

    private final String lock;
    private final Holdfast holdfast;
    private final Sidecar sidecar;
    private final WorkerState workerState;
    private final LongRoundWarnings longRoundWarnings;

    /**
     * The latest thread of each shard, by shard number. A thread stays here after it has ended, so that the next one
     * can detect a reused fencing token and continue the backoff.
     */
    private final Map<Integer, ShardThread> latestThreadsByShard;

    /**
     * Creates the manager for one call of {@link ShardedLock#run}.
     *
     * @param latestThreadsByShard is shared with later calls, which must not run work under a fencing token that was already used
     */
    ShardThreadManager(
            String lock,
            Holdfast holdfast,
            Sidecar sidecar,
            WorkerState workerState,
            Map<Integer, ShardThread> latestThreadsByShard) {
        this.lock = lock;
        this.holdfast = holdfast;
        this.sidecar = sidecar;
        this.workerState = workerState;
        this.latestThreadsByShard = latestThreadsByShard;
        this.longRoundWarnings = new LongRoundWarnings(lock);
    }

    /**
     * Applies a poll response: extends the leases of the shards that this pod keeps, stops the work of the others, and
     * starts work for newly assigned shards.
     *
     * @param sentAtNanos the {@link System#nanoTime} just before the request was sent
     * @param beforeResigning runs on a shard's thread, after its work
     * @param pollAgain triggers a poll. If a new shard has to wait for old work, this runs when that work has ended.
     */
    void applyAssignment(
            ShardAssignment shardAssignment,
            long sentAtNanos,
            ShardWork work,
            Runnable beforeResigning,
            Runnable pollAgain) {
        updateRunningShards(shardAssignment, sentAtNanos);
        shardAssignment.shards().forEach((number, assignedShard) -> {
            // Find the running threads that must end before this shard's work may start: an earlier thread of the same
            // shard, and any thread that began under a different shard count. After a resize, any old shard may overlap
            // this one.
            List<ShardThread> conflicting = runningThreads().stream()
                    .filter(worker ->
                            worker.shard().number() == number || worker.shard().of() != shardAssignment.shardCount())
                    .toList();
            ShardThread previous = latestThreadsByShard.get(number);
            boolean isTokenUsed = previous != null
                    && previous.shard().fencingToken() == assignedShard.held().fencingToken();
            if (!conflicting.isEmpty()) {
                if (!isTokenUsed) {
                    conflicting.get(0).runWhenEnded(pollAgain);
                }
            } else if (isTokenUsed || assignedShard.held().isHandingOver()) {
                // Never start work twice with the same fencing token. When the earlier work under this token ended, it
                // sent a request to resign. That request may still be in flight, and would release the shard while the
                // new work runs. A shard that is already being handed over gets no work either.
                newShardThread(shardAssignment, assignedShard, sentAtNanos).resignWithoutWork();
            } else if (assignedShard.held().validFor().toNanos() > System.nanoTime() - sentAtNanos) {
                newShardThread(shardAssignment, assignedShard, sentAtNanos)
                        .start(work, holdfast.exitsOnOverrun(), beforeResigning);
            }
        });
    }

    /**
     * Extends the leases of the shards that this pod keeps, and stops the work of the others. Also warns of long
     * rounds.
     */
    void updateRunningShards(ShardAssignment shardAssignment, long sentAtNanos) {
        for (ShardThread worker : runningThreads()) {
            AssignedShard assignedShard =
                    shardAssignment.shards().get(worker.shard().number());
            if (assignedShard != null && worker.shard().of() == shardAssignment.shardCount()) {
                worker.lease().applyResponse(assignedShard.held(), sentAtNanos);
            } else {
                worker.lease().markLost("this pod no longer owns it");
            }
        }
        warnOfLongRounds();
    }

    private void warnOfLongRounds() {
        long now = System.nanoTime();
        Map<Integer, Duration> ages = new HashMap<>();
        latestThreadsByShard.forEach((number, worker) ->
                worker.roundStartNanos().ifPresent(start -> ages.put(number, Duration.ofNanos(now - start))));
        longRoundWarnings
                .warningIfDue(ages, workerState.handOverTimeout(), now)
                .ifPresent(warning -> LOG.log(Level.WARNING, warning));
    }

    /**
     * Releases each assigned shard that has no running thread. Called during shutdown, so that the next owners need not
     * wait for the leases of those shards to expire.
     */
    void resignShardsWhoseWorkIsNotRunning(ShardAssignment shardAssignment, long sentAtNanos) {
        shardAssignment.shards().forEach((number, assignedShard) -> {
            ShardThread previous = latestThreadsByShard.get(number);
            if (previous == null || previous.hasEnded()) {
                newShardThread(shardAssignment, assignedShard, sentAtNanos).resignWithoutWork();
            }
        });
    }

    private ShardThread newShardThread(ShardAssignment shardAssignment, AssignedShard assignedShard, long sentAtNanos) {
        Lease lease = holdfast.newLease(
                lock, assignedShard.held(), sentAtNanos, any -> sidecar.resignShard(lock, assignedShard.held()));
        workerState.addLease(lease);
        ShardThread previous = latestThreadsByShard.get(lease.slot());
        ShardBackoff backoff = previous == null ? new ShardBackoff() : previous.backoff();
        ShardThread worker = new ShardThread(
                lock, lease, new Shard(lease, shardAssignment.shardCount(), assignedShard.selector()), backoff);
        latestThreadsByShard.put(lease.slot(), worker);
        return worker;
    }

    /** Returns the longest time between two polls. */
    Duration maxPollInterval() {
        Duration requested = workerState.pollInterval();
        return requested.isZero() ? DEFAULT_POLL_INTERVAL : requested;
    }

    /** Returns the time until the next poll. */
    Duration nextPollDelay() {
        Duration maxInterval = maxPollInterval();
        return runningThreads().stream()
                .map(ShardThread::lease)
                .filter(Lease::isHeld)
                .map(lease -> lease.renewalOrPollInterval(workerState.pollInterval()))
                .filter(period -> period.compareTo(maxInterval) < 0)
                .min(Comparator.naturalOrder())
                .map(period -> period.compareTo(MIN_POLL_INTERVAL) < 0 ? MIN_POLL_INTERVAL : period)
                .orElse(maxInterval);
    }

    /**
     * Tells the work of every running shard to stop, which interrupts its thread. Does not wait for the work to end.
     */
    void requestStopOfAllWork() {
        runningThreads().forEach(worker -> worker.lease().stopGracefully("this client stops its work on " + lock));
    }

    /** Completes with true when all work has ended and its shards are resigned. */
    CompletableFuture<Boolean> whenAllEnded() {
        return CompletableFuture.allOf(latestThreadsByShard.values().stream()
                        .map(ShardThread::endedFuture)
                        .toArray(CompletableFuture[]::new))
                .thenApply(all -> true);
    }

    private List<ShardThread> runningThreads() {
        return latestThreadsByShard.values().stream()
                .filter(worker -> !worker.hasEnded())
                .toList();
    }
}
