package dev.holdfast.redlock;

import java.util.Optional;

/**
 * One reading of a process's three monotonic clocks, in nanoseconds from arbitrary origins. Only differences between
 * readings are meaningful.
 *
 * <p>There are three clocks, because each fails in its own way. A time daemon may slew the monotonic clock (chrony by
 * up to 8.3 %). The raw clock is not slewed, but stops during suspend. The boot-time clock counts suspend. A holder
 * uses the largest difference, so that it never holds a lock too long. A contender uses the smallest, so that it never
 * acts too early.
 */
public record Tick(long boottime, long monotonic, long raw) {

    /** Creates a reading for a system that has only one clock. */
    public static Tick of(long nanos) {
        return new Tick(nanos, nanos, nanos);
    }

    /**
     * Formats this reading as three comma-separated numbers without spaces, for {@link #parse}. Another process can use
     * them only if it has the same clocks, which is guaranteed for the notes of {@code SavedLeases}.
     *
     * @hidden
     */
    public String toText() {
        return boottime + "," + monotonic + "," + raw;
    }

    /**
     * Parses the output of {@link #toText}; empty for any other text.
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
     * Returns the maximum elapsed nanoseconds since {@code earlier}, by the fastest clock. Use it for anything that
     * must end in time, such as a holder's validity.
     */
    public long mostSince(Tick earlier) {
        return Math.max(boottime - earlier.boottime, Math.max(monotonic - earlier.monotonic, raw - earlier.raw));
    }

    /**
     * Returns the minimum elapsed nanoseconds since {@code earlier}, by the slowest clock. Use it for anything that
     * must wait long enough.
     */
    public long leastSince(Tick earlier) {
        return Math.min(boottime - earlier.boottime, Math.min(monotonic - earlier.monotonic, raw - earlier.raw));
    }

    /**
     * Returns this reading with the nanoseconds added to each clock.
     *
     * @hidden
     */
    public Tick plus(long nanos) {
        return new Tick(boottime + nanos, monotonic + nanos, raw + nanos);
    }

    /**
     * Returns the later of the two readings, separately for each clock.
     *
     * @hidden
     */
    public Tick max(Tick other) {
        return new Tick(
                Math.max(boottime, other.boottime), Math.max(monotonic, other.monotonic), Math.max(raw, other.raw));
    }

    /**
     * Returns the earlier of the two readings, separately for each clock.
     *
     * @hidden
     */
    public Tick min(Tick other) {
        return new Tick(
                Math.min(boottime, other.boottime), Math.min(monotonic, other.monotonic), Math.min(raw, other.raw));
    }
}
