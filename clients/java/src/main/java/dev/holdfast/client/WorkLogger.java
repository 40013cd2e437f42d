package dev.holdfast.client;

import java.io.InterruptedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.channels.ClosedByInterruptException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Logs the events of running work that no caller would otherwise see: why it had to stop, its exception, and that it
 * outlives its lease.
 *
 * @param name the work's name in the log, such as "the work of reports"
 */
record WorkLogger(Logger log, String name) {

    /**
     * The minimum time that interrupted work gets to stop before a warning is logged. After a pause of the whole
     * process, the lease has already expired, and the work would otherwise have no time to react.
     */
    private static final Duration MIN_TIME_TO_STOP_BEFORE_WARNING = Duration.ofSeconds(1);

    /** Limits the search through an exception's causes, which may form a cycle. */
    private static final int MAX_CAUSE_DEPTH = 20;

    /**
     * Logs why the work of a leader or a shard had to stop. Also logs the work's exception, unless that is only the
     * interrupt.
     */
    void logWhyWorkStopped(LeaseLostException lost) {
        log.log(
                lost.lease.wasGracefulStopRequested() ? Level.INFO : Level.WARNING,
                () -> name + " stops: " + lost.getMessage());
        Throwable thrown = lost.getCause();
        if (thrown != null && !isCausedByInterrupt(thrown)) {
            log.log(Level.ERROR, () -> name + " has failed", thrown);
        }
    }

    static boolean isCausedByInterrupt(Throwable thrown) {
        return Stream.iterate(thrown, Objects::nonNull, Throwable::getCause)
                .limit(MAX_CAUSE_DEPTH)
                .anyMatch(cause -> cause instanceof InterruptedException
                        || cause instanceof ClosedByInterruptException
                        // Only this exact class counts, because subclasses such as SocketTimeoutException mean a
                        // timeout.
                        || cause.getClass() == InterruptedIOException.class);
    }

    /** Waits, after a lease was lost, until its work has ended. Logs a warning if the work outlives the validity. */
    void warnIfWorkOutlivesLease(Lease lease, String reason, CompletableFuture<Boolean> ended) {
        long startedAtNanos = System.nanoTime();
        long remainingMillis =
                Math.max(lease.remainingValidity().toMillis(), MIN_TIME_TO_STOP_BEFORE_WARNING.toMillis());
        // Read the validity again after each wait, because a hand-over keeps extending it while the work stops.
        while (remainingMillis > 0
                && !ended.copy()
                        .completeOnTimeout(false, remainingMillis, TimeUnit.MILLISECONDS)
                        .join()) {
            remainingMillis = lease.remainingValidity().toMillis();
        }
        if (!ended.isDone() && !lease.isClosed()) {
            long waited = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startedAtNanos);
            log.log(
                    Level.WARNING,
                    () -> name + " still runs " + waited + " ms after its interrupt (" + reason
                            + "), and another pod may do the same now; let it end when it is interrupted, or when"
                            + " isHeld is false");
        }
    }
}
