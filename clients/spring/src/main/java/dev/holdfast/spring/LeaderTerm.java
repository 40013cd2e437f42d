package dev.holdfast.spring;

import dev.holdfast.client.Lease;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CountDownLatch;

/** One term of this process, and the threads that run {@link LeaderOnly} methods in it. Thread-safe. */
final class LeaderTerm {

    /** As long as a sidecar waits for work that is stopping. */
    static final Duration LONGEST_STOP = Duration.ofSeconds(30);

    /** The schedulers of two pods do not fire at the same instant. A successor that came sooner could repeat a short run. */
    private static final Duration SHORTEST_RUN = Duration.ofMillis(500);

    private static final long POLL_MILLISECONDS = 20;

    final Lease lease;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final Set<Thread> running = new HashSet<>();
    private final Set<Thread> interrupted = new HashSet<>();
    private long lastRunAt = System.nanoTime() - SHORTEST_RUN.toNanos();

    LeaderTerm(Lease lease) {
        this.lease = lease;
    }

    boolean isLeader() {
        return ended.getCount() > 0 && lease.isHeld();
    }

    /** Lets no further run begin. */
    void end() {
        ended.countDown();
    }

    void awaitEnd() throws InterruptedException {
        ended.await();
    }

    /** Returns whether the calling thread may begin a run. Then it must call {@link #leave}. */
    synchronized boolean enter() {
        if (!isLeader()) {
            return false;
        }
        lastRunAt = System.nanoTime();
        running.add(Thread.currentThread());
        return true;
    }

    synchronized boolean runsOnThisThread() {
        return running.contains(Thread.currentThread());
    }

    synchronized void leave() {
        running.remove(Thread.currentThread());
        if (interrupted.remove(Thread.currentThread())) {
            Thread.interrupted(); // Clears an interrupt that the run did not notice.
        }
        notifyAll();
    }

    /** Ends the term, and returns when its runs have ended. Interrupts them once the lease no longer covers them. */
    synchronized void finish() {
        end();
        long begun = System.nanoTime();
        while (!running.isEmpty() || System.nanoTime() - lastRunAt < SHORTEST_RUN.toNanos()) {
            boolean isCovered = lease.isHeld() || lease.isHandingOver();
            if (!isCovered || System.nanoTime() - begun > LONGEST_STOP.toNanos()) {
                running.stream().filter(interrupted::add).forEach(Thread::interrupt);
            }
            try {
                wait(POLL_MILLISECONDS);
            } catch (InterruptedException e) {
                // The next pod would lead if this returned. ElectionRunner repeats the interrupt that stops it.
            }
        }
    }
}
