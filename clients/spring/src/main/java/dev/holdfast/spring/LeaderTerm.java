package dev.holdfast.spring;

import dev.holdfast.client.Leader;
import dev.holdfast.client.Lease;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** One term of this process, and the threads that run {@link LeaderOnly} methods in it. Thread-safe. */
final class LeaderTerm {

    /** The schedulers of two pods do not fire at the same instant. A successor that came sooner could repeat a short run. */
    private static final Duration SHORTEST_RUN = Duration.ofMillis(500);

    private static final long POLL_MILLISECONDS = 20;

    final Lease lease;
    private final Leader leader;
    private final Consumer<Method> onLongRun;
    private final CountDownLatch ended = new CountDownLatch(1);
    private final Map<Thread, Run> running = new HashMap<>();
    private final Set<Thread> interrupted = new HashSet<>();
    private long lastRunAt = System.nanoTime() - SHORTEST_RUN.toNanos();

    /** @param begunAt a reading of {@link System#nanoTime} */
    private record Run(Method method, long begunAt) {}

    /** @param onLongRun is called again and again for a run that a hand-over would not wait for */
    LeaderTerm(Lease lease, Leader leader, Consumer<Method> onLongRun) {
        this.lease = lease;
        this.leader = leader;
        this.onLongRun = onLongRun;
    }

    Duration handOverTimeout() {
        return leader.handOverTimeout();
    }

    boolean isLeader() {
        return ended.getCount() > 0 && lease.isHeld();
    }

    /** Lets no further run begin. */
    void end() {
        ended.countDown();
    }

    void awaitEnd() throws InterruptedException {
        while (!ended.await(1, TimeUnit.SECONDS)) {
            reportLongRuns();
        }
    }

    private synchronized void reportLongRuns() {
        running.values().stream()
                .filter(run -> isOverdue(run.begunAt()))
                .map(Run::method)
                .forEach(onLongRun);
    }

    private boolean isOverdue(long begunAt) {
        return System.nanoTime() - begunAt > handOverTimeout().toNanos();
    }

    /** Returns whether the calling thread may begin a run. Then it must call {@link #leave}. */
    synchronized boolean enter(Method method) {
        if (!isLeader()) {
            return false;
        }
        lastRunAt = System.nanoTime();
        running.put(Thread.currentThread(), new Run(method, lastRunAt));
        return true;
    }

    synchronized boolean runsOnThisThread() {
        return running.containsKey(Thread.currentThread());
    }

    synchronized void leave() {
        reportLongRuns();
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
            if (!isCovered || isOverdue(begun)) {
                running.keySet().stream().filter(interrupted::add).forEach(Thread::interrupt);
            }
            try {
                wait(POLL_MILLISECONDS);
            } catch (InterruptedException e) {
                // The next pod would lead if this returned. ElectionRunner repeats the interrupt that stops it.
            }
        }
    }
}
