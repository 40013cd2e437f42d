package dev.holdfast.sidecar.workers;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Keeps shards away from a pod that cannot work on them, as a low priority does for a Leader lock. The pods that share
 * the shards are listed in a roster in Redis. A pod without workers leaves the roster, whereas a pod whose workers keep
 * crashing stays in it and only declines shards. So if no healthy pod is left, the shards go to a pod that at least has
 * workers. Times are in nanoseconds.
 */
final class ShardBackOff {

    /**
     * The initial length of the exponential backoff during which this pod leaves the shards to other pods. The same
     * duration has three more uses:
     *
     * <ul>
     *   <li>A shard's failure counts as recent for this long.
     *   <li>After most of its shards have failed, the pod reports itself as failing for this long.
     *   <li>A shard's next failure counts as a repeated one only if it occurs within this time after the shard was
     *       assigned to the worker.
     * </ul>
     */
    private static final long MIN_BACKOFF_NANOS = Duration.ofMinutes(1).toNanos();

    private static final long MAX_BACKOFF_NANOS = Duration.ofMinutes(10).toNanos();

    /**
     * The minimum time for which this pod declines shards after a repeated failure, as long as any other pod shares the
     * shards. It applies even if those pods decline shards too. One of them, which failed earlier, then has time to
     * poll and accept shards again, so that the pods take turns trying.
     */
    private static final long MIN_DECLINE_NANOS = Duration.ofSeconds(5).toNanos();

    /**
     * How long another pod must already have been sharing the shards when this pod failed, for that pod to count as
     * evidence against a general outage. If such a pod is healthy, the failure is local to this pod. A newer pod proves
     * nothing, because it may have joined too late to be hit by an outage that affects all pods.
     */
    private static final long MIN_PEER_AGE_NANOS = Duration.ofSeconds(10).toNanos();

    /** The longest backoff of the client libraries for a shard that keeps failing. */
    private static final long MAX_CLIENT_BACKOFF_NANOS = Duration.ofSeconds(30).toNanos();

    /** A client that stops gracefully announces its stop within this time after releasing its first shard. */
    private static final long MAX_DELAY_UNTIL_CLIENT_ANNOUNCES_STOP_NANOS =
            Duration.ofSeconds(2).toNanos();

    private final WorkerHost host;
    private final ExponentialBackoff crashLoopBackoff = new ExponentialBackoff();
    private final ExponentialBackoff noWorkerBackoff = new ExponentialBackoff();
    private final Map<Integer, Failure> lastFailureByShard = new HashMap<>();
    private final Map<Integer, Failure> previousFailureByShard = new HashMap<>();

    /** Until when this pod reports itself as failing, because most of its shards have failed; 0 if it does not. */
    private long reportAsFailingUntilNanos;

    /**
     * A failure of the work on one shard.
     *
     * @param repeatCount the number of consecutive failures of the same shard before this one
     */
    private record Failure(String workerId, long failedAtNanos, int repeatCount) {

        /**
         * When the client would retry the shard. Its backoff starts at one second and doubles with each repeat. The
         * result is at least {@link #MIN_DECLINE_NANOS} after the failure.
         */
        long clientRetryAtNanos() {
            return failedAtNanos
                    + Math.clamp(
                            Duration.ofSeconds(1L << Math.min(repeatCount, 5)).toNanos(),
                            MIN_DECLINE_NANOS,
                            MAX_CLIENT_BACKOFF_NANOS);
        }
    }

    /** An exponential backoff. It resets to the minimum if the previous one ended more than {@link #MAX_BACKOFF_NANOS} ago. */
    private final class ExponentialBackoff {
        long lengthNanos;
        long endNanos;

        /** Starts the next backoff unless one is still running, and returns the remaining time. */
        Duration startOrContinue() {
            long now = host.now();
            if (now >= endNanos) {
                lengthNanos = now - endNanos > MAX_BACKOFF_NANOS
                        ? MIN_BACKOFF_NANOS
                        : Math.clamp(2 * lengthNanos, MIN_BACKOFF_NANOS, MAX_BACKOFF_NANOS);
                endNanos = now + lengthNanos;
            }
            return Duration.ofNanos(endNanos - now);
        }

        boolean isActive() {
            return host.now() < endNanos;
        }
    }

    ShardBackOff(WorkerHost host) {
        this.host = host;
    }

    void onCrashLoop() {
        crashLoopBackoff.startOrContinue();
    }

    /**
     * Whether this pod should hand over all shards and accept none, because it is backing off after a crash loop and
     * another pod accepts shards.
     */
    boolean shouldYieldShardsAfterCrashLoop() {
        return crashLoopBackoff.isActive() && host.hasOtherPodInShardRoster(true);
    }

    /**
     * Records that the work on a shard has failed. After a repeated failure, this pod stops accepting shards, because
     * rebalancing would otherwise keep moving the shard back to it from a healthy pod; see {@link #acceptsShards}.
     *
     * @param assignedAtNanos when the shard was assigned to the worker
     */
    void onFailure(String worker, int shard, long assignedAtNanos) {
        long now = host.now();
        Failure before = lastFailureByShard.get(shard);
        int repeatCount = before != null
                        && now - before.failedAtNanos < MAX_BACKOFF_NANOS
                        && now - assignedAtNanos < MIN_BACKOFF_NANOS
                ? before.repeatCount + 1
                : 0;
        previousFailureByShard.compute(shard, (_, _) -> before);
        lastFailureByShard.put(shard, new Failure(worker, now, repeatCount));
        // Report this pod as failing only if most of its shards fail. An occasional error or a poison message is not an
        // outage, and must not cause shards to move to another pod that is broken.
        long failed = recentFailures().count();
        if (failed > 1 && 2 * failed > host.heldTerms().size()) {
            reportAsFailingUntilNanos = now + MIN_BACKOFF_NANOS;
            host.reportFailingToOtherPods(true);
        }
    }

    /**
     * Undoes the failures that were recorded for this worker just before it announced its stop. A stopping client
     * releases its shards and announces the stop concurrently, so a release that arrived first was not a failure.
     */
    void onWorkerStopping(String worker) {
        for (int shard : List.copyOf(lastFailureByShard.keySet())) {
            lastFailureByShard.computeIfPresent(
                    shard,
                    (_, last) -> last.workerId.equals(worker)
                                    && host.now() - last.failedAtNanos < MAX_DELAY_UNTIL_CLIENT_ANNOUNCES_STOP_NANOS
                            ? previousFailureByShard.remove(shard)
                            : last);
        }
    }

    /**
     * Whether this pod accepts more shards. After a repeated failure it accepts none for a minute, with two exceptions.
     *
     * <ul>
     *   <li>If no other pod accepts shards, the pods take turns trying, so that the first to recover gets them.
     *   <li>If all pods are failing, the cause is probably an outage of a shared dependency, such as their database.
     *       This pod then waits only until its client would retry, so that no single pod gets the whole backlog.
     * </ul>
     */
    boolean acceptsShards() {
        if (shouldYieldShardsAfterCrashLoop()) {
            return false;
        }
        long now = host.now();
        List<Failure> repeated =
                recentFailures().filter(failure -> failure.repeatCount > 0).toList();
        if (repeated.isEmpty()) {
            return true;
        }
        long lastFailure = reportAsFailingUntilNanos - MIN_BACKOFF_NANOS;
        boolean isOutage = now < reportAsFailingUntilNanos
                && !host.hasOtherHealthyPodInShardRoster(Duration.ofNanos(now - lastFailure + MIN_PEER_AGE_NANOS));
        return (isOutage && repeated.stream().allMatch(failure -> now >= failure.clientRetryAtNanos()))
                || !host.hasOtherPodInShardRoster(
                        repeated.stream().allMatch(failure -> now - failure.failedAtNanos >= MIN_DECLINE_NANOS));
    }

    private Stream<Failure> recentFailures() {
        return lastFailureByShard.values().stream()
                .filter(failure -> host.now() - failure.failedAtNanos < MIN_BACKOFF_NANOS);
    }

    /**
     * Removes this pod for a backoff period from the shard roster, the list in Redis of the pods that share the shards.
     * Does nothing if no other pod is in the roster. Called when this pod holds a shard but has no worker for it, which
     * happens because requests without a worker id also make the pod acquire shards.
     *
     * @return whether the pod has left the roster
     */
    boolean tryLeaveRoster() {
        boolean leaves = host.hasOtherPodInShardRoster(false);
        if (leaves) {
            host.leaveShardRosterFor(noWorkerBackoff.startOrContinue());
        }
        return leaves;
    }

    /**
     * Ends each of these two temporary states if it no longer applies:
     *
     * <ul>
     *   <li>Reporting to the other pods that most of this pod's shards fail. That ends at
     *       {@link #reportAsFailingUntilNanos}.
     *   <li>Staying out of the shard roster for lack of a worker. That ends early if this pod has a worker again, or if
     *       no other pod shares the shards.
     * </ul>
     *
     * @return whether this pod still stays out of the roster for lack of a worker
     */
    boolean update(boolean hasWorker) {
        if (reportAsFailingUntilNanos != 0 && host.now() >= reportAsFailingUntilNanos) {
            reportAsFailingUntilNanos = 0;
            host.reportFailingToOtherPods(false);
        }
        if (noWorkerBackoff.isActive() && (hasWorker || !host.hasOtherPodInShardRoster(false))) {
            noWorkerBackoff.endNanos = host.now();
            host.leaveShardRosterFor(Duration.ZERO);
        }
        return noWorkerBackoff.isActive();
    }

    boolean hasLeftShardRosterForLackOfWorker() {
        return noWorkerBackoff.isActive();
    }
}
