package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.springframework.context.SmartLifecycle;

/**
 * Runs the leader election for one lock on a dedicated thread. Leadership events and {@link LeaderOnly} methods for
 * that lock share the same runner and its terms. Thread-safe.
 */
final class ElectionRunner implements SmartLifecycle {

    private static final Logger LOG = System.getLogger(HoldfastLeaderInitiator.class.getName());

    final String lockName;
    private final Holdfast holdfast;
    private final Function<LeaderTerm, TermListener> listenerFactory;

    /** The thread that runs the election, or null before {@link #start} and after {@link #stop}. */
    private volatile @Nullable Thread electionThread;

    /**
     * The most recently started election thread, or null. After {@link #stop}, it stays alive until the term's work has
     * finished.
     */
    private volatile @Nullable Thread lastElectionThread;

    /** The client's thread that runs the current or most recent term, or null. */
    private volatile @Nullable Thread termThread;

    /** The thread that runs {@link TermListener#onRevoked}, or null. */
    private volatile @Nullable Thread onRevokedListenerThread;

    private volatile @Nullable LeaderTerm latestTerm;

    /** The {@link System#nanoTime} at which the current election was started. */
    private volatile long startedAtNanos;

    /** Receives the start and the end of one leadership term. */
    interface TermListener {

        default void onGranted() {}

        /** Called when the term ends. A graceful hand-over waits for this to return. */
        default void onRevoked() {}

        /**
         * Whether the calling thread is running one of the application's listeners for this term's events. Such a
         * thread must not wait for the term to end, because the term ends only after its listeners have returned.
         */
        default boolean isRunningOnCurrentThread() {
            return false;
        }
    }

    private volatile TermListener listener = new TermListener() {};

    ElectionRunner(Holdfast holdfast, String lockName, Function<LeaderTerm, TermListener> listenerFactory) {
        this.holdfast = holdfast;
        this.lockName = lockName;
        this.listenerFactory = listenerFactory;
    }

    /** Returns the current or most recent term, or empty if this process has never led. */
    Optional<LeaderTerm> latestTerm() {
        return Optional.ofNullable(latestTerm);
    }

    /**
     * Delays the first run of a scheduled task until this process first becomes the leader. The wait ends at the latest
     * one lease duration after the election started, or after one period of the task, whichever comes first.
     *
     * <p>The wait continues even if another pod holds the lock. That pod's application may not have started yet, in
     * which case it does not run the task, and its sidecar soon hands the lock over.
     */
    void delayFirstScheduledRunUntilLeader(FirstRunTracker.FirstRun run) throws InterruptedException {
        long waitStartNanos = System.nanoTime();
        if (waitStartNanos - startedAtNanos < run.initialDelay().toNanos()) {
            return; // Earlier than the task's initial delay, so the caller is not the scheduler.
        }
        while (latestTerm == null
                && electionThread != null
                && System.nanoTime() - startedAtNanos
                        < holdfast.leader(lockName).leaseDuration().toNanos()
                && Duration.ofNanos(System.nanoTime() - waitStartNanos).compareTo(run.period()) < 0) {
            Thread.sleep(10);
        }
    }

    @Override
    public synchronized void start() {
        if (electionThread == null) {
            startedAtNanos = System.nanoTime();
            Thread next = new Thread(this::campaign, "holdfast-" + lockName);
            electionThread = next;
            lastElectionThread = next;
            next.start();
        }
    }

    /**
     * Stops the election, and waits for the term's listeners and {@link LeaderOnly} calls to finish. If called from one
     * of them, this returns immediately, and the election stops in the background.
     */
    @Override
    public void stop() {
        Thread stopped;
        synchronized (this) {
            electionThread = null;
            stopped = lastElectionThread;
        }
        if (stopped != null && isCalledFromListenerOrLeaderWork()) {
            new Thread(() -> interruptAndJoin(stopped), "holdfast-stop").start();
        } else if (stopped != null) {
            interruptAndJoin(stopped);
        }
    }

    /**
     * Whether the calling thread runs the term, a listener or a {@link LeaderOnly} method. The term cannot end
     * until those return, so such a thread would deadlock if it waited for the end.
     */
    private boolean isCalledFromListenerOrLeaderWork() {
        Thread current = Thread.currentThread();
        return current == termThread
                || current == onRevokedListenerThread
                || listener.isRunningOnCurrentThread()
                || latestTerm().filter(LeaderTerm::hasActiveRunOnCurrentThread).isPresent();
    }

    /**
     * Stops the election on another thread, so that Spring's shutdown timeout applies. Otherwise a listener that calls
     * {@link System#exit}, which never returns, would block the shutdown forever.
     */
    @Override
    public void stop(Runnable callback) {
        if (isCalledFromListenerOrLeaderWork()) {
            SmartLifecycle.super.stop(callback);
        } else {
            new Thread(() -> SmartLifecycle.super.stop(callback), "holdfast-stop").start();
        }
    }

    private void interruptAndJoin(Thread stopped) {
        try {
            do {
                stopped.interrupt(); // Repeated, because a listener may swallow an interrupt.
                stopped.join(100);
            } while (stopped.isAlive());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Returns true until the term's work has finished, because Spring does not wait for a component that reports that
     * it is not running.
     */
    @Override
    public boolean isRunning() {
        Thread thread = lastElectionThread;
        return thread != null && thread.isAlive();
    }

    private void campaign() {
        Thread campaignThread = Thread.currentThread();
        while (electionThread == campaignThread) {
            try {
                try {
                    holdfast.leader(lockName).run(lease -> runTerm(lease, campaignThread));
                } catch (RuntimeException | Error e) {
                    LOG.log(Level.ERROR, "the election of " + lockName + " failed and starts again", e);
                    Thread.sleep(1000);
                }
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void runTerm(Lease lease, Thread campaignThread) throws InterruptedException {
        if (electionThread != campaignThread) {
            throw new InterruptedException("the election was stopped");
        }
        termThread = Thread.currentThread();
        LeaderTerm newTerm = new LeaderTerm(lease, holdfast.leader(lockName));
        TermListener termListener = listenerFactory.apply(newTerm);
        listener = termListener;
        latestTerm = newTerm;
        // If the lease is lost, end the term and interrupt its @LeaderOnly calls from this callback. The finally block
        // below may come too late, because a listener may block this thread or swallow its interrupt.
        lease.lost().thenRun(newTerm::endAndAwaitRuns);
        try {
            termListener.onGranted();
            newTerm.awaitEnd();
        } finally {
            newTerm.markEnded();
            // Run the revocation listeners on a separate thread that is never interrupted, and wait with join, which
            // ignores interrupts. Otherwise an interrupted listener could return early, and the next pod could lead
            // before the work has stopped.
            CompletableFuture<Void> revoked = CompletableFuture.runAsync(termListener::onRevoked, task -> {
                Thread thread = new Thread(task, "holdfast-" + lockName + "-revoked");
                onRevokedListenerThread = thread;
                thread.start();
            });
            newTerm.endAndAwaitRuns();
            revoked.join();
        }
    }
}
