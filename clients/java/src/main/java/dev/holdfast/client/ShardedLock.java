package dev.holdfast.client;

import dev.holdfast.client.Holdfast.TimedAnswer;
import dev.holdfast.client.Sidecar.Answer;
import dev.holdfast.client.Sidecar.Answer.Share;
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
     * The timeout of each request during shutdown. It can be short, because the sidecar leaves the lock by itself after
     * ten seconds without a poll.
     */
    private static final Duration LEAVING = Duration.ofSeconds(1);

    private final String lock;
    private final Holdfast holdfast;
    private final Sidecar ofPod;
    private final Map<Integer, ShardWorker> last = new HashMap<>();
    private final AtomicBoolean isRunning = new AtomicBoolean();
    private volatile @Nullable WorkerState current;
    private volatile boolean wantsMore = true;

    ShardedLock(String lock, Holdfast holdfast, Sidecar ofPod) {
        this.lock = lock;
        this.holdfast = holdfast;
        this.ofPod = ofPod;
    }

    /**
     * Runs work for each shard of this pod, on one thread for each, until this thread is interrupted or the client is
     * closed. Then it interrupts all work, waits for its end, and hands the shards over.
     *
     * <ul>
     *   <li>A shard's thread is interrupted when the shard is lost or must be handed over. As soon as the work has
     *       ended, the next pod owns it.
     *   <li>A shard that must move waits for its work until the lock's {@code shardHandOverTimeout}, 30 seconds by
     *       default. The client logs a warning while one call of the work runs for longer than that.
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
            // Check the lock's mode first, which only a response reveals. Leaving a lock of mode Leader at the end of
            // this call would resign this pod's leadership.
            holdfast.keepAsking(lock, this::question);
            new Run(work).untilStopped();
        } finally {
            isRunning.set(false);
        }
    }

    /**
     * Registers this pod as a member of the lock, so that shards can be assigned to it. Call it before the application
     * reports Ready, so that a rollout can move the shards of an old pod straight to this one. Then call {@link #run}
     * at once, because shards now move to this pod. If you do not, they are reassigned after ten seconds, or after one
     * lease if that is longer.
     *
     * @throws HoldfastException if this pod has no such lock of mode Shards, or the sidecar did not respond
     */
    public void join() throws InterruptedException {
        holdfast.ask(lock, this::question);
    }

    /**
     * Sets whether this pod accepts further shards, which it does by default. An overloaded pod passes false, and keeps
     * the shards that it has. If all pods pass false, shards can remain without an owner. This does not wait for the
     * sidecar.
     */
    public void takeMore(boolean more) {
        if (wantsMore != more) {
            wantsMore = more;
            wake();
        }
    }

    /** Makes {@link #run} poll the sidecar now. */
    void wake() {
        WorkerState worker = current;
        if (worker != null) {
            worker.wake();
        }
    }

    private CompletableFuture<Answer> question() {
        return ofPod.shards(lock, wantsMore);
    }

    /**
     * The state of one call of {@link #run}. Each poll covers all shards, and polls are sequential, so responses cannot
     * arrive out of order.
     */
    private final class Run {

        private final ShardWork work;
        private final WorkerState worker = new WorkerState();
        private final Sidecar sidecar = ofPod.of(worker);
        private final ShardWorkers workers = new ShardWorkers(lock, holdfast, sidecar, worker, last);
        private final Runnable disconnect = sidecar.follow(lock, worker::wake);
        private volatile boolean isEnding;
        private boolean hasLeft;
        private Optional<TimedAnswer> farewell = Optional.empty();

        Run(ShardWork work) {
            this.work = work;
        }

        void untilStopped() throws InterruptedException {
            current = worker;
            try {
                String reported = "";
                while (true) {
                    TimedAnswer reply = worker.poll(holdfast, lock, () -> sidecar.shards(lock, wantsMore));
                    Share share = (Share) reply.answer();
                    if (!share.obstacle().isEmpty() && !share.obstacle().equals(reported)) {
                        LOG.log(Level.WARNING, "{0}: {1}", lock, share.obstacle());
                    }
                    reported = share.obstacle();
                    workers.update(share, reply.asked(), work, this::beforeResigning, worker::wake);
                    worker.await(workers.period());
                }
            } finally {
                isEnding = true;
                workers.stop();
                leave().ifPresent(reply -> workers.resignIdle((Share) reply.answer(), reply.asked()));
                pollUntilEnded();
                disconnect.run(); // The sidecar takes the disconnect as proof that all work has ended.
            }
        }

        /**
         * Keeps polling, uninterruptibly, until all work has ended, because a hand-over waits only for a worker that
         * polls.
         */
        private void pollUntilEnded() {
            Duration delay = Holdfast.RETRY;
            while (!worker.isIgnored()
                    && !workers.ended()
                            .completeOnTimeout(false, delay.toNanos(), TimeUnit.NANOSECONDS)
                            .join()) {
                Optional<TimedAnswer> reply = tryTo(() -> sidecar.shards(lock, false));
                reply.ifPresent(it -> {
                    workers.updateRunning((Share) it.answer(), it.asked());
                    workers.resignIdle((Share) it.answer(), it.asked());
                });
                delay = reply.isPresent() ? worker.pollAfter() : Holdfast.RETRY;
            }
            workers.ended().join();
        }

        /**
         * During shutdown, leaves the lock before a shard is resigned. Otherwise the free shard would be assigned to
         * this pod again.
         */
        private void beforeResigning() {
            if (isEnding || holdfast.isClosed()) {
                leave();
            }
        }

        /**
         * Ends this pod's membership on the first call. Returns the sidecar's response, which lists the shards that the
         * pod still had; empty if that request failed.
         */
        private synchronized Optional<TimedAnswer> leave() {
            if (!hasLeft) {
                hasLeft = true;
                if (worker.isIgnored()) {
                    // Disconnect first: an older sidecar counts the end of a stream as a poll, which would make the pod
                    // a member again.
                    disconnect.run();
                }
                // Try twice, because the sidecar may only have closed an idle connection.
                farewell = tryTo(() -> sidecar.leave(lock)).or(() -> tryTo(() -> sidecar.leave(lock)));
            }
            return farewell;
        }

        private Optional<TimedAnswer> tryTo(Supplier<CompletableFuture<Answer>> request) {
            long asked = System.nanoTime();
            try {
                Answer answer = request.get()
                        .orTimeout(LEAVING.toNanos(), TimeUnit.NANOSECONDS)
                        .join();
                return Optional.of(new TimedAnswer(answer, asked));
            } catch (CompletionException e) {
                LOG.log(Level.DEBUG, () -> "the sidecar did not respond while this pod leaves " + lock, e);
                return Optional.empty();
            }
        }
    }
}
