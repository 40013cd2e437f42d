package dev.holdfast.client;

import org.jspecify.annotations.Nullable;

/**
 * Runs a leader's work for one term, on a thread of its own. A thread has only one interrupt flag. If the work ran on
 * the caller's thread, the application's interrupt, which ends {@link Leader#run}, could not be told from the client's,
 * which ends only the term.
 */
final class LeaderWorkThread<E extends Exception> {

    private final String lock;
    private final Lease lease;
    private final Work<E> work;
    private final WorkWatchdog watchdog;

    // The work's thread writes these two fields, and the caller reads them after it has joined that thread.
    private @Nullable Throwable thrown;
    private boolean wasInterruptedByApplication;

    LeaderWorkThread(String lock, Lease lease, Work<E> work, WorkWatchdog watchdog) {
        this.lock = lock;
        this.lease = lease;
        this.work = work;
        this.watchdog = watchdog;
    }

    /**
     * Like {@link WorkRunner#run}, but an interrupt of the calling thread tells the work to stop. This method then
     * still waits for the work, and ends with the caller's interrupt flag set.
     */
    @SuppressWarnings("unchecked") // The work can throw no other checked exception than E.
    void runAndAwait() throws E {
        Thread thread = new Thread(this::runUnderLease, "holdfast-leader-" + lock);
        thread.start();
        boolean wasCallerInterrupted = false;
        while (thread.isAlive()) {
            try {
                thread.join();
            } catch (InterruptedException e) {
                wasCallerInterrupted = true;
                if (lease.isHeld()) {
                    lease.stopGracefully("the thread that called run was interrupted");
                } else {
                    thread.interrupt(); // The work may have swallowed the earlier interrupt.
                }
            }
        }
        if (wasCallerInterrupted || wasInterruptedByApplication) {
            Thread.currentThread().interrupt();
        }
        if (thrown instanceof Error error) {
            throw error;
        } else if (thrown != null) {
            throw (E) thrown;
        }
    }

    private void runUnderLease() {
        try {
            lease.workRunner().run(work, watchdog);
        } catch (Throwable e) {
            thrown = e;
        }
        wasInterruptedByApplication = Thread.interrupted(); // Lease.run has cleared the client's own interrupt.
    }
}
