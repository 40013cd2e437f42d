package dev.holdfast.redlock.internal.acquire;

import dev.holdfast.redlock.Contender;
import java.time.Duration;

/**
 * The wait mode that a caller has requested: how long a contender waits for a lock that it cannot acquire at once. The
 * public API encodes the mode as a {@link Duration}, with the three constants of {@link Contender}.
 */
public sealed interface WaitMode {

    /** The contender makes one attempt, and does not wait for a live holder. */
    record NoWait() implements WaitMode {}

    /** The contender waits for at most this many nanoseconds. */
    record Timed(long nanos) implements WaitMode {}

    /** The contender waits until it acquires the lock or withdraws. */
    record Forever() implements WaitMode {}

    /**
     * A try-lock that can take over from a crashed holder. The contender waits for the holder's lease to expire, but
     * gives up as soon as it sees that the holder is alive, for example from a renewal.
     *
     * @param onlyIfOverdue whether the contender gives up at once if the holder's lease is unexpired by the wall clock
     */
    record WhileHolderSeemsCrashed(boolean onlyIfOverdue) implements WaitMode {}

    static WaitMode of(Duration wait) {
        if (wait.compareTo(Contender.FOREVER) >= 0) {
            return new Forever();
        }
        if (wait.equals(Contender.WHILE_VANISHED) || wait.equals(Contender.WHILE_OVERDUE)) {
            return new WhileHolderSeemsCrashed(wait.equals(Contender.WHILE_OVERDUE));
        }
        return wait.isPositive() ? new Timed(wait.toNanos()) : new NoWait();
    }

    /**
     * The timeout in nanoseconds. It is {@code Long.MAX_VALUE} for an unlimited wait, and also for
     * {@link WhileHolderSeemsCrashed}, whose timeout is computed only after the first attempt has been refused.
     */
    default long timeoutNanos() {
        return switch (this) {
            case NoWait() -> 0;
            case Timed(var nanos) -> nanos;
            case Forever _, WhileHolderSeemsCrashed _ -> Long.MAX_VALUE;
        };
    }
}
