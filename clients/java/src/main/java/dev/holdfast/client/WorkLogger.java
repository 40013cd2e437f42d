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
 * Logs what no caller of some work learns.
 *
 * @param name such as "the work of reports"
 */
record WorkLogger(Logger log, String name) {

    /** After a pause of the whole process, the validity is over before the work could notice the interrupt. */
    private static final Duration LEAST_TIME_TO_STOP = Duration.ofSeconds(1);

    /** A chain of causes may be a circle. */
    private static final int MOST_CAUSES = 20;

    /** Reports why the work of a leader or a shard had to stop, and its exception if that says more. */
    void stopped(LeaseLostException lost) {
        log.log(
                lost.lease.isStoppedInOrder() ? Level.INFO : Level.WARNING,
                () -> name + " stops: " + lost.getMessage());
        Throwable thrown = lost.getCause();
        if (thrown != null && !isInterrupt(thrown)) {
            log.log(Level.ERROR, () -> name + " has failed", thrown);
        }
    }

    static boolean isInterrupt(Throwable thrown) {
        return Stream.iterate(thrown, Objects::nonNull, Throwable::getCause)
                .limit(MOST_CAUSES)
                .anyMatch(cause -> cause instanceof InterruptedException
                        || cause instanceof ClosedByInterruptException
                        || cause.getClass() == InterruptedIOException.class); // Its subclasses are timeouts.
    }

    /** Blocks from the loss of the lease until the work has ended, or has outlived the validity. */
    void warnUnlessItEnds(Lease lease, String reason, CompletableFuture<Boolean> ended) {
        long begun = System.nanoTime();
        long left = Math.max(lease.left().toMillis(), LEAST_TIME_TO_STOP.toMillis());
        // A hand-over extends the validity while the work stops.
        while (left > 0
                && !ended.copy()
                        .completeOnTimeout(false, left, TimeUnit.MILLISECONDS)
                        .join()) {
            left = lease.left().toMillis();
        }
        if (!ended.isDone() && !lease.isClosed()) {
            long waited = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
            log.log(
                    Level.WARNING,
                    () -> name + " still runs " + waited + " ms after its interrupt (" + reason
                            + "), and another pod may do the same now; let it end when it is interrupted, or when"
                            + " isHeld is false");
        }
    }
}
