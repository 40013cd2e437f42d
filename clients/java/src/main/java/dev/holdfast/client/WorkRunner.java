package dev.holdfast.client;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/** Runs the work of one {@link Lease}, and interrupts its thread when the work has to stop. Thread-safe. */
final class WorkRunner {

    /**
     * Who interrupted the work's thread first, as determined when the work has to stop. It is {@code APPLICATION} if
     * the application had already set the interrupt flag by then, and otherwise {@code CLIENT}. Until the work has to
     * stop, it is {@code NOBODY}.
     */
    private enum InterruptSource {
        NOBODY,
        CLIENT,
        APPLICATION
    }

    private final Lease lease;
    private final CompletableFuture<String> stopReasonFuture;
    private final Set<Lease> clientOpenLeases;

    /** The thread that is running work under the lease, or null. */
    private volatile @Nullable Thread workThread;

    /**
     * Who has interrupted the work's thread. Guarded by {@link #clientOpenLeases}, because the leases of nested work share one
     * thread's interrupt flag.
     */
    private InterruptSource interruptSource = InterruptSource.NOBODY;

    /** Whether work is running whose overrun would exit the process. */
    private volatile boolean exitsOnOverrun;

    WorkRunner(Lease lease, CompletableFuture<String> stopReasonFuture, Set<Lease> clientOpenLeases) {
        this.lease = lease;
        this.stopReasonFuture = stopReasonFuture;
        this.clientOpenLeases = clientOpenLeases;
    }

    boolean isWorkOnCurrentThread() {
        return workThread == Thread.currentThread();
    }

    boolean isWorkOnOtherThread() {
        return workThread != null && !isWorkOnCurrentThread();
    }

    boolean exitsOnOverrun() {
        return exitsOnOverrun;
    }

    /**
     * Runs work on this thread, and interrupts the thread when the work has to stop.
     *
     * @throws LeaseLostException if the work had to stop
     */
    <E extends Exception> void run(Work<E> work, WorkWatchdog watchdog) throws E {
        CountDownLatch ended = new CountDownLatch(1);
        workThread = Thread.currentThread();
        exitsOnOverrun = watchdog.exitsOnOverrun();
        stopReasonFuture.thenAccept(reason -> {
            interruptWorkThread();
            Lease.runOnNewThread(() -> watchdog.watch(lease, reason, ended));
        });
        boolean wasInterrupted = false;
        try {
            work.run(lease);
        } catch (Exception e) {
            // Detach the thread before restoring the application's interrupt below. Otherwise that interrupt could be
            // mistaken for the client's own, and be cleared.
            InterruptSource cause = detachWorkThread();
            wasInterrupted = WorkLogger.isCausedByInterrupt(e);
            if (cause == InterruptSource.APPLICATION && wasInterrupted && !(e instanceof LeaseLostException)) {
                // The application has interrupted the work, which then threw an exception such as InterruptedException.
                // A LeaseLostException is about to replace that exception, so set the interrupt flag again. Otherwise
                // the interrupt would be lost.
                Thread.currentThread().interrupt();
            }
            lease.throwIfLost(e);
            throw e;
        } finally {
            detachWorkThread();
            ended.countDown();
            exitsOnOverrun = false;
            if (wasInterrupted || stopReasonFuture.isDone()) {
                lease.awaitValidityReaders();
            }
        }
        lease.throwIfLost(null);
    }

    private void interruptWorkThread() {
        synchronized (clientOpenLeases) {
            Thread thread = workThread;
            if (thread != null) {
                if (interruptSource == InterruptSource.NOBODY) {
                    boolean isFromApplication = thread.isInterrupted()
                            && clientOpenLeases.stream()
                                    .map(Lease::workRunner)
                                    .noneMatch(other -> other.workThread == thread
                                            && other.interruptSource == InterruptSource.CLIENT);
                    interruptSource = isFromApplication ? InterruptSource.APPLICATION : InterruptSource.CLIENT;
                }
                thread.interrupt();
            }
        }
    }

    /**
     * Detaches the work's thread from the lease, and clears its interrupt flag if the client has set it. Returns who
     * had interrupted the thread, or {@code NOBODY} if the work was not told to stop.
     */
    private InterruptSource detachWorkThread() {
        Thread current = Thread.currentThread();
        synchronized (clientOpenLeases) {
            workThread = null;
            InterruptSource cause = interruptSource;
            interruptSource = InterruptSource.NOBODY;
            if (cause == InterruptSource.CLIENT) {
                Thread.interrupted();
                // The flag that was just cleared may also have been set for an outer lease, whose work encloses this
                // work on the same thread. If that outer work has to stop, interrupt the thread again.
                clientOpenLeases.stream()
                        .map(Lease::workRunner)
                        .filter(other -> other.workThread == current && other.stopReasonFuture.isDone())
                        .forEach(WorkRunner::interruptWorkThread);
            }
            return cause;
        }
    }
}
