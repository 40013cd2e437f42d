package dev.holdfast.client;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** The thread of one shard under one token. It resigns the shard when the work has ended, and never before. */
final class ShardWorker {

    private static final Logger LOG = System.getLogger(ShardedLock.class.getName());

    /** The pause before work that has returned runs again. */
    private static final Duration PAUSE = Duration.ofSeconds(1);

    /** After a pause of the whole process, the promise is over before the work could notice the interrupt. */
    private static final Duration LEAST_TIME_TO_STOP = Duration.ofSeconds(1);

    private final String lock;
    private final Lease lease;
    private final Shard shard;
    private final ShardBackoff backoff;
    private final CompletableFuture<Boolean> workEnded = new CompletableFuture<>();
    private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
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

    /** Runs the work until the shard must go or the work throws, and then resigns. */
    void start(ShardWork work, Runnable beforeResigning) {
        lease.lost().thenAccept(this::reportUnlessItEnds);
        startThread(() -> {
            guard(work);
            beforeResigning.run();
        });
    }

    /** Resigns without any work. */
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
            ended.complete(true); // Otherwise run would wait for this thread, instead of throwing the error.
            throw noThread;
        }
    }

    private void guard(ShardWork work) {
        try {
            lease.run(held -> repeat(work));
        } catch (Exception | Error e) { // A poison message can also overflow the stack.
            if (e instanceof LeaseLostException lost && lost.lease == lease) {
                LOG.log(Level.INFO, () -> name() + " stops: " + lost.getMessage());
            } else {
                backoff.failed(System.nanoTime());
                LOG.log(Level.ERROR, () -> name() + " has failed, so this pod gives up that shard", e);
            }
        } finally {
            workEnded.complete(true);
        }
    }

    private void repeat(ShardWork work) throws Exception {
        // Checks before it sleeps too, because the work may have swallowed the interrupt.
        for (Duration pause = backoff.left(System.nanoTime()); lease.isHeld(); pause = PAUSE) {
            TimeUnit.NANOSECONDS.sleep(pause.toNanos());
            if (lease.isHeld()) {
                work.run(shard);
                backoff.succeeded();
            }
        }
    }

    private void reportUnlessItEnds(String reason) {
        long begun = System.nanoTime();
        long left = Math.max(lease.validFor().toMillis(), LEAST_TIME_TO_STOP.toMillis());
        // A hand-over extends the validity while the work stops.
        while (left > 0
                && !workEnded
                        .copy()
                        .completeOnTimeout(false, left, TimeUnit.MILLISECONDS)
                        .join()) {
            left = lease.validFor().toMillis();
        }
        if (!workEnded.isDone()) {
            long patience = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
            LOG.log(
                    Level.WARNING,
                    () -> name() + " still runs " + patience + " ms after its interrupt (" + reason
                            + "), and another pod may own the shard now; let it end when it is interrupted, or when"
                            + " Shard.isHeld is false");
        }
    }

    private String name() {
        return "the work of shard " + shard.number() + " of " + lock;
    }

    boolean hasEnded() {
        return ended.isDone();
    }

    /** Runs a task when this worker has ended. Further calls do nothing, so stuck work collects no tasks. */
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
