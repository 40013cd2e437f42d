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
final class ShardWorker {

    private static final Logger LOG = System.getLogger(ShardedLock.class.getName());

    /** The delay between the end of one round of the work and the start of the next. */
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private final String lock;
    private final Lease lease;
    private final Shard shard;
    private final ShardBackoff backoff;
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
    private volatile OptionalLong roundStart = OptionalLong.empty();
    private boolean isAwaited;

    ShardWorker(String lock, Lease lease, Shard shard, ShardBackoff backoff) {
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
    void start(ShardWork work, Runnable beforeResigning) {
        startThread(() -> {
            guard(work);
            beforeResigning.run();
        });
    }

    /** Resigns the shard on a new thread, without running any work. */
    void resign() {
        startThread(() -> {});
    }

    private void startThread(Runnable first) {
        Runnable task = () -> {
            try (lease) {
                first.run();
            } finally {
                ended.complete(true);
            }
        };
        try {
            new Thread(task, "holdfast-shard-" + lock + '-' + shard.number()).start();
        } catch (OutOfMemoryError noThread) {
            // Otherwise ShardedLock.run would wait forever for this thread, instead of throwing the error.
            ended.complete(true);
            throw noThread;
        }
    }

    private void guard(ShardWork work) {
        WorkLogger logger = new WorkLogger(LOG, "the work of shard " + shard.number() + " of " + lock);
        try {
            lease.run(held -> repeat(work), logger);
        } catch (Exception | Error e) { // Errors count too, because a poison message can overflow the stack.
            if (e instanceof LeaseLostException lost && lost.lease == lease) {
                logger.stopped(lost);
            } else {
                backoff.failed(System.nanoTime());
                LOG.log(Level.ERROR, () -> logger.name() + " has failed, so this pod gives up that shard", e);
            }
        }
    }

    private void repeat(ShardWork work) throws Exception {
        // The lease is checked before the sleep too, because the work may have swallowed the interrupt.
        for (Duration pause = backoff.left(System.nanoTime()); lease.isHeld(); pause = PAUSE) {
            TimeUnit.NANOSECONDS.sleep(pause.toNanos());
            if (lease.isHeld()) {
                runRound(work);
                backoff.succeeded();
            }
        }
    }

    private void runRound(ShardWork work) throws Exception {
        roundStart = OptionalLong.of(System.nanoTime());
        try {
            work.run(shard);
        } finally {
            roundStart = OptionalLong.empty();
        }
    }

    /** Returns the {@link System#nanoTime} at which the current round of the work began. Empty between rounds. */
    OptionalLong roundStart() {
        return roundStart;
    }

    boolean hasEnded() {
        return ended.isDone();
    }

    /**
     * Runs a task when this shard's thread has ended. Only the first call registers one, so that tasks do not pile up
     * behind stuck work.
     */
    void atEnd(Runnable task) {
        if (!isAwaited) {
            isAwaited = true;
            ended.thenRun(task);
        }
    }

    CompletableFuture<Boolean> ended() {
        return ended;
    }
}
