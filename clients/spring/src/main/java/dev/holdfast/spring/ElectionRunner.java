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

/** Takes part in the election of one lock, on a thread of its own. Events and annotations share its terms. Thread-safe. */
final class ElectionRunner implements SmartLifecycle {

    /** Released versions log under this name. */
    private static final Logger LOG = System.getLogger("dev.holdfast.spring.HoldfastLeaderInitiator");

    final String lock;
    private final Holdfast holdfast;
    private final Function<LeaderTerm, Listener> listeners;

    /** The thread of the running election, or null. */
    private volatile @Nullable Thread election;

    /** The thread of the last election, or null. After {@link #stop}, it runs until the term's work has ended. */
    private volatile @Nullable Thread last;

    /** The thread that runs {@link Listener#revoked}, or null. */
    private volatile @Nullable Thread revocation;

    private volatile @Nullable LeaderTerm term;

    /** The reading of {@link System#nanoTime} when the running election began. */
    private volatile long startedAt;

    private final Set<Method> longRuns = ConcurrentHashMap.newKeySet();

    /** Learns of the start and of the end of one term. */
    interface Listener {

        default void granted() {}

        /** The next pod leads when this returns. */
        default void revoked() {}

        /** Returns whether the calling thread runs a listener of the application, for which the term's end waits. */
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

    /** Returns the present or the last term. */
    Optional<LeaderTerm> term() {
        return Optional.ofNullable(term);
    }

    /**
     * Returns when the first term has begun, and at the latest one lease after the election's start. A standby cannot stop
     * sooner, because the holder may be a pod that has not started yet, and is about to hand over.
     */
    void awaitFirstTerm(Schedules.FirstRun run) throws InterruptedException {
        long begun = System.nanoTime();
        if (begun - startedAt < run.delay().toNanos()) {
            return; // This call does not come from the scheduler.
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

    /** Returns when the term's work has ended, or at once if that work calls it. */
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

    private boolean isWork() {
        Thread current = Thread.currentThread();
        return current == last
                || current == revocation
                || listener.runsOnThisThread()
                || term().filter(LeaderTerm::runsOnThisThread).isPresent();
    }

    /** Lets Spring limit how long it waits, because a listener that calls {@link System#exit} never returns. */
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

    /** Returns true until the work has ended, because Spring does not wait for a component that is not running. */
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
            // Nobody interrupts that thread, and join ignores interrupts. Otherwise a listener could return, and the
            // next
            // pod could lead, before the work has ended.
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
