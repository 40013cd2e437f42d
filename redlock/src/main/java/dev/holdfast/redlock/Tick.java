package dev.holdfast.redlock;

import java.util.Optional;

/**
 * One reading of a process's elapsed-time clocks, in nanoseconds from arbitrary origins. Only differences mean
 * anything.
 *
 * <p>There are three clocks, because each fails in its own way. A time daemon may slew the monotonic clock (chrony by
 * up to 8.3 %). The raw clock is not slewed, but stops during suspend. The boot-time clock counts suspend. A holder
 * uses the largest difference, so that it never holds too long. A contender uses the smallest, so that it never acts
 * too early.
 */
public record Tick(long boottime, long monotonic, long raw) {

    /** A reading on a system with only one clock. */
    public static Tick of(long nanos) {
        return new Tick(nanos, nanos, nanos);
    }

    /**
     * Three numbers with commas and without spaces, for {@link #parse}. They mean something in another process only if
     * it has the same clocks. That is so for the notes of {@link SavedLeases}.
     *
     * @hidden
     */
    public String toText() {
        return boottime + "," + monotonic + "," + raw;
    }

    /**
     * Reads {@link #toText}. Empty for any other text.
     *
     * @hidden
     */
    public static Optional<Tick> parse(String text) {
        String[] clocks = text.split(",", -1);
        try {
            return clocks.length == 3
                    ? Optional.of(
                            new Tick(Long.parseLong(clocks[0]), Long.parseLong(clocks[1]), Long.parseLong(clocks[2])))
                    : Optional.empty();
        } catch (NumberFormatException _) {
            return Optional.empty();
        }
    }

    /**
     * Nanoseconds since {@code earlier} by the fastest clock. For a holder, and for everything that must end in time.
     */
    public long mostSince(Tick earlier) {
        return Math.max(boottime - earlier.boottime, Math.max(monotonic - earlier.monotonic, raw - earlier.raw));
    }

    /** Nanoseconds since {@code earlier} by the slowest clock. For everything that must wait long enough. */
    public long leastSince(Tick earlier) {
        return Math.min(boottime - earlier.boottime, Math.min(monotonic - earlier.monotonic, raw - earlier.raw));
    }

    /** This moment plus a number of nanoseconds on each clock. */
    Tick plus(long nanos) {
        return new Tick(boottime + nanos, monotonic + nanos, raw + nanos);
    }

    /** The later of two moments on each clock. */
    Tick orLater(Tick other) {
        return new Tick(
                Math.max(boottime, other.boottime), Math.max(monotonic, other.monotonic), Math.max(raw, other.raw));
    }

    /** The earlier of two moments on each clock. */
    Tick orEarlier(Tick other) {
        return new Tick(
                Math.min(boottime, other.boottime), Math.min(monotonic, other.monotonic), Math.min(raw, other.raw));
    }
}
