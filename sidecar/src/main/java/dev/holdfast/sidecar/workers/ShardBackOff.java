package dev.holdfast.sidecar.workers;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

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

    /** A client that stops in order says so within this time after it has released its first shard. */
    private static final long STOP_FOLLOWS = Duration.ofSeconds(2).toNanos();

    private final WorkerHost host;
    private final Period afterCrashes = new Period();
    private final Period withoutWorker = new Period();
    private final Map<Integer, Failure> lastFailures = new HashMap<>();
    private final Map<Integer, Failure> earlierFailures = new HashMap<>();

    private record Failure(String worker, long at, boolean isRepeated) {}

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
     * The work of a shard has failed. The plan would bring it back from a healthy pod at once, again and again. This time does
     * not grow, because a fault that hits all pods leaves their shards with one of them until it has passed.
     *
     * @param since when the worker got the shard
     */
    void onFailure(String worker, int shard, long since) {
        long now = host.now();
        Failure before = lastFailures.get(shard);
        boolean isRepeated = before != null && now - before.at < LONGEST && now - since < SHORTEST;
        earlierFailures.compute(shard, (_, _) -> before);
        lastFailures.put(shard, new Failure(worker, now, isRepeated));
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

    /** If the work fails in all pods, they try in turn, so the first one that has recovered gets the shard. */
    boolean takesShards() {
        long sinceFailure = lastFailures.values().stream()
                .filter(Failure::isRepeated)
                .mapToLong(failure -> host.now() - failure.at)
                .min()
                .orElse(SHORTEST);
        return !givesWay() && !(sinceFailure < SHORTEST && host.hasOtherMember(sinceFailure >= OTHERS_TRY));
    }

    /** A request without an id has brought a shard that no worker takes. Returns whether this pod has left the roster. */
    boolean leave() {
        boolean leaves = host.hasOtherMember(false);
        if (leaves) {
            host.standDown(withoutWorker.begin());
        }
        return leaves;
    }

    /** Lets the pod join again as soon as it has a worker, or is the last one. Returns whether it still stands down. */
    boolean update(boolean hasWorker) {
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
