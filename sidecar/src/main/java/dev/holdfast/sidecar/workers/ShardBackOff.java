package dev.holdfast.sidecar.workers;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Keeps shards away from a pod that cannot work on them, as a low priority does for a Leader lock. A pod in a crash
 * loop stays in the roster, whereas a pod without workers leaves it. So if only such pods remain, the one with workers
 * gets the shards. Times are in nanoseconds.
 */
final class ShardBackOff {

    /**
     * The length of the first backoff. It is also how long a shard failure counts as recent, and how long a shard must
     * run before its next failure no longer counts as a repeat.
     */
    private static final long SHORTEST = Duration.ofMinutes(1).toNanos();

    private static final long LONGEST = Duration.ofMinutes(10).toNanos();

    /**
     * How long this pod lets other pods go first after a repeated failure. It is long enough for the worker of another
     * pod that failed earlier to poll and accept shards again.
     */
    private static final long OTHERS_TRY = Duration.ofSeconds(5).toNanos();

    /**
     * How long before a failure another pod must have joined for its health to rule out a shared outage. A newer pod
     * may simply have missed the outage.
     */
    private static final long TIME_TO_FAIL = Duration.ofSeconds(10).toNanos();

    /** The longest backoff of the client libraries for a shard that keeps failing. */
    private static final long MAX_CLIENT_BACKOFF = Duration.ofSeconds(30).toNanos();

    /** A client that stops gracefully announces its stop within this time after releasing its first shard. */
    private static final long STOP_FOLLOWS = Duration.ofSeconds(2).toNanos();

    private final WorkerHost host;
    private final Period afterCrashes = new Period();
    private final Period withoutWorker = new Period();
    private final Map<Integer, Failure> lastFailures = new HashMap<>();
    private final Map<Integer, Failure> earlierFailures = new HashMap<>();

    /** Until when this pod reports itself as failing, because most of its shards have failed; 0 if it does not. */
    private long failingUntil;

    /**
     * A failure of the work on one shard.
     *
     * @param repeats the number of consecutive failures of the same shard before this one
     */
    private record Failure(String worker, long at, int repeats) {

        /**
         * When the client would retry the shard. Its backoff starts at one second and doubles with each repeat. The
         * result is at least {@link #OTHERS_TRY} after the failure.
         */
        long retryAt() {
            return at
                    + Math.clamp(
                            Duration.ofSeconds(1L << Math.min(repeats, 5)).toNanos(), OTHERS_TRY, MAX_CLIENT_BACKOFF);
        }
    }

    /** An exponential backoff. It resets to the minimum if the previous one ended more than {@link #LONGEST} ago. */
    private final class Period {
        long length;
        long end;

        /** Starts the next backoff unless one is still running, and returns the remaining time. */
        Duration begin() {
            long now = host.now();
            if (now >= end) {
                length = now - end > LONGEST ? SHORTEST : Math.clamp(2 * length, SHORTEST, LONGEST);
                end = now + length;
            }
            return Duration.ofNanos(end - now);
        }

        boolean lasts() {
            return host.now() < end;
        }
    }

    ShardBackOff(WorkerHost host) {
        this.host = host;
    }

    void onCrashLoop() {
        afterCrashes.begin();
    }

    /**
     * Whether this pod should hand over all shards and accept none, because it is backing off after a crash loop and
     * another pod accepts shards.
     */
    boolean givesWay() {
        return afterCrashes.lasts() && host.hasOtherMember(true);
    }

    /**
     * Records that the work on a shard has failed. The shard plan would keep moving the shard straight back from a
     * healthy pod, so after a repeated failure this pod stops accepting shards; see {@link #takesShards}.
     *
     * @param since when the shard was assigned to the worker
     */
    void onFailure(String worker, int shard, long since) {
        long now = host.now();
        Failure before = lastFailures.get(shard);
        int repeats = before != null && now - before.at < LONGEST && now - since < SHORTEST ? before.repeats + 1 : 0;
        earlierFailures.compute(shard, (_, _) -> before);
        lastFailures.put(shard, new Failure(worker, now, repeats));
        // Report this pod as failing only if most of its shards fail. An occasional error or a poison message is not an
        // outage, and must not cause shards to move to another pod that is broken.
        long failed = recentFailures().count();
        if (failed > 1 && 2 * failed > host.terms().size()) {
            failingUntil = now + SHORTEST;
            host.reportFailing(true);
        }
    }

    /**
     * Undoes the failures that were recorded for this worker just before it announced its stop. A stopping client
     * releases its shards and announces the stop concurrently, so a release that arrived first was not a failure.
     */
    void onStop(String worker) {
        for (int shard : List.copyOf(lastFailures.keySet())) {
            lastFailures.computeIfPresent(
                    shard,
                    (_, last) -> last.worker.equals(worker) && host.now() - last.at < STOP_FOLLOWS
                            ? earlierFailures.remove(shard)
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
    boolean takesShards() {
        if (givesWay()) {
            return false;
        }
        long now = host.now();
        List<Failure> repeated =
                recentFailures().filter(failure -> failure.repeats > 0).toList();
        if (repeated.isEmpty()) {
            return true;
        }
        long lastFailure = failingUntil - SHORTEST;
        boolean isOutage =
                now < failingUntil && !host.hasHealthyMember(Duration.ofNanos(now - lastFailure + TIME_TO_FAIL));
        return (isOutage && repeated.stream().allMatch(failure -> now >= failure.retryAt()))
                || !host.hasOtherMember(repeated.stream().allMatch(failure -> now - failure.at >= OTHERS_TRY));
    }

    private Stream<Failure> recentFailures() {
        return lastFailures.values().stream().filter(failure -> host.now() - failure.at < SHORTEST);
    }

    /**
     * Leaves the roster for a backoff period, unless this pod is its only member. Called when a request without a
     * worker id has made the pod acquire a shard that no worker takes. Returns whether the pod has left.
     */
    boolean leave() {
        boolean leaves = host.hasOtherMember(false);
        if (leaves) {
            host.standDown(withoutWorker.begin());
        }
        return leaves;
    }

    /**
     * Withdraws an expired report that this pod is failing, and lets the pod rejoin the roster as soon as it has a
     * worker or no other pod is left. Returns whether the pod is still backing off for lack of a worker.
     */
    boolean update(boolean hasWorker) {
        if (failingUntil != 0 && host.now() >= failingUntil) {
            failingUntil = 0;
            host.reportFailing(false);
        }
        if (withoutWorker.lasts() && (hasWorker || !host.hasOtherMember(false))) {
            withoutWorker.end = host.now();
            host.standDown(Duration.ZERO);
        }
        return withoutWorker.lasts();
    }

    boolean standsDown() {
        return withoutWorker.lasts();
    }
}
