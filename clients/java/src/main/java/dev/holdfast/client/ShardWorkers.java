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

/** Starts and stops the work of each shard, as the sidecar's answers say. Only the thread in {@code run} uses it. */
final class ShardWorkers {

    private static final Logger LOG = System.getLogger(ShardedLock.class.getName());

    private static final Duration SHORTEST_PERIOD = Duration.ofMillis(20);

    /** Well below the ten seconds after which a pod without questions loses its shards. */
    private static final Duration LONGEST_PERIOD = Duration.ofSeconds(3);

    private final String lock;
    private final Holdfast holdfast;
    private final Sidecar sidecar;
    private final WorkerState caller;
    private final LongRounds longRounds;

    /** The last worker of each shard. One that has ended still knows its token and its failures. */
    private final Map<Integer, ShardWorker> last;

    /** @param last outlasts this object, because the next call of {@code run} must not use a token again */
    ShardWorkers(String lock, Holdfast holdfast, Sidecar sidecar, WorkerState caller, Map<Integer, ShardWorker> last) {
        this.lock = lock;
        this.holdfast = holdfast;
        this.sidecar = sidecar;
        this.caller = caller;
        this.last = last;
        this.longRounds = new LongRounds(lock);
    }

    /**
     * Extends or stops the running work, and starts that of new shards.
     *
     * @param asked the reading of {@link System#nanoTime} before the request
     * @param beforeResigning runs on a shard's thread, after its work
     * @param askAgain runs when work has ended that kept a shard from starting
     */
    void update(Share share, long asked, ShardWork work, Runnable beforeResigning, Runnable askAgain) {
        updateRunning(share, asked);
        share.shards().forEach((number, part) -> {
            // With another number of shards, any old shard may have rows of this one.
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
                // The resignation of a known token may still be on its way, and would release the shard under new work.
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

    /** Resigns the shards whose work does not run, so that their next owners need not wait for a promise to end. */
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

    /** Returns the time until the next question. */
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
