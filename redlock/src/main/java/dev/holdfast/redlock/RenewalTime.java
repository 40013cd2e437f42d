package dev.holdfast.redlock;

/**
 * When a holder last renewed its lease, by its own wall clock. Records have no field for that, but a token is about the
 * time of its acquisition, and operation numbers only have to rise. So a renewal skips to a number that counts the time
 * since the token. This decides only who waits, and never who holds.
 */
final class RenewalTime {

    private static final long UNIT_MICROS = 10_000;

    /** Smaller numbers count requests. Sidecars up to eaf571bc write no others. */
    private static final long FIRST = SafetyRules.SKIPPED_OPERATIONS / 4;

    /** About two months. A quarter of the numbers remains, so those of a resumed lease still exceed all earlier ones. */
    private static final long MOST_UNITS = SafetyRules.SKIPPED_OPERATIONS / 2;

    private RenewalTime() {}

    /** Returns the number of a renewal that follows the operation {@code last}. */
    static long nextOperation(long last, long token, long wallMicros) {
        long units = Math.clamp((wallMicros - token) / UNIT_MICROS, 0, MOST_UNITS);
        return Math.max(last + 1, last - last % SafetyRules.SKIPPED_OPERATIONS + FIRST + units);
    }

    /** Returns the wall time in microseconds at which the holder of this token wrote the record. */
    static long of(LockRecord record, long token, int nodes) {
        long sent = record.operation() % SafetyRules.SKIPPED_OPERATIONS;
        if (sent >= FIRST) {
            return token + (sent - FIRST) * UNIT_MICROS;
        }
        // Each third of a lease adds a request for each node. Additional renewals make this estimate too late.
        return token + Math.floorDiv(sent - 1, nodes) * record.leaseMillis() * 1000 / 3;
    }
}
