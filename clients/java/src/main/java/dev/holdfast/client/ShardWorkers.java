package dev.holdfast.client;

import dev.holdfast.client.Sidecar.Answer.Part;
import dev.holdfast.client.Sidecar.Answer.Share;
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
final class ShardWorkers {

    private static final Logger LOG = System.getLogger(ShardedLock.class.getName());

    private static final Duration SHORTEST_PERIOD = Duration.ofMillis(20);

    /**
     * The poll interval for an older sidecar, which reports none. It is well below the ten seconds after which a pod
     * that does not poll loses its shards.
     */
    private static final Duration LONGEST_PERIOD = Duration.ofSeconds(3);

    private final String lock;
    private final Holdfast holdfast;
    private final Sidecar sidecar;
    private final WorkerState caller;
    private final LongRounds longRounds;

    /**
     * The latest thread of each shard, by shard number. One that has ended stays here for its fencing token and its
     * backoff.
     */
    private final Map<Integer, ShardWorker> last;

    /**
     * Creates the manager for one call of {@link ShardedLock#run}.
     *
     * @param last is shared with later calls, which must not run work under a fencing token that was already used
     */
    ShardWorkers(String lock, Holdfast holdfast, Sidecar sidecar, WorkerState caller, Map<Integer, ShardWorker> last) {
        this.lock = lock;
        this.holdfast = holdfast;
        this.sidecar = sidecar;
        this.caller = caller;
        this.last = last;
        this.longRounds = new LongRounds(lock);
    }

    /**
     * Extends or stops the running work, and starts work for newly assigned shards.
     *
     * @param asked the {@link System#nanoTime} just before the request was sent
     * @param beforeResigning runs on a shard's thread, after its work
     * @param askAgain triggers a poll when old work has ended that kept a new shard from starting
     */
    void update(Share share, long asked, ShardWork work, Runnable beforeResigning, Runnable askAgain) {
        updateRunning(share, asked);
        share.shards().forEach((number, part) -> {
            // If the shard count has changed, any old shard may overlap this one, so all of them must end first.
            List<ShardWorker> inTheWay = running().stream()
                    .filter(worker ->
                            worker.shard().number() == number || worker.shard().of() != share.of())
                    .toList();
            ShardWorker before = last.get(number);
            boolean isKnown = before != null
                    && before.shard().fencingToken() == part.held().fencingToken();
            if (!inTheWay.isEmpty()) {
                if (!isKnown) {
                    inTheWay.get(0).atEnd(askAgain);
                }
            } else if (isKnown || part.held().isHandingOver()) {
                // Never work twice under one token: its resignation may still be in flight, and would release the shard
                // under the new work.
                next(share, part, asked).resign();
            } else if (part.held().validFor().toNanos() > System.nanoTime() - asked) {
                next(share, part, asked).start(work, beforeResigning);
            }
        });
    }

    /** Extends or stops the running work, and warns of rounds that take too long. */
    void updateRunning(Share share, long asked) {
        for (ShardWorker worker : running()) {
            Part part = share.shards().get(worker.shard().number());
            if (part != null && worker.shard().of() == share.of()) {
                worker.lease().accept(part.held(), asked);
            } else {
                worker.lease().lose("this pod no longer owns it");
            }
        }
        warnOfLongRounds();
    }

    private void warnOfLongRounds() {
        long now = System.nanoTime();
        Map<Integer, Duration> ages = new HashMap<>();
        last.forEach((number, worker) ->
                worker.roundStart().ifPresent(start -> ages.put(number, Duration.ofNanos(now - start))));
        longRounds.warning(ages, caller.handOverTimeout(), now).ifPresent(warning -> LOG.log(Level.WARNING, warning));
    }

    /**
     * Resigns the shards whose work does not run, so that their next owners need not wait for the validity to expire.
     */
    void resignIdle(Share share, long asked) {
        share.shards().forEach((number, part) -> {
            ShardWorker before = last.get(number);
            if (before == null || before.hasEnded()) {
                next(share, part, asked).resign();
            }
        });
    }

    private ShardWorker next(Share share, Part part, long asked) {
        Lease lease = holdfast.newLease(lock, part.held(), asked, any -> sidecar.resign(lock, part.held()));
        caller.add(lease);
        ShardWorker before = last.get(lease.slot());
        ShardBackoff backoff = before == null ? new ShardBackoff() : before.backoff();
        ShardWorker worker = new ShardWorker(lock, lease, new Shard(lease, share.of(), part.selector()), backoff);
        last.put(lease.slot(), worker);
        return worker;
    }

    /** Returns the time until the next poll. */
    Duration period() {
        Duration longest = caller.isIgnored() ? LONGEST_PERIOD : caller.pollAfter();
        return running().stream()
                .map(ShardWorker::lease)
                .filter(Lease::isHeld)
                .map(lease -> lease.period(caller.pollAfter()))
                .filter(period -> period.compareTo(longest) < 0)
                .min(Comparator.naturalOrder())
                .map(period -> period.compareTo(SHORTEST_PERIOD) < 0 ? SHORTEST_PERIOD : period)
                .orElse(longest);
    }

    /** Interrupts all work. */
    void stop() {
        running().forEach(worker -> worker.lease().stop("this client stops its work on " + lock));
    }

    /** Completes with true when all work has ended and its shards are resigned. */
    CompletableFuture<Boolean> ended() {
        return CompletableFuture.allOf(
                        last.values().stream().map(ShardWorker::ended).toArray(CompletableFuture[]::new))
                .thenApply(all -> true);
    }

    private List<ShardWorker> running() {
        return last.values().stream().filter(worker -> !worker.hasEnded()).toList();
    }
}
