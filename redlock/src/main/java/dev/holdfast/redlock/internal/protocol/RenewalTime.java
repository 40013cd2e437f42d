package dev.holdfast.redlock.internal.protocol;

/**
 * Encodes the wall time of a holder's last renewal in the sequence number of the lock record in Redis, because the
 * record has no field for that time. Sequence numbers only need to increase, so each renewal skips to a number that
 * encodes the time since the acquisition. A reader adds that time to the fencing token, which is roughly the wall time
 * of the acquisition. The result only decides whether a try-lock waits, so mutual exclusion does not depend on it.
 */
public final class RenewalTime {

    private static final long TIME_UNIT_MICROS = 10_000;

    /**
     * Sequence numbers from this value on encode a time. Smaller ones count requests. A record has such a number
     * until its first renewal, and always in the data of formats up to 4.
     */
    private static final long MIN_SEQUENCE_NUMBER_THAT_ENCODES_TIME = SafetyRules.SEQUENCE_GAP_ON_RESUME / 4;

    /**
     * The longest time since the acquisition that a sequence number can encode, about two months. A lease that is
     * resumed after a restart skips {@link SafetyRules#SEQUENCE_GAP_ON_RESUME} numbers. This limit stays well below
     * that gap, so that the resumed lease's numbers still exceed all earlier ones.
     */
    private static final long MAX_ENCODABLE_TIME_UNITS = SafetyRules.SEQUENCE_GAP_ON_RESUME / 2;

    private RenewalTime() {}

    /** Returns the sequence number for a renewal that follows the request with the sequence number {@code last}. */
    public static long nextSequenceNumber(long last, long token, long wallMicros) {
        long units = Math.clamp((wallMicros - token) / TIME_UNIT_MICROS, 0, MAX_ENCODABLE_TIME_UNITS);
        return Math.max(
                last + 1,
                last - last % SafetyRules.SEQUENCE_GAP_ON_RESUME + MIN_SEQUENCE_NUMBER_THAT_ENCODES_TIME + units);
    }

    /** Returns the wall time in microseconds at which the holder of this token wrote the record. */
    static long lastRenewalWallMicros(LockRecord record, long token, int nodes) {
        long sequenceNumber = record.sequenceNumber() % SafetyRules.SEQUENCE_GAP_ON_RESUME;
        if (sequenceNumber >= MIN_SEQUENCE_NUMBER_THAT_ENCODES_TIME) {
            return token + (sequenceNumber - MIN_SEQUENCE_NUMBER_THAT_ENCODES_TIME) * TIME_UNIT_MICROS;
        }
        // This sequence number encodes no time, and only counts requests. Estimate the time from it: a holder sends one
        // request to each node in each third of a lease. Extra renewals make the estimate later than the true time.
        return token + Math.floorDiv(sequenceNumber - 1, nodes) * record.leaseMillis() * 1000 / 3;
    }
}
