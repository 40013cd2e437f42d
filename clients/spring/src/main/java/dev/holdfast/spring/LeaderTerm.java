package dev.holdfast.spring;

import dev.holdfast.client.Leader;
import dev.holdfast.client.Lease;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.CountDownLatch;

/**
 * One leadership term of this process, which tracks the {@link LeaderOnly} calls that are running in it. Thread-safe.
 */
final class LeaderTerm {

    /**
     * The minimum time for which the leadership is kept after a {@link LeaderOnly} call has started. The schedulers of
     * two pods do not fire at the same instant, so a successor that took over sooner could repeat a short scheduled
     * task.
     */
    private static final Duration MIN_TIME_TO_KEEP_LEADING_AFTER_RUN_STARTS = Duration.ofMillis(500);

    private static final long ACTIVE_RUNS_CHECK_INTERVAL_MILLIS = 20;

    final Lease lease;
    private final Leader leader;
    private final CountDownLatch termEndedLatch = new CountDownLatch(1);
    private final Set<Thread> threadsInRuns = new HashSet<>();
    private final Set<Thread> threadsInterruptedAtTermEnd = new HashSet<>();
    private long lastRunStartNanos = System.nanoTime() - MIN_TIME_TO_KEEP_LEADING_AFTER_RUN_STARTS.toNanos();

    LeaderTerm(Lease lease, Leader leader) {
        this.lease = lease;
        this.leader = leader;
    }

    boolean isLeader() {
        return termEndedLatch.getCount() > 0 && lease.isHeld();
    }

    /**
     * Marks the term as ended, so that no new {@link LeaderOnly} call can start, unless it is nested in a running one.
     * Does not wait for calls in progress.
     */
    void markEnded() {
        termEndedLatch.countDown();
    }

    void awaitEnd() throws InterruptedException {
        termEndedLatch.await();
    }

    private boolean exceedsHandOverTimeout(long startNanos) {
        return System.nanoTime() - startNanos > leader.handOverTimeout().toNanos();
    }

    /**
     * Registers a {@link LeaderOnly} call on the calling thread if the term is active. If this returns true, the caller
     * must call {@link #unregisterActiveRun}.
     */
    synchronized boolean tryRegisterActiveRun() {
        if (!isLeader()) {
            return false;
        }
        lastRunStartNanos = System.nanoTime();
        threadsInRuns.add(Thread.currentThread());
        return true;
    }

    synchronized boolean hasActiveRunOnCurrentThread() {
        return threadsInRuns.contains(Thread.currentThread());
    }

    synchronized void unregisterActiveRun() {
        threadsInRuns.remove(Thread.currentThread());
        if (threadsInterruptedAtTermEnd.remove(Thread.currentThread())) {
            Thread.interrupted(); // Clears an interrupt that the run did not notice.
        }
        notifyAll();
    }

    /**
     * Ends the term, and waits for its {@link LeaderOnly} calls to finish. Interrupts them if the lease is lost or the
     * hand-over timeout passes.
     */
    synchronized void endAndAwaitRuns() {
        markEnded();
        long startNanos = System.nanoTime();
        while (!threadsInRuns.isEmpty()
                || System.nanoTime() - lastRunStartNanos < MIN_TIME_TO_KEEP_LEADING_AFTER_RUN_STARTS.toNanos()) {
            boolean isLeaseStillValid = lease.isHeld() || lease.isHandingOver();
            if (!isLeaseStillValid || exceedsHandOverTimeout(startNanos)) {
                threadsInRuns.stream().filter(threadsInterruptedAtTermEnd::add).forEach(Thread::interrupt);
            }
            try {
                wait(ACTIVE_RUNS_CHECK_INTERVAL_MILLIS);
            } catch (InterruptedException e) {
                // Ignore the interrupt and keep waiting, because returning would let the next pod lead while calls
                // still run here. A request to stop the election is not lost: ElectionRunner.stop keeps interrupting
                // this thread.
            }
        }
    }
}
