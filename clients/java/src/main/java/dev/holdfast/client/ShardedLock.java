package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimestampedResponse;
import dev.holdfast.client.Sidecar.Response;
import dev.holdfast.client.Sidecar.Response.ShardAssignment;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A lock whose shards the pods divide among them. Each shard has one owner at a time. Thread-safe. */
public final class ShardedLock {

    private static final Logger LOG = System.getLogger(ShardedLock.class.getName());

    /**
     * The timeout of each request during shutdown. It can be short, because after ten seconds without a poll, the
     * sidecar gives up this pod's shards anyway.
     */
    private static final Duration SHUTDOWN_REQUEST_TIMEOUT = Duration.ofSeconds(1);

    private final String lock;
    private final Holdfast holdfast;
    private final Sidecar rootSidecar;
    private final Map<Integer, ShardThread> latestThreadsByShard = new HashMap<>();
    private final AtomicBoolean isRunning = new AtomicBoolean();
    private volatile @Nullable WorkerState currentWorker;
    private volatile boolean acceptsMoreShards = true;

    ShardedLock(String lock, Holdfast holdfast, Sidecar rootSidecar) {
        this.lock = lock;
        this.holdfast = holdfast;
        this.rootSidecar = rootSidecar;
    }

    /**
     * Runs work for each shard of this pod, on one thread for each, until this thread is interrupted or the client is
     * closed. Then it interrupts all work, waits for its end, and hands the shards over.
     *
     * <ul>
     *   <li>A shard's thread is interrupted when the shard is lost or must be handed over. As soon as the work has
     *       ended, the next pod owns it.
     *   <li>A shard that must move waits for its work, unless the lock's {@code shardHandOverTimeout} passes first. The
     *       client logs a warning while one call of the work runs for longer than that timeout, or than 30 seconds
     *       if the lock has none.
     *   <li>If the work outlives its lease, {@linkplain Holdfast#exitOnOverrun the process exits}.
     *   <li>If the work returns while this pod keeps the shard, it runs again after a second.
     *   <li>If the work throws, the client logs that and gives up only this shard. If the shard comes back, its work
     *       starts a second after the failure. That delay doubles with each consecutive failure, up to 30 seconds.
     *   <li>The work of a shard never runs twice at once, even if it ignores the interrupt and the shard comes back.
     * </ul>
     *
     * <p>If several processes of a pod call this, each shard runs in one of them.
     *
     * @throws HoldfastException if this pod has no such lock of mode Shards, or when the client is closed
     * @throws IllegalStateException if this client already runs work for this lock
     */
    public void run(ShardWork work) throws InterruptedException {
        if (isRunning.getAndSet(true)) {
            throw new IllegalStateException("work for " + lock + " is already running; do both in the same run");
        }
        try {
            // Poll once to verify that the lock has mode Shards. If it had mode Leader, the resign request at the end
            // of this call would give up this pod's leadership.
            holdfast.sendUntilResponse(lock, this::pollWithoutWorkerId);
            new ShardRun(work).runUntilStopped();
        } finally {
            isRunning.set(false);
        }
    }

    /**
     * Registers this pod as a candidate for the lock's shards. Call it before the application reports Ready, so that a
     * rollout can move the shards of an old pod straight to this one. Then call {@link #run} at once, because shards
     * now move to this pod. Without that call, the shards are reassigned after ten seconds, or after one lease if that
     * is longer.
     *
     * @throws HoldfastException if this pod has no such lock of mode Shards, or the sidecar did not respond
     */
    public void join() throws InterruptedException {
        holdfast.sendWithRetries(lock, this::pollWithoutWorkerId);
    }

    /**
     * Sets whether this pod accepts further shards, which it does by default. An overloaded pod passes false, and keeps
     * the shards that it has. If all pods pass false, shards can remain without an owner. This does not wait for the
     * sidecar.
     */
    public void takeMore(boolean more) {
        if (acceptsMoreShards != more) {
            acceptsMoreShards = more;
            wakeWorkerToPollNow();
        }
    }

    /** Makes {@link #run} poll the sidecar now. */
    void wakeWorkerToPollNow() {
        WorkerState worker = currentWorker;
        if (worker != null) {
            worker.wake();
        }
    }

    private CompletableFuture<Response> pollWithoutWorkerId() {
        return rootSidecar.pollShards(lock, acceptsMoreShards);
    }

    /**
     * The state of one call of {@link #run}. Each poll covers all shards, and polls are sequential, so responses cannot
     * arrive out of order.
     */
    private final class ShardRun {

        private final ShardWork work;
        private final WorkerState worker = new WorkerState();
        private final Sidecar sidecar = rootSidecar.forWorker(worker);
        private final ShardThreadManager shardThreads =
                new ShardThreadManager(lock, holdfast, sidecar, worker, latestThreadsByShard);
        private final Runnable closeEventStream = sidecar.subscribeToLock(lock, worker::wake);
        private volatile boolean isShuttingDown;
        private boolean hasSentLeaveRequest;
        private Optional<TimestampedResponse> leaveResponse = Optional.empty();

        ShardRun(ShardWork work) {
            this.work = work;
        }

        void runUntilStopped() throws InterruptedException {
            currentWorker = worker;
            try {
                String reported = "";
                while (true) {
                    TimestampedResponse reply =
                            worker.poll(holdfast, lock, () -> sidecar.pollShards(lock, acceptsMoreShards));
                    ShardAssignment shardAssignment = (ShardAssignment) reply.response();
                    if (!shardAssignment.noShardsReason().isEmpty()
                            && !shardAssignment.noShardsReason().equals(reported)) {
                        LOG.log(Level.WARNING, "{0}: {1}", lock, shardAssignment.noShardsReason());
                    }
                    reported = shardAssignment.noShardsReason();
                    shardThreads.applyAssignment(
                            shardAssignment,
                            reply.sentAtNanos(),
                            work,
                            this::leaveShardedLockIfShuttingDown,
                            worker::wake);
                    worker.sleepUnlessWoken(shardThreads.nextPollDelay());
                }
            } finally {
                isShuttingDown = true;
                shardThreads.requestStopOfAllWork();
                sendLeaveRequestOnce()
                        .ifPresent(reply -> shardThreads.resignShardsWhoseWorkIsNotRunning(
                                (ShardAssignment) reply.response(), reply.sentAtNanos()));
                pollUntilAllWorkEnded();
                closeEventStream.run(); // The sidecar takes the disconnect as proof that all work has ended.
            }
        }

        /**
         * Keeps polling, uninterruptibly, until all work has ended, because the sidecar delays the hand-over of the
         * shards only as long as these polls arrive.
         */
        private void pollUntilAllWorkEnded() {
            Duration delay = Holdfast.RETRY_DELAY;
            while (!shardThreads
                    .whenAllEnded()
                    .completeOnTimeout(false, delay.toNanos(), TimeUnit.NANOSECONDS)
                    .join()) {
                Optional<TimestampedResponse> reply = sendBestEffort(() -> sidecar.pollShards(lock, false));
                reply.ifPresent(it -> {
                    shardThreads.updateRunningShards((ShardAssignment) it.response(), it.sentAtNanos());
                    shardThreads.resignShardsWhoseWorkIsNotRunning((ShardAssignment) it.response(), it.sentAtNanos());
                });
                delay = reply.isPresent() ? shardThreads.maxPollInterval() : Holdfast.RETRY_DELAY;
            }
        }

        /**
         * Withdraws this pod as a candidate for the lock's shards, if {@link ShardedLock#run} is shutting down or the
         * client is closed. Call it before a shard is resigned. Otherwise the free shard would be assigned to this pod
         * again.
         */
        private void leaveShardedLockIfShuttingDown() {
            if (isShuttingDown || holdfast.isClosed()) {
                sendLeaveRequestOnce();
            }
        }

        /**
         * Asks the sidecar to assign no more shards to this pod. Only the first call sends the request. Returns the
         * sidecar's response, which lists the shards that the pod still had; empty if the request failed.
         */
        private synchronized Optional<TimestampedResponse> sendLeaveRequestOnce() {
            if (!hasSentLeaveRequest) {
                hasSentLeaveRequest = true;
                // Try twice, because the sidecar may only have closed an idle connection.
                leaveResponse = sendBestEffort(() -> sidecar.leaveShardedLock(lock))
                        .or(() -> sendBestEffort(() -> sidecar.leaveShardedLock(lock)));
            }
            return leaveResponse;
        }

        private Optional<TimestampedResponse> sendBestEffort(Supplier<CompletableFuture<Response>> request) {
            long sentAtNanos = System.nanoTime();
            try {
                Response answer = request.get()
                        .orTimeout(SHUTDOWN_REQUEST_TIMEOUT.toNanos(), TimeUnit.NANOSECONDS)
                        .join();
                return Optional.of(new TimestampedResponse(answer, sentAtNanos));
            } catch (CompletionException e) {
                LOG.log(Level.DEBUG, () -> "the sidecar did not respond while this pod leaves " + lock, e);
                return Optional.empty();
            }
        }
    }
}
