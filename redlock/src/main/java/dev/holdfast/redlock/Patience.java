package dev.holdfast.redlock;

import java.time.Duration;

/** How long a contender waits for a lock that it cannot acquire at once. */
sealed interface Patience {

    /** The duration by which callers ask for {@link Forever}. */
    Duration FOREVER = Duration.ofNanos(Long.MAX_VALUE);

    /** The duration by which callers ask for {@link WhileVanished}. */
    Duration WHILE_VANISHED = FOREVER.minusNanos(1);

    /** The duration by which callers ask for {@link WhileVanished} of only an overdue holder. */
    Duration WHILE_OVERDUE = FOREVER.minusNanos(2);

    /** It makes one attempt, and does not wait. */
    record Once() implements Patience {}

    /** It waits for this many nanoseconds. */
    record For(long nanos) implements Patience {}

    /** It waits until it withdraws. */
    record Forever() implements Patience {}

    /**
     * It waits only while the holder seems to have vanished.
     *
     * @param onlyIfOverdue whether it does not wait for a holder whose lease, by the wall clocks, still runs
     */
    record WhileVanished(boolean onlyIfOverdue) implements Patience {}

    static Patience of(Duration wait) {
        if (wait.compareTo(FOREVER) >= 0) {
            return new Forever();
        }
        if (wait.equals(WHILE_VANISHED) || wait.equals(WHILE_OVERDUE)) {
            return new WhileVanished(wait.equals(WHILE_OVERDUE));
        }
        return wait.isPositive() ? new For(wait.toNanos()) : new Once();
    }

    /** The longest wait in nanoseconds, as far as it is known before the first attempt. */
    default long longest() {
        return switch (this) {
            case Once() -> 0;
            case For(var nanos) -> nanos;
            case Forever _, WhileVanished _ -> Long.MAX_VALUE;
        };
    }
}
