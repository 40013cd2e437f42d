package dev.holdfast.client;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Reacts to an overrun: work that still runs although its validity has ended, and although it was interrupted at least
 * a second ago. Another pod may do the same work by then, and only the exit of the process can stop a thread that
 * ignores its interrupt.
 *
 * @param exitsOnOverrun whether an overrun exits the process. Otherwise it causes a warning.
 */
record WorkWatchdog(WorkLogger logger, boolean exitsOnOverrun) {

    /** {@code EX_SOFTWARE} of sysexits.h. All clients use this code. */
    private static final int EXIT_CODE = 70;

    /**
     * The minimum time that interrupted work gets to stop. After a pause of the whole process, the lease has already
     * expired, and the work would otherwise have no time to react.
     */
    private static final Duration MIN_TIME_TO_STOP = Duration.ofSeconds(1);

    /** How long a blocked logger or a full pipe may delay the exit. */
    private static final Duration LOG_TIMEOUT = Duration.ofMillis(200);

    /** Blocks until the work has ended or overruns. Call it on a thread of its own, when the work was interrupted. */
    void watch(Lease lease, String reason, CountDownLatch workEnded) {
        try {
            // Read the validity again after each wait, because a hand-over keeps extending it while the work stops.
            for (Duration left = MIN_TIME_TO_STOP; !left.isZero(); left = lease.remainingValidity()) {
                if (workEnded.await(left.toNanos(), TimeUnit.NANOSECONDS)) {
                    return;
                }
            }
        } catch (InterruptedException e) {
            return; // A container is stopping the application's threads.
        }
        if (workEnded.getCount() == 0 || lease.isClosed()) {
            return;
        }
        String overrun = logger.name() + " still runs, and another pod may do the same now (" + reason
                + "); let it end when it is interrupted, or when isHeld is false";
        if (exitsOnOverrun) {
            logAndExit("exiting, because " + overrun + "; if all its writes are fenced, call exitOnOverrun(false)");
        } else {
            logger.log().log(Level.WARNING, overrun);
        }
    }

    /** Skips the shutdown hooks, because they may wait for the work, which would continue meanwhile. */
    private void logAndExit(String message) {
        try {
            Thread logging = new Thread(() -> log(message), "holdfast-exit");
            logging.start();
            logging.join(LOG_TIMEOUT.toMillis());
        } catch (InterruptedException e) {
            // Exit without the log.
        } finally {
            Runtime.getRuntime().halt(EXIT_CODE);
        }
    }

    /** Also writes to the file descriptor, because the logger and {@link System#err} may buffer or drop the line. */
    private void log(String message) {
        new PrintStream(new FileOutputStream(FileDescriptor.err), true).println("holdfast: " + message);
        logger.log().log(Level.ERROR, message);
    }
}
