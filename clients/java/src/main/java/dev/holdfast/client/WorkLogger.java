package dev.holdfast.client;

import java.io.InterruptedIOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.channels.ClosedByInterruptException;
import java.util.Objects;
import java.util.stream.Stream;

/**
 * Logs the events of running work that no caller would otherwise see: why it had to stop, and its exception.
 *
 * @param name the work's name in the log, such as "the work of reports"
 */
record WorkLogger(Logger log, String name) {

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
}
