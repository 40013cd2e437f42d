package dev.holdfast.spring;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.Lease;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.springframework.context.SmartLifecycle;

/**
 * Runs the leader election for one lock on a dedicated thread. Leadership events and {@link LeaderOnly} methods for
 * that lock share the same runner and its terms. Thread-safe.
 */
final class ElectionRunner implements SmartLifecycle {

    /** Uses the logger name of earlier releases, for compatibility. */
    private static final Logger LOG = System.getLogger("dev.holdfast.spring.HoldfastLeaderInitiator");

    final String lock;
    private final Holdfast holdfast;
    private final Function<LeaderTerm, Listener> listeners;

    /** The thread that runs the election, or null before {@link #start} and after {@link #stop}. */
    private volatile @Nullable Thread election;

    /**
     * The most recently started election thread, or null. After {@link #stop}, it stays alive until the term's work has
     * finished.
     */
    private volatile @Nullable Thread last;

    /** The thread that runs {@link Listener#revoked}, or null. */
    private volatile @Nullable Thread revocation;

    private volatile @Nullable LeaderTerm term;

    /** The {@link System#nanoTime} at which the current election was started. */
    private volatile long startedAt;

    private final Set<Method> longRuns = ConcurrentHashMap.newKeySet();

    /** Receives the start and the end of one leadership term. */
    interface Listener {

        default void granted() {}

        /** Called when the term ends. The lock is handed to the next pod once this returns. */
        default void revoked() {}

        /**
         * Whether the calling thread is running one of the application's event listeners, which the end of the term
         * waits for.
         */
        default boolean runsOnThisThread() {
            return false;
        }
    }

    private volatile Listener listener = new Listener() {};

    ElectionRunner(Holdfast holdfast, String lock, Function<LeaderTerm, Listener> listeners) {
        this.holdfast = holdfast;
        this.lock = lock;
        this.listeners = listeners;
    }

    /** Returns the current or most recent term, or empty if this process has never led. */
    Optional<LeaderTerm> term() {
        return Optional.ofNullable(term);
    }

    /**
     * Delays the first run of a scheduled task until this process first becomes the leader. Waits no longer than one
     * lease duration from the start of the election, or one period of the task. A standby cannot give up sooner,
     * because the current holder may be a pod whose application has not started yet and that is about to hand over.
     */
    void awaitFirstTerm(Schedules.FirstRun run) throws InterruptedException {
        long begun = System.nanoTime();
        if (begun - startedAt < run.delay().toNanos()) {
            return; // Earlier than the task's initial delay, so the caller is not the scheduler.
        }
        while (term == null
                && election != null
                && System.nanoTime() - startedAt
                        < holdfast.leader(lock).leaseDuration().toNanos()
                && Duration.ofNanos(System.nanoTime() - begun).compareTo(run.period()) < 0) {
            Thread.sleep(10);
        }
    }

    private void warnOfLongRun(Method method) {
        if (longRuns.add(method)) {
            LOG.log(
                    Level.WARNING,
                    "{0} has run for more than {1} s, and a hand-over of {2} waits no longer, so two pods could run it at"
                            + " once; set spec.handOverTimeout of that lock above the longest run",
                    Guard.nameOf(method),
                    Long.toString(holdfast.leader(lock).handOverTimeout().toSeconds()),
                    lock);
        }
    }

    @Override
    public synchronized void start() {
        if (election == null) {
            startedAt = System.nanoTime();
            Thread next = new Thread(this::campaign, "holdfast-" + lock);
            election = next;
            last = next;
            next.start();
        }
    }

    /**
     * Stops the election, and waits for the term's work to finish. If that work is the caller, this returns
     * immediately.
     */
    @Override
    public void stop() {
        Thread stopped;
        synchronized (this) {
            election = null;
            stopped = last;
        }
        if (stopped != null && isWork()) {
            new Thread(() -> end(stopped), "holdfast-stop").start();
        } else if (stopped != null) {
            end(stopped);
        }
    }

    /**
     * Whether the calling thread does work that the end of the term waits for, so that it must not wait for that end.
     */
    private boolean isWork() {
        Thread current = Thread.currentThread();
        return current == last
                || current == revocation
                || listener.runsOnThisThread()
                || term().filter(LeaderTerm::runsOnThisThread).isPresent();
    }

    /**
     * Stops the election on another thread, so that Spring's shutdown timeout applies. Otherwise a listener that calls
     * {@link System#exit}, which never returns, would block the shutdown forever.
     */
    @Override
    public void stop(Runnable callback) {
        if (isWork()) {
            SmartLifecycle.super.stop(callback);
        } else {
            new Thread(() -> SmartLifecycle.super.stop(callback), "holdfast-stop").start();
        }
    }

    private void end(Thread stopped) {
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
        Thread thread = last;
        return thread != null && thread.isAlive();
    }

    private void campaign() {
        while (election == Thread.currentThread()) {
            try {
                try {
                    holdfast.leader(lock).run(this::lead);
                } catch (RuntimeException | Error e) {
                    LOG.log(Level.ERROR, "the election of " + lock + " failed and starts again", e);
                    Thread.sleep(1000);
                }
            } catch (InterruptedException e) {
                return;
            }
        }
    }

    private void lead(Lease lease) throws InterruptedException {
        if (election != Thread.currentThread()) {
            throw new InterruptedException("the election was stopped");
        }
        LeaderTerm begun = new LeaderTerm(lease, holdfast.leader(lock), this::warnOfLongRun);
        Listener ofTerm = listeners.apply(begun);
        listener = ofTerm;
        term = begun;
        lease.lost().thenRun(begun::finish); // A listener may have swallowed the interrupt, or may still block.
        try {
            ofTerm.granted();
            begun.awaitEnd();
        } finally {
            begun.end();
            // Run the revocation listeners on a separate thread that is never interrupted, and wait with join, which
            // ignores interrupts. Otherwise an interrupted listener could return early, and the next pod could lead
            // before the work has stopped.
            CompletableFuture<Void> revoked = CompletableFuture.runAsync(ofTerm::revoked, task -> {
                Thread thread = new Thread(task, "holdfast-" + lock + "-revoked");
                revocation = thread;
                thread.start();
            });
            begun.finish();
            revoked.join();
        }
    }
}
