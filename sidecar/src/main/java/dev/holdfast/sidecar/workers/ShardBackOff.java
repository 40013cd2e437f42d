package dev.holdfast.sidecar.workers;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Keeps shards away from a pod that does not work on them, which is what a low priority does for a Leader lock. A pod in a
 * crash loop stays in the roster, and one without workers leaves it. So if only such pods are left, the one with workers gets the shards.
 */
final class ShardBackOff {

    /** In nanoseconds, like all times here. */
    private static final long SHORTEST = Duration.ofMinutes(1).toNanos();

    private static final long LONGEST = Duration.ofMinutes(10).toNanos();

    /** Within this time, the worker of another pod that had failed earlier polls, and takes shards again. */
    private static final long OTHERS_TRY = Duration.ofSeconds(5).toNanos();

    /** A pod that has joined less than this time before a failure may have missed the outage, so it says nothing about it. */
    private static final long TIME_TO_FAIL = Duration.ofSeconds(10).toNanos();

    /** The longest time for which a client delays the work of a shard that keeps failing. */
    private static final long MAX_CLIENT_BACKOFF = Duration.ofSeconds(30).toNanos();

    /** A client that stops in order says so within this time after it has released its first shard. */
    private static final long STOP_FOLLOWS = Duration.ofSeconds(2).toNanos();

    private final WorkerHost host;
    private final Period afterCrashes = new Period();
    private final Period withoutWorker = new Period();
    private final Map<Integer, Failure> lastFailures = new HashMap<>();
    private final Map<Integer, Failure> earlierFailures = new HashMap<>();

    /** Until when this pod counts as failing, because the work of most of its shards has failed; 0 if it does not. */
    private long failingUntil;

    /** @param repeats how many failures of the same shard have directly preceded this one */
    private record Failure(String worker, long at, int repeats) {

        /** When the client would run the shard's work again. It waits for a second, and twice as long with each repeat. */
        long retryAt() {
            return at
                    + Math.clamp(
                            Duration.ofSeconds(1L << Math.min(repeats, 5)).toNanos(), OTHERS_TRY, MAX_CLIENT_BACKOFF);
        }
    }

    /** Doubles each time, unless the last one is long past. */
    private final class Period {
        long length;
        long end;

        /** Goes on with the present one, if any. */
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

    /** Whether this pod hands all shards over after a crash loop, and takes none. */
    boolean givesWay() {
        return afterCrashes.lasts() && host.hasOtherMember(true);
    }

    /**
     * The work of a shard has failed. The plan would bring it back from a healthy pod at once, again and again, so a
     * repeated failure keeps further shards away; see {@link #takesShards}.
     *
     * @param since when the worker got the shard
     */
    void onFailure(String worker, int shard, long since) {
        long now = host.now();
        Failure before = lastFailures.get(shard);
        int repeats = before != null && now - before.at < LONGEST && now - since < SHORTEST ? before.repeats + 1 : 0;
        earlierFailures.compute(shard, (_, _) -> before);
        lastFailures.put(shard, new Failure(worker, now, repeats));
        // An occasional error or a poison message is no outage, and must not bring shards to another pod that is
        // broken.
        long failed = recentFailures().count();
        if (failed > 1 && 2 * failed > host.terms().size()) {
            failingUntil = now + SHORTEST;
            host.reportFailing(true);
        }
    }

    /** A client stops its shards and says that it wants no more at the same time, so a release that came first was no failure. */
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
     * Whether this pod takes further shards. After a repeated failure, it takes none for a minute, with two exceptions.
     *
     * <ul>
     *   <li>If no other pod takes shards, the pods try in turn, so that the first one that has recovered gets them.
     *   <li>If all pods are failing, the cause is probably an outage of something that they share, such as their database.
     *       This pod then waits only until its client would retry, because one pod should not have the whole backlog.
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

    /** A request without an id has brought a shard that no worker takes. Returns whether this pod has left the roster. */
    boolean leave() {
        boolean leaves = host.hasOtherMember(false);
        if (leaves) {
            host.standDown(withoutWorker.begin());
        }
        return leaves;
    }

    /**
     * Withdraws an outdated report that this pod is failing, and lets the pod join again as soon as it has a worker or is the
     * last one. Returns whether it still stands down.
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
