package dev.holdfast.redlock.internal.protocol;

import dev.holdfast.redlock.Lease;

/**
 * The state of a lock on one Redis node, which every client can read. Each request of a holder has a greater sequence
 * number than its last, and attempt ids are never reused. So a record that was renewed or taken over never equals an
 * earlier one, and an unchanged record shows that the holder has not renewed.
 *
 * @param attempt the id of the attempt that holds the lock, {@link #FREE_LOCK_ATTEMPT_ID},
 *     {@link #BLOCKED_AFTER_RELEASE_ATTEMPT_ID}, or {@code ~w} if the lock is reserved for the waiter w
 * @param sequenceNumber the sequence number of the request that wrote this record. For
 *     {@link #BLOCKED_AFTER_RELEASE_ATTEMPT_ID}, the wall time in milliseconds at which the record expires
 * @param leaseMillis how long another client must see the record unchanged before it may take the lock
 */
public record LockRecord(String attempt, long sequenceNumber, long leaseMillis) {

    /** The value of {@code attempt} if the lock is free. */
    public static final String FREE_LOCK_ATTEMPT_ID = "-";

    /**
     * The value of {@code attempt} for the period after {@link Lease#releaseAndKeep}: nobody holds the lock, but the
     * node still refuses it.
     */
    public static final String BLOCKED_AFTER_RELEASE_ATTEMPT_ID = "!";

    /**
     * A lease adds this to its sequence number when it is pinned. The mark needs no field in the
     * record, so the scripts and clients of earlier releases handle such a record like any other.
     */
    public static final long PINNED_SEQUENCE_OFFSET = 1L << 50;

    /** Whether a pinned lease holds the lock. The node deletes such a record when the pin ends. */
    public boolean isPinned() {
        return isHeld() && sequenceNumber >= PINNED_SEQUENCE_OFFSET;
    }

    public boolean isFree() {
        return attempt.equals(FREE_LOCK_ATTEMPT_ID);
    }

    boolean isBlockedByKeepFor() {
        return attempt.equals(BLOCKED_AFTER_RELEASE_ATTEMPT_ID);
    }

    boolean isReservedFor(String waiter) {
        return attempt.length() == waiter.length() + 1 && attempt.charAt(0) == '~' && attempt.endsWith(waiter);
    }

    /**
     * Whether an attempt holds the lock, as opposed to it being free, reserved for a waiter, or blocked after
     * {@link Lease#releaseAndKeep}.
     */
    public boolean isHeld() {
        return !isFree() && !isBlockedByKeepFor() && attempt.charAt(0) != '~';
    }
}
