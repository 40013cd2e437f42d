package dev.holdfast.client;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Runs the work of one shard, for one term, on its own thread. It resigns the shard when the work has ended, and never
 * before.
 */
final class ShardThread {

    private static final Logger LOG = System.getLogger(ShardedLock.class.getName());

    /** The delay between the end of one call of the shard's work (a round) and the start of the next. */
    private static final Duration DELAY_BETWEEN_ROUNDS = Duration.ofSeconds(1);

    private final String lock;
    private final Lease lease;
    private final Shard shard;
    private final ShardBackoff backoff;
    private final CompletableFuture<Boolean> endedFuture = new CompletableFuture<>();
    private volatile OptionalLong roundStartNanos = OptionalLong.empty();
    private boolean isEndCallbackRegistered;

    ShardThread(String lock, Lease lease, Shard shard, ShardBackoff backoff) {
        this.lock = lock;
        this.lease = lease;
        this.shard = shard;
        this.backoff = backoff;
    }

    Lease lease() {
        return lease;
    }

    Shard shard() {
        return shard;
    }

    ShardBackoff backoff() {
        return backoff;
    }

    /**
     * Starts the thread, which repeats the work until the shard is lost or handed over or the work throws, and then
     * resigns.
     */
    void start(ShardWork work, boolean exitsOnOverrun, Runnable beforeResigning) {
        startThread(() -> {
            runUnderLease(work, exitsOnOverrun);
            beforeResigning.run();
        });
    }

    /** Resigns the shard on a new thread, without running any work. */
    void resignWithoutWork() {
        startThread(() -> {});
    }

    private void startThread(Runnable beforeResigningTask) {
        Runnable task = () -> {
            try (lease) {
                beforeResigningTask.run();
            } finally {
                endedFuture.complete(true);
            }
        };
        try {
            new Thread(task, "holdfast-shard-" + lock + '-' + shard.number()).start();
        } catch (OutOfMemoryError noThread) {
            // The thread could not start, so mark it as ended. Otherwise ShardedLock.run would wait for it forever,
            // instead of throwing the error.
            endedFuture.complete(true);
            throw noThread;
        }
    }

    private void runUnderLease(ShardWork work, boolean exitsOnOverrun) {
        WorkLogger logger = new WorkLogger(LOG, "the work of shard " + shard.number() + " of " + lock);
        try {
            lease.workRunner().run(held -> runRounds(work), new WorkWatchdog(logger, exitsOnOverrun));
        } catch (Exception | Error e) { // Includes errors, because bad input can overflow the work's stack.
            if (e instanceof LeaseLostException lost && lost.lease == lease) {
                logger.logWhyWorkStopped(lost);
            } else {
                backoff.recordFailure(System.nanoTime());
                LOG.log(Level.ERROR, () -> logger.name() + " has failed, so this pod gives up that shard", e);
            }
        }
    }

    private void runRounds(ShardWork work) throws Exception {
        // Check the lease before the sleep as well as after it. If the work has swallowed the interrupt that signals
        // the end of the lease, nothing would cut the sleep short.
        for (Duration delay = backoff.remainingDelay(System.nanoTime()); lease.isHeld(); delay = DELAY_BETWEEN_ROUNDS) {
            TimeUnit.NANOSECONDS.sleep(delay.toNanos());
            if (lease.isHeld()) {
                runRound(work);
                backoff.recordSuccess();
            }
        }
    }

    private void runRound(ShardWork work) throws Exception {
        roundStartNanos = OptionalLong.of(System.nanoTime());
        try {
            work.run(shard);
        } finally {
            roundStartNanos = OptionalLong.empty();
        }
    }

    /** Returns the {@link System#nanoTime} at which the current round of the work began. Empty between rounds. */
    OptionalLong roundStartNanos() {
        return roundStartNanos;
    }

    boolean hasEnded() {
        return endedFuture.isDone();
    }

    /**
     * Runs a task when this shard's thread has ended. All calls after the first are ignored. Otherwise each poll could
     * add another task while the work is stuck.
     */
    void runWhenEnded(Runnable task) {
        if (!isEndCallbackRegistered) {
            isEndCallbackRegistered = true;
            endedFuture.thenRun(task);
        }
    }

    CompletableFuture<Boolean> endedFuture() {
        return endedFuture;
    }
}
